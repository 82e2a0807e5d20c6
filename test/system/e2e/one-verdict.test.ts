import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { addressBytes, DAY_S } from "@ringwall/analysis";
import { assignVirtualAddresses } from "@ringwall/routes/virtual-addresses";
import { partitionOf } from "@ringwall/streams";
import { eventually } from "@ringwall/testkit";
import {
  FlowAnswer,
  FlowVerdict,
  StoreFlowsRequestSchema,
  StoreFlowsResponseSchema,
} from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { runAsAdmin } from "../../support/cli/run-as-admin.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { ADMITTED } from "../../support/plane/estate.ts";

const POLL = { timeout: 30_000, interval: 250 };

const ADDRESSES = {
  "node-1": "10.30.0.1",
  "web-1": "10.30.0.2",
  shop_api: "10.4.0.2",
  shop_db: "10.4.0.3",
  shop_job: "10.4.0.4",
};

const pod = (name: string, app: string, podIP: string, spec = {}) => ({
  kind: "Pod",
  metadata: { namespace: "shop", name, uid: name, labels: { app } },
  spec: { nodeName: "node-1", ...spec },
  status: { podIP, conditions: [{ type: "Ready", status: "True" }] },
});

const service = (app: string, clusterIP: string, targetPort: number | string) => ({
  kind: "Service",
  metadata: { namespace: "shop", name: app, uid: `service-${app}` },
  spec: { selector: { app }, clusterIP, ports: [{ port: 80, targetPort }] },
});

const CLUSTER = [
  pod("api", "api", ADDRESSES.shop_api),
  pod("job", "api", ADDRESSES.shop_job),
  pod("db", "db", ADDRESSES.shop_db, {
    containers: [{ ports: [{ name: "sql", containerPort: 5432 }] }],
  }),
  pod("exporter", "exporter", ADDRESSES["node-1"], { hostNetwork: true }),
  service("db", "10.96.0.10", "sql"),
  service("exporter", "10.96.0.11", 9100),
];

const ruleset = (name: string, scope: string, list: string, peers: string, entries: string) =>
  `kind: Ruleset\nname: ${name}\nscope: ${scope}\n` +
  `${list}: [{ name: main, peers: [{ workloads: "${peers}" }], entries: [${entries}] }]\n`;

const POLICY = [
  ruleset("node", "role=node", "rules", "role=web", "tcp/9100"),
  ruleset("db", "app=db", "rules", "app=api", "tcp/5432"),
  ruleset("api", "app=api", "outbound", "app=*", "tcp/5432"),
  ruleset("web", "role=web", "rules", "role=node", "tcp/5432"),
  ruleset("web-out", "role=web", "outbound", "role=node", "tcp/9100"),
  ruleset("jobs", "role=node", "rules", "app=api", "tcp/7000"),
  "kind: Inventory\nname: web-1\nworkload: web-1\noutbounds: [shop/exporter]\n",
].join("---\n");

let plane: ControlPlane;

/** Runs the CLI in this process, because the tests ask it many questions. */
const ringwall = (...args: readonly string[]) => runAsAdmin(plane, ["--env", "prod", ...args]);

async function must(...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await ringwall(...args);
  expect(code, stderr).toBe(0);
  return stdout;
}

const json = async (...args: readonly string[]) =>
  JSON.parse((await ringwall(...args, "--json")).stdout);

async function fileOf(text: string): Promise<string> {
  const file = join(plane.directory, "input.yaml");
  await writeFile(file, text);
  return file;
}

const apply = async (text: string, ...args: readonly string[]) =>
  must("apply", "-f", await fileOf(text), ...args);

/** Returns the indexes of the tests that `ringwall test --rules-only` fails. */
async function failing(tests: readonly object[]): Promise<number[]> {
  const document = { kind: "ConnectionTests", name: "all", tests };
  await apply(JSON.stringify(document), "--override", "some are meant to fail");
  const { failed } = await json("test", "--rules-only");
  return failed.map(({ path }: { path: string }) => Number(/tests\[(\d+)/.exec(path)?.[1]));
}

/** Stores today's inbound TCP flows of node-1, with the verdict that its agent gave them. */
async function record(verdict: FlowVerdict, ...flows: readonly [string, number][]): Promise<void> {
  const nowS = BigInt(Math.ceil(Date.now() / 1_000));
  const page = {
    day: Math.floor(Number(nowS) / DAY_S),
    id: BigInt(Date.now() * 2),
    parts: 1,
    fromUnixS: nowS,
    untilUnixS: nowS,
    flows: flows.map(([address, port]) => ({
      source: addressBytes(address),
      prefixLength: 32,
      protocol: 6,
      port,
      verdict,
      connections: 1n,
      answer: FlowAnswer.ANSWERED,
      firstUnixS: nowS,
      lastUnixS: nowS,
    })),
  };
  const request = create(StoreFlowsRequestSchema, { workload: "node-1", page });
  const { data } = await plane.bus.nc.request(
    plane.bus.names.internal("flow.store", partitionOf("node-1")),
    toBinary(StoreFlowsRequestSchema, request),
    { timeout: POLL.timeout },
  );
  expect(fromBinary(StoreFlowsResponseSchema, data)).toMatchObject({ stored: true });
}

async function notAllowed(): Promise<string[]> {
  const { flows } = await json("flows", "--not-allowed");
  return flows.map(({ from, target }: Record<string, string>) => `${from} ${target}`).sort();
}

beforeAll(async () => {
  plane = await ControlPlane.start({ workloads: ["node-1", "web-1"] });
  await plane.must(["workload", "admit", "node-1", "--node", ...ADMITTED, "role=node"]);
  await plane.must(["workload", "admit", "web-1", ...ADMITTED, "role=web"]);
  await apply(POLICY);
  await plane.synced(2);
  await must("import", "kubernetes", "-f", await fileOf(JSON.stringify({ items: CLUSTER })));
  for (const id of ["node-1", "web-1"]) await must("mode", id, "enforced");
  const isSettled = (text: string) =>
    [ADDRESSES["web-1"], '"host": "node-1"'].every((part) => text.includes(part));
  await eventually(
    "addresses and guests",
    () => must("get", "workloads", "--json"),
    isSettled,
    POLL.timeout,
  );
}, 240_000);

afterAll(() => plane?.[Symbol.asyncDispose](), 60_000);

describe("explain", () => {
  it("follows a ClusterIP to the Service's pods and target port", { tags: "core" }, async () => {
    expect(await json("explain", "shop/api", "10.96.0.10", "80/tcp")).toMatchObject({
      by: "rule",
      service: "shop/db",
      endpoints: [{ workload: "shop_db", address: ADDRESSES.shop_db, port: 5432, allowed: true }],
    });
    expect(await must("explain", "shop/db", "10.96.0.11", "80/tcp")).toMatch(
      /^DENIED.*shop\/exporter.*9100/s,
    );
  });

  it("names the Service if it has no endpoint for the port", async () => {
    const { code, stderr } = await ringwall("explain", "shop/api", "10.96.0.10", "80/udp");
    expect(code).not.toBe(0);
    expect(stderr).toContain("shop/db");
  });

  it("follows a route's virtual address to its endpoints", { tags: "core" }, async () => {
    const address = assignVirtualAddresses(["shop/exporter"]).get("shop/exporter")?.v4 ?? "";
    expect(await json("explain", "web-1", address, "9100/tcp")).toMatchObject({
      allowed: true,
      destination: "node-1",
      endpoints: [{ workload: "shop_exporter", port: 9100 }],
    });
  });
});

describe("a pod on its node's network", () => {
  it("is not listed as opened by a rule that selects only the pod", async () => {
    await must("mode", "shop/exporter", "enforced", "--expect-closed", "1");
    const repo = ["--repo", join(plane.directory, "repo"), "--gateway", "site"];
    await must("pull", ...repo);
    await writeFile(
      join(plane.directory, "repo/gateways/site/resources/policy/ruleset/db/ruleset.yaml"),
      ruleset("db", "app=exporter", "rules", "app=db", "tcp/1234"),
    );
    const { stdout } = await ringwall("plan", ...repo, "--flows");
    expect(stdout).toContain("ruleset db");
    expect(stdout).not.toMatch(/opens \d/);
  });

  it("fails a test that expects a port to be denied that its node opens", async () => {
    const test = (port: number) => ({
      from: "role=web",
      to: "app=exporter",
      denied: [`${port}/tcp`],
    });
    expect(await failing([test(9100), test(9101)])).toEqual([0]);
  });
});

it("explain, test and matrix agree on every pair of hosts and pods", {
  tags: "core",
  timeout: 120_000,
}, async () => {
  const ids = ["node-1", "web-1", "shop_api", "shop_db", "shop_exporter"];
  const nodeOf = (id: string) => (id === "shop_exporter" ? "node-1" : id);
  const questions = ids.flatMap((from) =>
    ids
      .filter((to) => nodeOf(to) !== nodeOf(from))
      .flatMap((to) => [5432, 9100].map((port) => ({ from, to, port }))),
  );
  const open = await failing(
    questions.map(({ from, to, port }) => ({ from, to, denied: [`${port}/tcp`] })),
  );
  const { callers, called, cells } = await json("matrix", "--group-by", "id");
  const indexOf = (sides: { key: string }[], id: string) =>
    sides.findIndex(({ key }) => key === id);
  for (const [at, { from, to, port }] of questions.entries()) {
    const { by } = await json("explain", from, to, `${port}/tcp`);
    const { ports } = cells[indexOf(callers, from)][indexOf(called, to)];
    expect(
      { test: open.includes(at), matrix: JSON.stringify(ports).includes(`${port}`) },
      `${from} to ${to} on ${port}`,
    ).toEqual({ test: by === "rule" || by === "own-host", matrix: by === "rule" });
  }
});

describe("flows --not-allowed", { timeout: 90_000 }, () => {
  it("evaluates a deleted caller by the labels that it had", { tags: "core" }, async () => {
    await record(FlowVerdict.NOT_ALLOWED, [ADDRESSES.shop_job, 7000], [ADDRESSES.shop_job, 7001]);
    await must("workload", "deregister", "shop_job", "--override", "the job has ended");
    await expect.poll(notAllowed, POLL).toEqual(["shop_job 7001/tcp"]);
  });

  it("does not blame a deleted caller alone if another pod has taken its address", async () => {
    const items = [pod("stranger", "stranger", ADDRESSES.shop_job)];
    await must("import", "kubernetes", "-f", await fileOf(JSON.stringify({ items })));
    await expect
      .poll(async () => (await json("flows", "--not-allowed", "--port", "7001")).flows, POLL)
      .toMatchObject([{ from: "shop_job", otherHolders: ["shop_stranger"] }]);
    expect(await must("flows", "--not-allowed")).toMatch(/shop_job .*may be shop_stranger/);
  });

  it("agrees with explain after a commit, without a new report from the host", {
    tags: "core",
  }, async () => {
    await record(FlowVerdict.NOT_ALLOWED, [ADDRESSES.shop_db, 7002]);
    await expect.poll(notAllowed, POLL).toContain("shop_db 7002/tcp");
    await must("explain", "shop/db", "node-1", "7002/tcp", "--expect-verdict", "denied");
    await apply(ruleset("late", "role=node", "rules", "app=db", "tcp/7002"));
    await must("explain", "shop/db", "node-1", "7002/tcp", "--expect-verdict", "allowed");
    await expect.poll(notAllowed, POLL).not.toContain("shop_db 7002/tcp");
    expect((await json("flows", "--port", "7002")).flows).toMatchObject([
      { allowedBy: "late/main" },
    ]);
    const { groups } = await json("flows", "--group-by", "app", "--not-allowed");
    expect(groups).not.toContainEqual(expect.objectContaining({ target: "7002/tcp" }));
  });
});
