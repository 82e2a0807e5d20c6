import type { V1Pod } from "@kubernetes/client-node";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { SHAPES, tenantPolicies, times } from "../../../support/kubernetes/heavy-tenants.ts";
import {
  apply,
  kubectl,
  list,
  namespace,
  networkPolicy,
  removeNamespaces,
} from "./harness/kubectl.ts";
import { IDLE_COMMAND, type Pod, startPods } from "./harness/pods.ts";
import { assertProbes, tcp } from "./harness/prober.ts";
import { converge, ringwall } from "./harness/ringwall.ts";
import { retry } from "./harness/shell.ts";
import { assertShopTraffic, readShop, type Shop } from "./harness/shop.ts";

const NAMESPACES = ["tenant", "neighbour"];
const AGENTS = ["-n", "ringwall", "-l", "app.kubernetes.io/name=agent"];
const AGENT_LIMIT_MIB = 512;
const container = { command: IDLE_COMMAND };

let shop: Shop;
let server: Pod;
let restartsBefore: string[];

async function restarts(): Promise<string[]> {
  const pods = await list<V1Pod>("pods", "-n", "ringwall", "--field-selector=status.phase=Running");
  return pods.map(
    ({ metadata, status }) => `${metadata?.name} ${status?.containerStatuses?.[0]?.restartCount}`,
  );
}

/** Waits until `status` names this many policies, and returns them. */
function closedPolicies(count: number): Promise<string[]> {
  return retry(async () => {
    const status = await ringwall("status", "--json");
    const names = JSON.parse(status)
      .kubernetes.problems.filter(({ message }) => message.startsWith("allows nothing"))
      .map(({ object }) => object.replace("NetworkPolicy ", ""));
    expect(names, status).toHaveLength(count);
    return names;
  }, 1000);
}

/** Makes each agent list and reload its table, which needs the most memory, and prints its peak. */
async function checkPeakMemory(title: string): Promise<void> {
  for (const { metadata, spec } of await list<V1Pod>("pods", ...AGENTS)) {
    const run = (script: string) =>
      kubectl("exec", "-n", "ringwall", metadata?.name ?? "", "--", "sh", "-c", script);
    await run("nft add chain inet ringwall_guests foreign");
    await retry(
      async () => expect(await run("nft list chains inet")).not.toContain("chain foreign "),
      1000,
    );
    const bytes = await run(
      "cd /sys/fs/cgroup; cat memory.peak || cat memory/memory.max_usage_in_bytes",
    );
    const peakMib = Math.round(Number(bytes) / 2 ** 20);
    process.stdout.write(`${title}: the agent of ${spec?.nodeName} has peaked at ${peakMib} MiB\n`);
    expect(peakMib).toBeLessThan(AGENT_LIMIT_MIB);
  }
}

beforeAll(async () => {
  shop = await readShop();
  restartsBefore = await restarts();
  await apply(NAMESPACES.flatMap((name) => namespace(name)));
  const pods = await startPods([
    { namespace: "tenant", name: "server", node: shop.db.node },
    { namespace: "tenant", name: "idle", node: shop.api.node, container },
  ]);
  [server] = pods;
  await converge({ pods });
  await checkPeakMemory("before");
});

afterEach(async () => expect(await restarts()).toEqual(restartsBefore));

afterAll(async () => {
  for (const name of NAMESPACES) await kubectl("delete", "networkpolicies", "--all", "-n", name);
  await removeNamespaces(...NAMESPACES);
  await converge({ namespaces: NAMESPACES });
});

it("20 policies of 10,000 prefixes close only their own pods, and other tenants go on", async () => {
  const { api, db, web } = shop;
  await apply(tenantPolicies("tenant", SHAPES.prefixes4(200_000, 0)));
  const closed = await closedPolicies(15);
  expect(await ringwall("status")).toMatch(
    /NetworkPolicy tenant\/list.* and 7 more: allows nothing/,
  );
  await retry(async () => {
    const events = await kubectl(
      "get",
      "events",
      "-n",
      "tenant",
      "--field-selector=reason=OverBudget",
    );
    for (const name of closed) expect(events).toContain(`NetworkPolicy ${name}: allows nothing`);
  }, 1000);
  await converge({ policies: times(20, (at) => `tenant.list${at}`) });
  await assertProbes(web, tcp(server.addresses, 8080, false));

  await kubectl("label", "pod", "-n", "shop", "api", "--overwrite", "app=revoked");
  try {
    await retry(() => assertProbes(api, tcp(db.addresses, 5432, false)));
  } finally {
    await kubectl("label", "pod", "-n", "shop", "api", "--overwrite", "app=api");
  }
  const [late] = await startPods([
    { namespace: "neighbour", name: "late", node: db.node, container },
  ]);
  await converge({ pods: [late] });
  await assertProbes(late, tcp(web.addresses, 8080, true));
  await checkPeakMemory("one namespace at its budget");
});

it("the larger of two namespaces loses a policy when they fill a node", async () => {
  await apply(tenantPolicies("neighbour", SHAPES.prefixes6(30_000, 0)));
  expect((await closedPolicies(16)).join()).not.toContain("neighbour");
  await converge({ policies: times(6, (at) => `neighbour.list${at}`) });
  await assertShopTraffic(shop);
  await checkPeakMemory("one node at its budget");
});

it("a closed policy works again once it has shrunk", async () => {
  const ingress = [{ ports: [{ port: 8080 }] }];
  expect(await closedPolicies(16)).toContain("tenant/list9");
  await apply([networkPolicy("tenant", "list9", { podSelector: {}, ingress })]);
  expect(await closedPolicies(15)).not.toContain("tenant/list9");
  await converge();
  await assertProbes(shop.web, [
    ...tcp(server.addresses, 8080, true),
    ...tcp(server.addresses, 5432, false),
  ]);
});
