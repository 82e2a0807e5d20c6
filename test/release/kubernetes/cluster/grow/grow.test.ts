import { beforeAll, describe, expect, it, vi } from "vitest";
import { chained } from "../../../../support/vitest/chained.ts";
import { whileChecking } from "../../../../support/while-checking.ts";
import { runWithSuiteValues } from "../harness/installation.ts";
import { apply, kubectl, networkPolicy } from "../harness/kubectl.ts";
import { addNode, onMachine } from "../harness/machines.ts";
import { assertProbes, tcp } from "../harness/prober.ts";
import { acceptHeldState } from "../harness/recovery.ts";
import { converge, ringwall } from "../harness/ringwall.ts";
import { retry, run, runDocumented } from "../harness/shell.ts";
import { assertShopTraffic, readShop } from "../harness/shop.ts";

const NODES = ["node1", "node2", "node3"];

const shell = (script: string): Promise<string> => run("bash", ["-euo", "pipefail", "-c", script]);
const upgrade = (values: string): Promise<string> =>
  shell(`helm upgrade ringwall "$CHART" -n ringwall --reuse-values --set ${values}`);
const readHistory = (): Promise<string> => retry(() => ringwall("history", "--json"));
const onNodes = async (script: string): Promise<string> =>
  (await Promise.all(NODES.map((node) => onMachine(node, script)))).join("");
const readKeys = async (): Promise<string[]> => [
  await onNodes("sha256sum /var/lib/ringwall/keys/agents.creds"),
  await shell("kubectl -n ringwall get secrets --field-selector type=Opaque -o yaml | sha256sum"),
];

let keys: string[] = [];

/** Sends packets all through `work`. The nodes must then take a commit, with their first keys. */
async function whileEnforced(work: () => Promise<unknown>): Promise<void> {
  const shop = await readShop();
  await whileChecking(
    () => assertShopTraffic(shop),
    async () => {
      await work();
      await retry(converge);
    },
  );
  expect(await readKeys()).toEqual(keys);
}

function runWithStore(block: string, profile: string, store: string): Promise<string> {
  vi.stubEnv("PROFILE", profile);
  vi.stubEnv("STORE", store);
  return runDocumented(block);
}

/** Waits until the nodes are back and one is held, and accepts the state, which must have this history. */
async function acceptState(history: string): Promise<void> {
  // Accepting covers only the commits of connected agents, so a node that returns later stays held.
  await retry(async () => {
    const { workloads } = JSON.parse(await ringwall("get", "workloads", "--json"));
    const states = workloads
      .filter(({ id }) => NODES.includes(id) || id.startsWith("shop_"))
      .map(({ state }) => state);
    expect(states).toContain("HELD");
    expect(states).not.toContain("OFFLINE");
  });
  expect(await readHistory()).toBe(history);
  // Each profile's journal covers only the time in which that profile ran.
  await acceptHeldState();
}

describe("from small to ha", { timeout: 600_000 }, () => {
  chained();

  let history = "";

  beforeAll(async () => {
    vi.stubEnv("BACKUP", "ringwall.backup");
    await addNode(3);
    keys = await retry(readKeys);
    await shell(`ringwall kubernetes export-keys grow-keys
      key=$(ringwall operator add bob --role admin --keys grow-keys --json | jq -r .key)
      ringwall operator revoke "$key" --keys grow-keys
      cp "$CHART/../../kubernetes/node-baseline.yaml" .`);
    await retry(converge);
    for (const index of [0, 1]) await runDocumented("nodes", index);
  });

  it("an upgrade alone changes neither the profile nor the store", async () => {
    await expect(upgrade("profile=ha")).rejects.toThrow("cannot open the store");
    await expect(upgrade("profile=ha,nats.store=a")).rejects.toThrow("first set stop=all");
  });

  it("the guide keeps the history and the keys, and holds no node", () =>
    whileEnforced(async () => {
      history = await readHistory();
      await runDocumented("grow");
      await runWithStore("restore", "ha", "grown");
      expect(await readHistory()).toBe(history);
    }));

  it("an upgrade that forgets the new values is refused", async () => {
    await expect(upgrade("nats.store=")).rejects.toThrow("cannot open the store");
    await expect(upgrade("profile=small,nats.store=")).rejects.toThrow("first set stop=all");
  });

  it("without the first server, changes reach the pods and a revocation holds", async () => {
    await ringwall("keys", "apply", `${process.env.RINGWALL_TEST_DIR}/grow-keys`);
    const { web, db } = await readShop();
    // The volume of nats-0 ties it to its node.
    await kubectl("cordon", ...NODES);
    try {
      await whileEnforced(() => kubectl("-n", "ringwall", "delete", "pod", "nats-0"));
      const podSelector = { matchLabels: { app: "db" } };
      await apply([networkPolicy("shop", "open", { podSelector, ingress: [{}] })]);
      await retry(() => assertProbes(web, tcp(db.addresses, 5432, true)));
      await expect(shell("ringwall history --context bob")).rejects.toThrow("refuses the cred");
    } finally {
      await kubectl("uncordon", ...NODES);
      await kubectl("-n", "shop", "delete", "networkpolicy", "open", "--ignore-not-found");
    }
    await retry(() => converge({ policies: ["shop.db"], namespaces: ["shop"] }));
  });

  it("a backup of the running cluster restores, and holds the nodes that are ahead", () =>
    whileEnforced(async () => {
      await kubectl("-n", "ringwall", "rollout", "status", "statefulset/nats");
      const earlier = await readHistory();
      await shell('ringwall backup "$BACKUP"');
      await ringwall("mode", "node3", "simulation", "--wait", "120");
      await runWithStore("restore", "ha", "restored");
      await acceptState(earlier);
    }));

  it("the way back opens the first store, and holds the nodes that are ahead", () =>
    whileEnforced(async () => {
      await runWithStore("go-back", "small", "");
      await acceptState(history);
    }));

  it("a store that is no longer needed can be deleted", async () => {
    const listStores = async () =>
      (await onNodes("find /var/lib/volumes -maxdepth 2 -name ha-grown")).match(/.+/g);
    expect(await listStores()).toHaveLength(3);
    vi.stubEnv("FOLDER", "ha-grown");
    await runDocumented("delete-store");
    await retry(async () => expect(await listStores()).toHaveLength(2));
    await converge();
  });

  it("after the way back, a reinstall refuses the store that was left", async () => {
    const last = await readHistory();
    await runDocumented("uninstall");
    const values = "profile=small,nats.store=";
    await expect(runWithSuiteValues("install", "profile=ha,nats.store=restored")).rejects.toThrow(
      `--set-string "${values}"`,
    );
    await runWithSuiteValues("install", values);
    expect(await readHistory()).toBe(last);
  });

  it("a reinstall refuses the other stores, and continues with the last one", async () => {
    await runWithStore("go-back", "ha", "restored");
    const last = await readHistory();
    expect(last).not.toBe(history);
    await runDocumented("uninstall");
    const values = "profile=ha,nats.store=restored";
    for (const other of ["nats.store=", "profile=ha,nats.store=grown"])
      await expect(runWithSuiteValues("install", other)).rejects.toThrow(values);
    await runWithSuiteValues("install", values);
    expect(await readHistory()).toBe(last);
    await expect(upgrade("nats.store=")).rejects.toThrow("the store of the profile small");
  });
});
