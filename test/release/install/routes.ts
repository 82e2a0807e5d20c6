import { expect, it } from "vitest";
import { documented, SERVER, type Site } from "./site.ts";

const NODE = "/opt/ringwall/node/bin/node";
const AS_USER = "cd /; setpriv --reuid nobody";
const ANNOTATIONS = `endpoint.aether.io/port="9090"
endpoint.ringwall.io/service-ports="80:9090"
endpoint.ringwall.io/check="http:/healthz"`;
const OWN_LINES = "127.0.0.1 localhost\n";

/** Adds the tests of routes to a suite whose host has joined and enforces. The host calls itself. */
export function testRoutes(site: () => Site): void {
  /** Replaces the document that `ringwall label` and `ringwall mode` wrote. */
  const declare = (outbounds: string) =>
    site().server.run(`echo '{ kind: Inventory, name: web-1, workload: web-1, labels: { role: web },
      mode: enforced, outbounds: [${outbounds}] }' | ringwall apply --layer environment -f - --wait`);
  const curl = `${AS_USER} curl -sS http://api.shop.ringwall.internal`;

  it("curl reaches a service by name once the outbound is declared", { tags: "core" }, async () => {
    const { server, host } = site();
    await server.run("ringwall workload admit web-1 --namespace shop --services shop/api");
    await host.run(`ip route replace default via ${SERVER}
      systemd-run --unit api ${NODE} --eval 'http.createServer((_, r) => r.end("hello")).listen(9090)'
      echo '${ANNOTATIONS}' | install -m644 /dev/stdin /etc/ringwall/api.annotations
      sed -i 's#^RINGWALL_SERVICES=$#&shop/api#; s#^RINGWALL_ANNOTATIONS=$#&/etc/ringwall/api.annotations#' /etc/ringwall/agent.env
      systemctl restart ringwall-agent`);
    await server.waitFor(`ringwall get endpoints shop/api --json | grep '"checked": *true'`);
    await server.waitFor("ringwall get endpoints shop/api | grep healthy");
    expect(await host.run("cat /etc/hosts")).toBe(OWN_LINES);
    await declare("shop/api");
    expect(await host.waitFor(curl)).toBe("hello");
  });

  it("root drains the host through the agent's unit, and brings it back", async () => {
    const { host } = site();
    await host.run("ringwall agent drain --wait=100");
    expect((await host.attempt(curl)).code, "curl's code for a refused connection").toBe(7);
    await host.run("ringwall agent drain --undo --wait=100");
    expect(await host.run(curl)).toBe("hello");
  });

  it("the names follow the outbounds, and return after another program has replaced the file", async () => {
    const { host } = site();
    await declare("shop/api, shop/cache");
    await host.waitFor(`${AS_USER} getent hosts cache.shop.ringwall.internal`);
    await host.run(`printf '${OWN_LINES}' >/etc/hosts.new; mv /etc/hosts.new /etc/hosts`);
    await host.waitFor(curl);
    await declare("");
    await host.waitFor(`printf '${OWN_LINES}' | cmp - /etc/hosts`);
  });

  it("an upgrade does not enable the names, and the guide's command does", async () => {
    const { host } = site();
    await host.run(`systemctl disable --now ringwall-hosts.path ringwall-hosts.service
      dpkg --install ringwall-agent_*.deb`);
    expect((await host.attempt("systemctl is-enabled ringwall-hosts.path")).output).toBe(
      "disabled\n",
    );
    await declare("shop/api");
    expect(await host.run("cat /etc/hosts")).toBe(OWN_LINES);
    await host.run(documented("install=names"));
    await host.waitFor(curl);
  });
}
