import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fromBinary, fromJson } from "@bufbuild/protobuf";
import { type Bus, connectBus, recordStore } from "@ringwall/bus";
import { containsCidr } from "@ringwall/policy";
import { decideOne, rulesInOrder } from "@ringwall/rendered/decide";
import { purgeHeaders } from "@ringwall/streams";
import { eventually } from "@ringwall/testkit";
import {
  ClusterPolicyIndexSchema,
  Protocol,
  RuleDirection,
  VersionRecordSchema,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { BusOperator } from "../../../packages/operator/cli/src/connection/bus-operator.ts";
import { LiveFleet } from "../../../packages/operator/console/src/worker/live-fleet.ts";
import { CLUSTER_LOSSES, type ClusterLoss } from "../../model/simulation/losses/losses.ts";
import { runAsAdmin } from "../../support/cli/run-as-admin.ts";
import { type Cluster, startCluster } from "../../support/plane/cluster.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";

const DEADLINE_MS = 90_000;
const [WEB, LAB] = ["10.4.0.2", "10.4.1.1"];
const DOCUMENT = "kind: KubernetesPolicies\nname: cluster\nscope: kubernetes.io/namespace=shop\n";

let cluster: Cluster;
let plane: ControlPlane;
let bus: Bus;
/** The workloads that the version-keeper has refused since the current loss. */
const refused = new Set<string>();

function pod(namespace: string, name: string, app: string, ip: string): object {
  return {
    kind: "Pod",
    metadata: { namespace, name, uid: `${namespace}-${name}`, labels: { app } },
    spec: { nodeName: "node-1" },
    status: { phase: "Running", podIP: ip },
  };
}

function allowWeb(port: number, namespace = "shop"): object {
  const from = [{ podSelector: { matchLabels: { app: "web" } } }];
  return {
    kind: "NetworkPolicy",
    metadata: { namespace, name: "db" },
    spec: { podSelector: { matchLabels: { app: "db" } }, ingress: [{ from, ports: [{ port }] }] },
  };
}

/** Runs the CLI in this process, which is much cheaper than starting one. */
async function ringwall(...args: readonly string[]) {
  const { code, stdout, stderr } = await runAsAdmin(plane, args);
  return { code, stdout, stderr, text: stdout + stderr };
}

async function apply(text: string) {
  const file = join(plane.directory, "documents.yaml");
  await writeFile(file, text);
  return ringwall("apply", "-f", file, "--env", "prod");
}

function until(pattern: RegExp, ...args: readonly string[]): Promise<unknown> {
  return eventually(
    `${pattern} from ${args[0]}`,
    () => ringwall(...args),
    ({ text }) => pattern.test(text),
    DEADLINE_MS,
  );
}

async function latest(id: string) {
  const { code, stdout } = await ringwall("get", "policy", id, "--json");
  return code === 0 ? fromJson(WorkloadPolicySchema, JSON.parse(stdout).policy) : undefined;
}

/** Decides a connection by a workload's latest version. Undefined if it has none. */
async function allows(id: string, source: string, port: number): Promise<boolean | undefined> {
  const policy = await latest(id);
  if (policy === undefined) return undefined;
  const direction = RuleDirection.INBOUND;
  return decideOne(
    rulesInOrder(policy, direction),
    { direction, protocol: Protocol.TCP, port },
    ({ peerCidrs }) => peerCidrs.some((cidr) => containsCidr(cidr, `${source}/32`)),
  ).allowed;
}

function reaches(id: string, source: string, port: number, wanted = true): Promise<unknown> {
  return eventually(
    `${source} to ${id}:${port} being ${wanted}`,
    () => allows(id, source, port),
    (found) => found === wanted,
    DEADLINE_MS,
  );
}

/** Waits until the version-keeper has recorded that a workload gets no new version. */
function isWaiting(id: string): Promise<unknown> {
  return eventually(`the refusal of ${id}`, () => refused.has(id), Boolean, DEADLINE_MS);
}

beforeAll(async () => {
  cluster = await startCluster();
  const { server } = cluster;
  server.forbidden.clear();
  server.absent.delete("AdminNetworkPolicy");
  for (const name of ["shop", "lab"]) server.put({ kind: "Namespace", metadata: { name } });
  server.put(pod("shop", "db", "db", "10.4.0.1"));
  server.put(pod("shop", "web", "web", WEB));
  server.put(pod("lab", "db", "db", LAB));
  server.put(allowWeb(5432));
  server.put({ ...allowWeb(5432, "lab"), spec: { podSelector: {}, ingress: [{}] } });
  plane = await ControlPlane.start({ separate: true, environment: cluster.environment });
  bus = await connectBus({ ...plane.nats.access, name: "test" });
  bus.nc.subscribe(`${bus.names.prefix}.version.*`, {
    callback: (_, { data }) => {
      const { record } = fromBinary(VersionRecordSchema, data);
      if (record.case === "batch")
        for (const each of record.value.refused) refused.add(each.workload);
    },
  });
  await until(/lab_db.*shop_db.*shop_web/s, "get", "workloads");
}, 180_000);

afterAll(async () => {
  plane?.process("registrar").thaw();
  await bus?.close();
  await cluster?.[Symbol.asyncDispose]();
  await plane?.[Symbol.asyncDispose]();
}, 60_000);

describe("a followed cluster", { timeout: 240_000 }, () => {
  it("has no effect until the document is applied, and then only in its scope", {
    tags: "core",
  }, async () => {
    const first = await apply("kind: Service\nname: sql\nentries: [tcp/5432]\n");
    expect(first.code, first.stderr).toBe(0);
    await reaches("shop_db", WEB, 5432, false);
    expect((await ringwall("status")).stdout).not.toContain("kubernetes");
    expect((await apply(DOCUMENT)).code).toBe(0);
    await reaches("shop_db", WEB, 5432);
    await reaches("shop_web", LAB, 80);
    expect(await allows("shop_db", LAB, 5432)).toBe(false);
    expect(await latest("lab_db")).toMatchObject({ version: 1n, orderedRules: [] });
    await until(/kubernetes +following 2 network policies/, "status");
  });

  it("names the deciding policy in explain, and shows it in the matrix", {
    tags: "core",
  }, async () => {
    const explain = async (from: string) =>
      (await ringwall("explain", from, "shop_db", "5432/tcp")).text;
    expect(await explain("shop_web")).toMatch(/^ALLOWED.*NetworkPolicy shop\/db/s);
    expect(await explain("lab_db")).toMatch(/closes\s+inbound.*NetworkPolicy shop\/db/s);
    expect((await ringwall("matrix", "--group-by", "id")).stdout).toMatch(
      /^shop_web +shop_db .*5432\/tcp/m,
    );
    expect((await ringwall("get", "rulesets")).stdout).toContain("cluster:k8s.shop.db");
  });

  it("applies domainNames only while the document turns them on, and says so", async () => {
    const to = [{ domainNames: ["*.example.net"] }];
    const policy = {
      apiVersion: "policy.networking.k8s.io/v1alpha1",
      kind: "AdminNetworkPolicy",
      metadata: { name: "mirrors" },
      spec: { priority: 1, subject: { namespaces: {} }, egress: [{ action: "Allow", to }] },
    };
    const domains = async () =>
      (await latest("shop_web"))?.orderedRules.flatMap((rule) => rule.domains).join();
    const isOff = /mirrors:\s+rules\s+with\s+domainNames\s+allow\s+nothing/;
    const file = join(plane.directory, "mirrors.json");
    await writeFile(file, JSON.stringify(policy));
    await until(isOff, "apply", "-f", file, "--dry-run");
    cluster.server.put(policy);
    await until(isOff, "status");
    expect(await domains()).toBe("");

    expect((await apply(`${DOCUMENT}domainNames: true\n`)).code).toBe(0);
    await eventually("the domain", domains, (found) => found === "*.example.net", DEADLINE_MS);
    expect((await ringwall("status")).text).not.toMatch(isOff);

    expect((await apply(DOCUMENT)).code).toBe(0);
    await eventually("no domain", domains, (found) => found === "", DEADLINE_MS);
    cluster.server.delete(policy);
    await until(/following 2 network policies/, "status");
  });

  it("makes explain name a Service without a selector instead of giving a verdict", async () => {
    cluster.server.put({
      kind: "Service",
      metadata: { namespace: "default", name: "kubernetes", uid: "api-server" },
      spec: { clusterIP: "10.96.0.1", ports: [{ port: 443, targetPort: 6443 }] },
    });
    await until(/default\/kubernetes/, "explain", "shop_web", "10.96.0.1", "443/tcp");
  });

  it("lets a baseline ruleset precede Kubernetes' default, and runs tests on the merge", {
    tags: "core",
  }, async () => {
    const baseline = `kind: Ruleset
name: no-telnet
tier: baseline
priority: 1000
scope: app=web
rules:
  - { action: pass, peers: [{ cidr: 0.0.0.0/0 }], entries: [tcp/22] }
  - { action: deny, peers: [{ cidr: 0.0.0.0/0 }], entries: [tcp/22-23] }
---
kind: ConnectionTests
name: sql
tests: [{ from: shop_web, to: shop_db, allowed: [5432/tcp] }]
`;
    const applied = await apply(baseline);
    expect(applied.code, applied.stdout + applied.stderr).toBe(0);
    await reaches("shop_web", LAB, 23, false);
    expect(await allows("shop_web", LAB, 22)).toBe(true);
    expect((await ringwall("test")).stdout).toContain("all passed");
    const file = join(plane.directory, "export.json");
    await ringwall("get", "workloads", "--export", file);
    expect((await ringwall("test", "--estate", file)).stdout).toContain("all passed");
    const narrower = await apply(DOCUMENT.replace("=shop", "=lab"));
    expect(narrower.stdout + narrower.stderr).toContain("test-failed");
    expect(narrower.code).not.toBe(0);
  });

  it("pulls the document, and plans what another scope closes", async () => {
    const mode = await ringwall(
      "mode",
      "kubernetes.io/namespace=shop",
      "enforced",
      "--expect",
      "2",
    );
    expect(mode.code, mode.text).toBe(0);
    const repo = join(plane.directory, "repo");
    await mkdir(repo);
    const at = ["--repo", repo, "--gateway", "acme", "--env", "prod"];
    await ringwall("pull", ...at, "--yes");
    const unit = join(repo, "gateways/acme/resources/policy/kubernetes-policies/cluster");
    expect(await readFile(join(unit, "kubernetes-policies.yaml"), "utf8")).toContain(
      "KubernetesPolicies",
    );
    await writeFile(join(unit, "kubernetes-policies.yaml"), DOCUMENT.replace("=shop", "=lab"));
    expect((await ringwall("plan", ...at, "--flows")).text).toMatch(
      /closes \d.*app=web.*app=db.*tcp\/5432/s,
    );
  });

  it("keeps the console's configuration current", async () => {
    await using operator = new BusOperator(
      await connectBus({ ...plane.nats.access, name: "console" }),
    );
    const stop = new AbortController();
    onTestFinished(() => stop.abort());
    const live = new LiveFleet(operator, () => undefined, stop.signal);
    live.start();
    const shows = (name: string) =>
      eventually(
        name,
        () =>
          live.configuration.value?.configuration.rulesets.some((each) => each.name === name) &&
          live.workloads.value?.isWhole,
      );
    await shows("cluster:k8s.shop.db");
    cluster.server.put({ ...allowWeb(1), metadata: { namespace: "shop", name: "more" } });
    await shows("cluster:k8s.shop.more");
  });

  it("renders a changed policy only for the pods that it selects", async () => {
    const before = await latest("shop_web");
    cluster.server.put(allowWeb(5433));
    await reaches("shop_db", WEB, 5433);
    expect(await allows("shop_db", WEB, 5432)).toBe(false);
    expect((await latest("shop_web"))?.version).toBe(before?.version);
    expect((await ringwall("test")).text).toContain("test-failed");
  });

  /** Writes a `k.` key while the registrar is suspended and cannot repair it. */
  const damage = async (
    subjectOf: (digests: readonly string[]) => string,
    payload?: Uint8Array,
  ) => {
    plane.process("registrar").freeze();
    const registry = recordStore(bus, "REGISTRY");
    const { sequence = 0, payload: index = new Uint8Array() } =
      (await registry.readLast(bus.names.clusterIndex)) ?? {};
    await registry.append({
      subject: subjectOf(fromBinary(ClusterPolicyIndexSchema, index).rulesets),
      payload: payload ?? new Uint8Array(),
      headers: payload === undefined ? purgeHeaders() : {},
      expect: { sequence, filter: bus.names.clusterAll },
    });
    return async () => plane.process("registrar").thaw();
  };

  /** Replaces REGISTRY alone, by an older copy or an empty one. */
  const replaceRegistry = async (isOlder: boolean) => {
    const stream = bus.names.stream("REGISTRY");
    const records = isOlder
      ? await recordStore(bus, "REGISTRY").scan(
          bus.names.registryAll,
          AbortSignal.timeout(DEADLINE_MS),
        )
      : [];
    cluster.server.put(allowWeb(isOlder ? 7000 : 7001));
    await reaches("shop_db", WEB, isOlder ? 7000 : 7001);
    plane.process("registrar").freeze();
    const { config } = await bus.jsm.streams.info(stream);
    await bus.jsm.streams.delete(stream);
    await bus.jsm.streams.add(config);
    for (const { subject, payload } of records.filter((each) => each.payload.length > 0)) {
      await bus.nc.request(subject, payload, { timeout: DEADLINE_MS });
    }
    plane.process("registrar").thaw();
    return async () => {
      await until(/^shop_db .*10\.4\.0\.1.*^shop_web .*10\.4\.0\.2/ms, "get", "workloads");
      const { head } = JSON.parse((await ringwall("status", "--json")).stdout);
      const accepted = await ringwall("accept-state", "--expect-commits", `${head.sequence}`);
      expect(accepted.code, accepted.text).toBe(0);
    };
  };

  /** Causes each loss, and returns its remedy. */
  const causes: Readonly<Record<ClusterLoss, () => Promise<() => Promise<void>>>> = {
    "RBAC revoked": async () => {
      cluster.server.forbidden.add("NetworkPolicy");
      cluster.server.closeWatches();
      await until(/ClusterRole lacks\s+list\s+and\s+watch\s+on\s+NetworkPolicy/, "status");
      expect((await ringwall("doctor")).stdout).toMatch(/network policies.*ClusterRole/s);
      cluster.server.put(pod("shop", "new", "db", "10.4.0.9"));
      await isWaiting("shop_new");
      expect(await latest("shop_new")).toBeUndefined();
      expect((await ringwall("explain", "lab_db", "shop_db", "1/tcp")).stderr).toContain(
        "may be wrong",
      );
      expect((await ringwall("test")).text).toContain("cannot be decided");
      return async () => cluster.server.forbidden.clear();
    },
    "index removed": () => damage(() => bus.names.clusterIndex),
    "index damaged": () => damage(() => bus.names.clusterIndex, new Uint8Array([255, 255])),
    "ruleset removed": () => damage((digests) => bus.names.clusterRuleset(digests.at(-1) ?? "")),
    "REGISTRY older": () => replaceRegistry(true),
    "REGISTRY wiped": () => replaceRegistry(false),
  };

  for (const [loss, outcome, port] of [...CLUSTER_LOSSES].map(
    ([loss, outcome], at) => [loss, outcome, 6000 + at] as const,
  )) {
    it(`opens no pod after the loss ${loss}: ${outcome}`, {
      tags: ["RBAC revoked", "index damaged", "REGISTRY older"].includes(loss) ? "core" : [],
    }, async () => {
      const before = await latest("shop_db");
      refused.clear();
      const remedy = await causes[loss]();
      if (outcome === "held") {
        // An acceptance covers only what the renderer wrote before it noticed the loss.
        await until(/^renderer .* held: /m, "status");
      } else {
        await isWaiting("shop_db");
        expect(await latest("shop_db")).toEqual(before);
      }
      cluster.server.put(allowWeb(port));
      await remedy();
      await reaches("shop_db", WEB, port);
      const last = (await latest("shop_db"))?.version ?? 0n;
      for (let version = before?.version ?? 1n; version <= last; version += 1n) {
        const { stdout } = await ringwall("get", "policy", "shop_db", "--version", `${version}`);
        expect(stdout).toContain("cluster:k8s.shop.db");
      }
    });
  }
});
