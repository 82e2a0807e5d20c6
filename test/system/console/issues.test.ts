import { once } from "node:events";
import { createServer } from "node:http";
import { join } from "node:path";
import { freePort } from "@ringwall/testkit";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { launchBrowser, NO_BROWSER } from "../../support/browser/browser.ts";
import { ConsoleProcess } from "../../support/browser/console-process.ts";
import { pod, route, service } from "../../support/kubernetes/route-objects.ts";
import { type Cluster, startCluster } from "../../support/plane/cluster.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { ServiceProcess } from "../../support/plane/service-process.ts";
import { expectToFit } from "./expect-to-fit.ts";

const WAIT = { timeout: 90_000 };

describe.skipIf(NO_BROWSER !== "")("a viewer's console", () => {
  const started = new AsyncDisposableStack();
  let cluster: Cluster;
  let plane: ControlPlane;
  let page: Page;
  let origin: string;

  const apply = (document: object) =>
    plane.must(["apply", "-f", "-", "--env", "prod"], JSON.stringify(document));
  const allow = (port: number) => {
    const rule = { peers: [{ cidr: "10.0.0.0/8" }], entries: [{ protocol: "tcp", ports: [port] }] };
    return apply({ kind: "Ruleset", name: "hosts", scope: { app: "host" }, rules: [rule] });
  };
  const status = () => plane.must(["status"]);
  const issue = (text: string) => page.locator(".needs li", { hasText: text });

  async function startAgent(id: string, number: number): Promise<ServiceProcess> {
    const token = await plane.must(["token", "create", "--id", id, "--labels", "app=host"]);
    const own = ["--state-dir", join(plane.directory, id), "--addresses", `10.0.0.${number}`];
    const agent = new ServiceProcess({
      service: "agent",
      name: id,
      args: ["--workload", id, "--backend", "file", ...own],
      environment: { RINGWALL_JOIN: token.trim(), RINGWALL_NATS_URL: plane.nats.url },
      logFile: join(plane.directory, `${id}.log`),
      httpPort: await freePort(),
    });
    started.defer(() => agent.kill());
    agent.start();
    return agent;
  }

  beforeAll(async () => {
    const receiver = createServer((_request, response) => response.writeHead(204).end());
    const port = await freePort();
    await once(receiver.listen(port, "127.0.0.1"), "listening");
    started.defer(() => void receiver.close().closeAllConnections());
    cluster = started.use(await startCluster());
    const { server } = cluster;
    server.forbidden.clear();
    server.gatewayVersions.set("TCPRoute", ["v1"]);
    for (const name of ["pay", "lab"]) server.put({ kind: "Namespace", metadata: { name } });
    server.put({ kind: "Node", metadata: { name: "node-1" } });
    server.put(pod("pay", "stable", "10.4.0.1"));
    server.put(pod("pay", "canary", "10.4.0.2"));
    server.put(pod("lab", "web", "10.4.2.1"));
    server.put(service("api", "stable", "10.96.0.1"));
    server.put(service("canary", "canary", "10.96.0.2"));
    const lease = { RINGWALL_HEARTBEAT_MS: "1000", RINGWALL_STALE_AFTER_MS: "15000" };
    const alerts = { RINGWALL_ALERT_HOSTS: `127.0.0.1:${port}`, RINGWALL_ALERT_DELAY_MS: "500" };
    const routes = { ...cluster.environment, RINGWALL_GATEWAY_ROUTES: "on" };
    plane = started.use(
      await ControlPlane.start({
        separate: true,
        settings: {
          "version-keeper": { environment: alerts },
          registrar: { environment: { ...lease, ...routes } },
          "agent-gateway": { environment: { RINGWALL_HEARTBEAT_MS: "1000" } },
        },
      }),
    );
    await allow(22);
    await apply({ kind: "AlertSink", name: "pager", url: `http://127.0.0.1:${port}/` });
    const viewer = join(plane.directory, "viewer");
    await plane.must([
      "operator",
      "add",
      "viewer",
      "--keys",
      plane.nats.keysOf(""),
      "--out",
      viewer,
    ]);
    const reach = ["--nats-url", plane.nats.url, "--context", viewer];
    const served = await ConsoleProcess.start(reach);
    started.defer(() => served.stop());
    const browser = await launchBrowser();
    started.defer(() => browser.close());
    page = await browser.newPage();
    await page.goto(served.url);
    origin = new URL(served.url).origin;
  });

  afterAll(() => started.disposeAsync());

  it("lists an enforced host that is offline and behind, and the alert, as `status` does", async () => {
    const agents = [await startAgent("bastion", 1), await startAgent("watched", 2)];
    await expect.poll(status, WAIT).toMatch(/2 SYNCED/);
    // The command ends once the agent has acknowledged the policy, which it only writes to a file.
    const enforced = await plane.ringwall(["mode", "bastion", "enforced", "--wait=60"]);
    expect(enforced.stderr).toContain("bastion: not enforcing");
    for (const agent of agents) await agent.kill();

    await issue("host-offline").getByText("firing").waitFor(WAIT);
    expect(await status()).toMatch(/^alerts +firing: .*host-offline/m);
    expect(await issue("Offline and behind").count()).toBe(0);

    await allow(2222);
    await issue("Offline and behind").waitFor(WAIT);
    const text = await issue("Offline and behind").locator(".words").textContent();
    expect(await issue("Offline and behind").locator(".subject").allTextContents()).toEqual([
      "bastion",
    ]);
    const [caption, remedy] = text?.split("→ ") ?? [];
    expect(await status()).toContain(
      `offline        bastion: ${caption}\n               → ${remedy}\n`,
    );
    expect(JSON.parse(await plane.must(["status", "--json"])).offlineBehind).toEqual(["bastion"]);
  });

  it("shows a followed route's refused share on each screen, as the CLI does", async () => {
    await plane.must(["workload", "admit", "node-1", "--node"]);
    cluster.server.put(route("lab/api", { api: 3, canary: 1 }));
    await issue("TCPRoute lab/api").waitFor(WAIT);
    await issue("pay/api").getByText("Route refuses a share").waitFor(WAIT);
    const unlisted = async () => {
      const printed = (await status()).replaceAll("`", "");
      const texts = await page.locator(".needs :is(.subject, .words)").allTextContents();
      return texts.flatMap((text) => text.split("→ ")).filter((text) => !printed.includes(text));
    };
    await expect.poll(unlisted, WAIT).toEqual([]);
    await expectToFit(page, "issues");

    const explained = await plane.must(["explain", "route", "lab_web", "pay/api"]);
    const [warning = ""] = /25 % of the calls.*/.exec(explained) ?? expect.fail(explained);
    await page.goto(`${origin}/?view=workloads&id=lab_web`);
    await page.locator(".routes li", { hasText: "TCPRoute lab/api" }).getByText(warning).waitFor();
    expect((await page.locator(".split .number").allTextContents()).sort()).toEqual(
      explained.match(/(?<=^ {4})\d+ %/gm)?.sort(),
    );
    await expectToFit(page, "followed-workload");
    await page.locator(".routes").getByRole("link", { name: "pay/api" }).click();
    await page.locator(".route").getByText(warning).waitFor();
    expect(await page.locator(".shares tr", { hasText: "(refused)" }).textContent()).toContain(
      "25 %",
    );
    await expectToFit(page, "followed-service");
  });

  it("says that the alerts are unknown while their sender is down", async () => {
    await page.goto(origin);
    await issue("host-offline").waitFor(WAIT);
    await plane.stop(["version-keeper"]);
    await issue("the firing ones are unknown").waitFor(WAIT);
    await issue("no instance answers").getByText("version-keeper", { exact: true }).waitFor(WAIT);
    await page.locator(".unknown", { hasText: "alerts, because the version-keeper" }).waitFor(WAIT);
    expect(await issue("host-offline").count()).toBe(0);
  });
});
