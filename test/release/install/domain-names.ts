import { afterAll, beforeAll, expect, it } from "vitest";
import { DnsPeer } from "../../support/dns/dns-peer.ts";
import type { Machine } from "./machine.ts";
import { HOST, SERVER, type Site } from "./site.ts";

const [FIRST, SECOND, OTHER] = ["10.0.0.21", "10.0.0.22", "10.0.0.23"];
const RULESET = `{ kind: Ruleset, name: names, scope: role=web,
  rules: [{ peers: [{ addressGroup: internal }], interfaces: ["vpn*"], entries: [{ protocol: tcp, ports: [9100] }] }],
  outbound: [{ peers: [{ domain: "*.example.test" }], entries: [{ protocol: udp, ports: [7] }] }] }`;
const STATE = "ringwall get workloads web-1";

/** Looks up a name and sends one datagram. The script fails unless that is echoed. */
const send = (name: string) => `exec 3<>/dev/udp/${name}/7; echo >&3; read -t 60 -u 3`;
const DENIED = { code: 1, output: expect.stringContaining("not permitted") };

/** Defines the tests of rules by name and by interface, for a site whose host is enforced. */
export function testDomainNames(site: () => Site): void {
  const stack = new DisposableStack();
  let server: Machine;
  let host: Machine;
  const doctor = async () => (await host.attempt("ringwall doctor --host")).output;

  beforeAll(async () => {
    ({ server, host } = site());
    await server.run(
      `for each in ${FIRST} ${SECOND} ${OTHER}; do ip address add $each dev lo; done`,
    );
    const peer = stack.use(new DnsPeer(stack.use(server.nameNetwork()).name));
    await peer.call("serveDns", [SERVER]);
    await peer.call("serveEcho", [FIRST, SECOND, OTHER], 7);
    await peer.call("setNames", {
      "first.example.test": { addresses: [FIRST] },
      "second.example.test": { tcpAddresses: [SECOND] },
      "other.test": { addresses: [OTHER] },
    });
  });

  afterAll(() => stack.dispose());

  it("a host without a resolver is DEGRADED, but confirms its policy and a quarantine", {
    tags: "core",
  }, async () => {
    await server.run(`echo '${RULESET}' | ringwall apply -f - --override probes --wait`);
    await server.waitFor(`${STATE} | grep 'names not learned: no resolver'`);
    expect(await doctor()).toMatch(/✗ domain names +not learned: no resolver/);
    expect(await host.run("ringwall agent status")).toMatch(
      /domains +\*.example.test.*names +not learned/s,
    );
    await server.run("ringwall quarantine web-1 --wait");
    expect((await server.attempt(`timeout 1 bash -c ': </dev/tcp/${HOST}/443'`)).code).toBe(124);
    await server.run("ringwall quarantine web-1 --release --wait");
    await server.waitFor(`${STATE} | grep 'names not learned: no resolver'`);
  });

  it("the sandboxed agent trusts a resolver that appears later, and first packets pass", {
    tags: "core",
  }, async () => {
    // Answers pass unseen if a busy machine keeps the agent waiting for a second.
    await host.run(`renice -n -20 $(cat /sys/fs/cgroup/system.slice/ringwall-agent.service/cgroup.threads) || true
      echo nameserver ${SERVER} >/etc/resolv.new; mv /etc/resolv.new /etc/resolv.conf`);
    await server.waitFor(`${STATE} | grep SYNCED`);
    expect(await host.attempt(send(FIRST))).toEqual(DENIED);
    await host.run(send("first.example.test"));
    await host.run(send("second.example.test"));
    expect(await host.attempt(send("other.test"))).toEqual(DENIED);
  });

  it("the agent follows systemd-resolved's upstream servers", async () => {
    await host.run(
      "echo nameserver 10.0.0.53 | install -Dm644 /dev/stdin /run/systemd/resolve/resolv.conf",
    );
    await host.waitFor(`ringwall agent names | grep -x 'trusted resolvers: ${SERVER}, 10.0.0.53'`);
  });

  it("doctor warns while systemd-resolved cannot be asked for its links' servers", async () => {
    await host.waitFor("ringwall doctor --host | grep '^! domain names.*resolvectl'");
    await host.run("rm -r /run/systemd/resolve");
    await host.waitFor("ringwall doctor --host | grep '^✓ domain names'");
  });

  it("only root can list the learned names", async () => {
    const listing = await host.run("ringwall agent names '*.example.test'");
    expect(listing).toMatch(/first.example.test +10.0.0.21 +\d+ min +\*.example.test/);
    expect(listing).not.toContain("other.test");
    const refused = await host.attempt("cd /; setpriv --reuid nobody ringwall agent names");
    expect(refused.output).toContain("only root and the agent's user");
    expect(await host.run("journalctl -u ringwall-agent")).not.toContain("other.test");
  });

  it("doctor reports a missing interface until it exists", async () => {
    expect(await doctor()).toMatch(/! interfaces +this host has no vpn\*/);
    await host.run("ip link add vpn0 type veth");
    expect(await doctor()).toMatch(/✓ interfaces +vpn\*\n✓ domain names +\d+ answers/);
    await host.run("ip link delete vpn0");
  });

  it("a stopped unit leaves the DNS path, and known addresses outlast it", async () => {
    await host.run("systemctl stop ringwall-agent");
    expect(await host.run("systemctl show --value -p Result ringwall-agent")).toBe("success\n");
    expect(await host.run("nft list tables")).not.toContain("ringwall_dns");
    await host.run(send("first.example.test"));
    await host.run("systemctl start ringwall-agent");
    await host.waitFor(`ringwall agent names ${SECOND} | grep 'before restart'`);
    await host.run(send(SECOND));
  });

  it("deleting the rule takes the agent out of the DNS path", { tags: "core" }, async () => {
    await host.waitFor("nft list table inet ringwall_dns");
    await server.run("ringwall delete ruleset names --wait");
    await host.waitFor("! nft list table inet ringwall_dns");
    await host.run(": >/etc/resolv.conf");
  });
}
