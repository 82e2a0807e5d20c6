// Upgrades the previous release's chart as docs/operations/upgrade.md says, under steady calls.
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { parse } from "yaml";
import { CHART } from "../../../../../scripts/kubernetes/helm.ts";
import { Caller, type Target } from "../harness/caller.ts";
import { prepareEnvironment } from "../harness/installation.ts";
import { apply, kubectl } from "../harness/kubectl.ts";
import { CONTROLS_MACHINES } from "../harness/machines.ts";
import { type Pod, received, senderCommand, startPods } from "../harness/pods.ts";
import { Prober, tcp } from "../harness/prober.ts";
import { assertEnforced, deleteNamespace } from "../harness/recovery.ts";
import { doctor } from "../harness/ringwall.ts";
import { documentedBlock, retry, run, workDirectory } from "../harness/shell.ts";
import { readShop, type Shop, startShop } from "../harness/shop.ts";
import { type PreviousRelease, preparePreviousRelease } from "./previous-release.ts";

const NATS_IMAGE: string = parse(readFileSync(join(CHART, "values.yaml"), "utf8")).nats.image;
const GATED = "ok: held by the boot gate on 2 nodes";
const VALUES = `--set setup.enabled=true,image.repository="$IMAGE",nats.image=${NATS_IMAGE}`;

const shell = (script: string): Promise<string> => run("bash", ["-euo", "pipefail", "-c", script]);
const helmUpgrade = (flags: string): Promise<string> =>
  shell(`helm upgrade ringwall "$CHART" -n ringwall --set-string image.tag="$TAG" ${flags}`);
const awaitAgents = (): Promise<string> =>
  shell("kubectl -n ringwall rollout status daemonset/agent --timeout 8m");

let previous: PreviousRelease;
let shop: Shop;

async function installPrevious(flags: string): Promise<void> {
  await shell(`helm install ringwall ${previous.chart} -n ringwall --create-namespace --wait \
    --timeout 10m ${VALUES} --set-string image.tag=${previous.tag} ${flags}
    ringwall() { ${previous.cli} "$@"; }
    ${documentedBlock("connect")}
    ${documentedBlock("enforce")}`);
  using prober = new Prober(shop.web);
  await retry(async () =>
    expect(await prober.mismatches(tcp(shop.db.addresses, 5432, false))).toEqual([]),
  );
}

/** Steps 3 and 5 of the guide. Returns Helm's notes. */
async function replaceServices(flags: string): Promise<string> {
  await shell(`ringwall kubernetes export-keys ./keys
    ringwall keys init ./keys --url kubernetes:///ringwall --format kubernetes |
      kubectl -n ringwall apply -l app.kubernetes.io/component=control-plane -f -
    ringwall keys apply ./keys`);
  await helmUpgrade(`${flags} --set stop=services`);
  await shell("kubectl -n ringwall wait pod/control-plane-0 --for delete --timeout 3m");
  return helmUpgrade(`${flags} --set stop=none`);
}

async function finishUpgrade(): Promise<void> {
  await awaitAgents();
  await retry(() => shell("ringwall topology apply"), 1000);
  await assertEnforced();
}

function targetsOf({ addresses }: Pod, port: number): Target[] {
  return addresses.flatMap((address) => [
    { address, port, protocol: "tcp" },
    // TCP would hide a dropped packet by sending it again.
    { address, port, protocol: "udp" },
  ]);
}

/** Fails if an allowed call is lost while `work` runs, or if a denied datagram arrives. */
async function underTraffic(work: () => Promise<unknown>): Promise<void> {
  const { api, web, db } = shop;
  const name = `denied-${crypto.randomUUID()}`;
  const [shellName = "", flag = "", sender = "", ...rest] = senderCommand(
    db.addresses.map((address) => ({ address, port: 5432 })),
  );
  const command = [shellName, flag, `while :; do ${sender}; done`, ...rest];
  await startPods([{ namespace: "shop", name, node: web.node, container: { command } }]);
  using fromApi = new Caller(api);
  using fromDb = new Caller(db);
  const working = work();
  const counts = await Promise.all([
    fromApi.callDuring(targetsOf(db, 5432), () => working),
    fromDb.callDuring(targetsOf(web, 8080), () => working),
  ]);
  process.stdout.write(`allowed calls: ${JSON.stringify(counts)}\n`);
  for (const each of counts)
    expect(Object.keys(each).sort()).toEqual(["?", "HTTP/1.0 200 OK\r\n\r\n"]);
  await kubectl("delete", "pod", "-n", "shop", name);
  expect(await received(db)).not.toContain(name);
}

function expectGate(result: string | RegExp): Promise<void> {
  return retry(async () => expect((await doctor())["pods at boot"]).toMatch(result), 1000);
}

const expectHealthy = (): Promise<string> => retry(() => shell("ringwall status --check"), 1000);

describe.runIf(CONTROLS_MACHINES)("helm upgrade from 0.8.0", { timeout: 900_000 }, () => {
  beforeAll(async () => {
    prepareEnvironment(mkdtempSync(join(tmpdir(), "ringwall-kubernetes-")));
    previous = await preparePreviousRelease();
    await startShop();
    shop = await readShop();
  }, 600_000);

  afterEach(async () => {
    await shell("helm uninstall ringwall -n ringwall --ignore-not-found; rm -rf keys config");
    await deleteNamespace();
  });

  afterAll(() => rmSync(workDirectory(), { recursive: true, force: true }));

  it("with the new defaults loses no allowed call, and takes over the boot gate", async () => {
    await installPrevious("--set agent.bootGate=true");
    await underTraffic(async () => {
      expect(await replaceServices(VALUES)).not.toContain("WARNING");
      await finishUpgrade();
      await expectGate(GATED);
    });
    await expectHealthy();
  });

  it("with --reuse-values loses no allowed call, and says that the boot gate stays off", async () => {
    await installPrevious("");
    await underTraffic(async () => {
      expect(await replaceServices("--reuse-values")).toContain("--set agent.bootGate=true");
      await finishUpgrade();
      await expectGate(/^warn: .*the boot gate is off$/);
      const taint = "startupTaint=ringwall.io/agent-not-ready";
      await helmUpgrade(`--reuse-values --wait --timeout 8m --set agent.bootGate=true,${taint}`);
      await expectGate(GATED);
    });
    await expectHealthy();
  });

  it("without NRI says what to set, and opens nothing meanwhile", async () => {
    await installPrevious("--set agent.nriDirectory=/run/no-nri");
    const status = { nodeInfo: { containerRuntimeVersion: "containerd://1.7.27" } };
    await apply([{ apiVersion: "v1", kind: "Node", metadata: { name: "old" }, status }]);
    try {
      const patch = JSON.stringify({ status });
      await kubectl("patch", "node", "old", "--subresource=status", "--type=merge", "-p", patch);
      await expect(helmUpgrade("--reuse-values")).rejects.toThrow(/old runs .*agent.pods=registry/);
      await helmUpgrade("--reuse-values --dry-run=server --set agent.pods=registry");
    } finally {
      await kubectl("delete", "node", "old");
    }
    // The chart cannot see that a newer runtime has NRI turned off, but doctor can.
    const advice = await shell("ringwall doctor || true");
    expect(advice).toContain("agent.pods=registry");
    await underTraffic(async () => {
      await replaceServices("--reuse-values");
      await retry(async () => {
        const logs = await shell("kubectl -n ringwall logs -l app.kubernetes.io/name=agent");
        expect(logs).toContain("--pods registry");
      }, 1000);
      await helmUpgrade("--reuse-values --set agent.pods=registry");
      await finishUpgrade();
    });
    await expectHealthy();
  });
});
