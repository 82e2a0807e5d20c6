import { mkdtemp, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type Bus, connectBus } from "@ringwall/bus";
import {
  Comparison,
  computeConnectionEffect,
  readClusterEdit,
  readConfiguration,
  readLiveTree,
} from "@ringwall/client";
import { createPerson, readRoot, writeLogin } from "@ringwall/keys";
import type { Configuration } from "@ringwall/policy";
import { testKeys } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { BusOperator } from "../../../packages/operator/cli/src/connection/bus-operator.ts";
import { connectionsJson } from "../../../packages/operator/cli/src/output/connections.ts";
import { runAsAdmin } from "../../support/cli/run-as-admin.ts";
import { type Cluster, startCluster } from "../../support/plane/cluster.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";

const DEADLINE = { timeout: 90_000 };
const NO_CHANGE = { puts: [], removals: [] };
const FOLLOW = "kind: KubernetesPolicies\nname: cluster\nscope: kubernetes.io/namespace=*\n";
const TESTS = `kind: ConnectionTests
name: sql
tests: [{ from: shop_api, to: shop_db, allowed: [5432/tcp] }]
`;
const ENFORCE =
  "kind: Inventory\nname: pods\nselector: kubernetes.io/namespace=shop\nmode: enforced\n";

let cluster: Cluster;
let plane: ControlPlane;
let bus: Bus;

function policy(spec: object, metadata: object = {}): object {
  return {
    apiVersion: "networking.k8s.io/v1",
    kind: "NetworkPolicy",
    metadata: { namespace: "shop", name: "db", ...metadata },
    spec: { podSelector: { matchLabels: { app: "db" } }, ...spec },
  };
}

function allow(app: string): object {
  return {
    ingress: [{ from: [{ podSelector: { matchLabels: { app } } }], ports: [{ port: "sql" }] }],
  };
}

function namespace(name: string, team: string): object {
  return { apiVersion: "v1", kind: "Namespace", metadata: { name, labels: { team } } };
}

const ringwall = (...args: readonly string[]) => runAsAdmin(plane, ["--env", "prod", ...args]);

async function apply(documents: readonly (string | object)[], ...flags: readonly string[]) {
  const file = join(plane.directory, "edit.yaml");
  const texts = documents.map((each) => (typeof each === "string" ? each : JSON.stringify(each)));
  await writeFile(file, texts.join("\n---\n"));
  return ringwall("apply", "-f", file, ...flags);
}

function preview(documents: readonly (string | object)[], ...flags: readonly string[]) {
  return apply(documents, "--dry-run", ...flags);
}

function byName({ rulesets }: Configuration): object {
  return Object.fromEntries(rulesets.map((spec) => [spec.name, spec]));
}

beforeAll(async () => {
  cluster = await startCluster();
  const { server } = cluster;
  server.forbidden.clear();
  for (const name of ["shop", "lab", "default"]) server.put(namespace(name, name));
  for (const [at, id] of ["shop_db", "shop_api", "shop_web", "lab_probe"].entries()) {
    const [namespace, name] = id.split("_");
    server.put({
      kind: "Pod",
      metadata: { namespace, name, uid: id, labels: { app: name } },
      spec: {
        nodeName: "node-1",
        containers: [{ ports: [{ name: "sql", containerPort: 5432 + at }] }],
      },
      status: { phase: "Running", podIP: `10.4.0.${at + 1}` },
    });
  }
  server.put(policy(allow("api")));
  plane = await ControlPlane.start({ environment: cluster.environment });
  bus = await connectBus({ ...plane.nats.access, name: "test" });
  await vi.waitFor(async () => {
    expect((await ringwall("get", "workloads")).stdout).toMatch(
      /lab_probe.*shop_api.*shop_db.*shop_web/s,
    );
    expect(await preview([FOLLOW, policy(allow("web"))])).toMatchObject({ code: 0 });
  }, DEADLINE);
}, 240_000);

afterAll(async () => {
  await bus?.close();
  await cluster?.[Symbol.asyncDispose]();
  await plane?.[Symbol.asyncDispose]();
}, 60_000);

describe("the preview of a NetworkPolicy", { timeout: 240_000 }, () => {
  it("is refused until a KubernetesPolicies document follows the cluster", async () => {
    expect(await preview([policy({})])).toMatchObject({
      code: 6,
      stderr: expect.stringContaining("KubernetesPolicies"),
    });
    expect(await apply([FOLLOW])).toMatchObject({ code: 0 });
  });

  it("replaces the policy of the same name, also for pods that are not enforced", async () => {
    const { code, stdout } = await preview([policy(allow("nobody"))]);
    expect(stdout).toMatch(
      /as if enforced: 1 pod\nopens 0\ncloses 1\n +app=api .*app=db .*tcp\/5432/,
    );
    expect(stdout).toContain("not known to be safe");
    expect(code).toBe(0);
    expect((await preview([policy(allow("nobody"))], "--fail-on", "closes-seen")).code).toBe(1);
    expect((await preview([policy(allow("api"))], "--fail-on", "closes-seen", "opens")).code).toBe(
      0,
    );
  });

  it("reads kubectl's output, even with an old resourceVersion, among other kinds", async () => {
    const items = [
      { apiVersion: "apps/v1", kind: "Deployment" },
      policy({}, { resourceVersion: "0", uid: "u" }),
    ];
    const service = { apiVersion: "v1", kind: "Service", metadata: { name: "db" } };
    const calico = { ...policy({}), apiVersion: "projectcalico.org/v3" };
    const { stdout, stderr } = await preview([
      { apiVersion: "v1", items, kind: "List" },
      service,
      calico,
    ]);
    expect(stdout).toContain("closes 1");
    expect(stderr).toMatch(/Deployment.*Service.*projectcalico/s);
  });

  it("takes a missing namespace from --namespace, and warns of one that looks wrong", async () => {
    const bare = policy({}, { namespace: undefined });
    expect((await preview([bare], "-n", "shop")).stdout).toContain("closes 1");
    expect((await preview([bare])).stderr).toMatch(/default\/db.*--namespace.*selects no pod/s);
    expect((await preview([bare], "-n", "shpo")).stderr).toContain('no namespace "shpo"');
    expect((await preview([policy({})], "-n", "lab")).code).toBe(3);
  });

  it.each([
    ['"ingres"', [policy({ ingres: [] })]],
    ['"ingress" in the object', [{ ...policy({}), ingress: [] }]],
    ["invalid port", [policy({ ingress: [{ ports: [{ port: 70_000 }] }] })]],
    ["metadata.name", [policy({}, { name: undefined })]],
    ["unknown kind", [{ ...policy({}), kind: "Networkpolicy" }]],
    ["already defined", [policy({}), policy({})]],
    ["set spec.policyTypes", [policy({ egress: [{}] })]],
    ['no "kind"', [{ apiVersion: "v1", items: [policy({})] }]],
    ["no network policy", [{ apiVersion: "v1", kind: "List", items: [] }]],
  ])("refuses bad input: %s", async (message, documents) => {
    expect(await preview(documents)).toMatchObject({
      code: 3,
      stdout: "",
      stderr: expect.stringContaining(message),
    });
  });

  it("answers a malformed request with an error", async () => {
    const { error } = await new BusOperator(bus).call("workload.translate", { applied: ["{"] });
    expect(error?.code).toBe("invalid");
  });

  it("points to kubectl without --dry-run, and commits nothing", async () => {
    expect(await apply([TESTS, policy({})])).toMatchObject({
      code: 3,
      stderr: expect.stringContaining("kubectl apply"),
    });
    expect(await ringwall("delete", "netpol", "shop/db")).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("kubectl delete"),
    });
    expect((await ringwall("test")).stdout).toContain("no tests");
  });

  it("runs the connection tests of the files and of the live configuration", async () => {
    const mixed = await preview([TESTS.replace("shop_api", "shop_web"), policy(allow("web"))]);
    expect(mixed).toMatchObject({ code: 0, stderr: "" });
    expect(await apply([TESTS, ENFORCE], "--expect-closed", "0")).toMatchObject({ code: 0 });
    expect(await preview([policy({})])).toMatchObject({
      code: 3,
      stderr: expect.stringContaining("does not pass from shop_api to shop_db"),
    });
    const { code, stdout } = await preview([policy({})], "--json");
    expect(code).toBe(3);
    expect(JSON.parse(stdout)).toMatchObject({
      changed: ["NetworkPolicy shop/db"],
      unenforced: [],
      tests: [{ rule: "test-failed", warning: false }],
    });
  });

  const teams = [{ namespaceSelector: { matchLabels: { team: "lab" } } }];
  const egress = { podSelector: {}, egress: [{ to: teams, ports: [{ port: "sql" }] }] };
  it.each([
    ["a namespace selector", [policy({ ingress: [{ from: teams }] })], []],
    ["a new policy with a named egress port", [policy(egress, { name: "out" })], []],
    ["a namespace's labels", [namespace("shop", "lab")], []],
    ["a deletion", [], [policy({})]],
  ])("equals what the cluster then gives: %s", async (_, applied, deleted) => {
    const operator = new BusOperator(bus);
    const { stdout } = await (applied.length > 0
      ? preview(applied, "--json")
      : ringwall("delete", "networkpolicy", "db", "-n", "shop", "--dry-run", "--json"));
    const { before, after } = await readClusterEdit(operator, { applied, deleted }, NO_CHANGE);
    for (const object of applied) cluster.server.put(object);
    for (const object of deleted) cluster.server.delete(object);
    await expect
      .poll(async () => byName((await readConfiguration(operator)).configuration), DEADLINE)
      .toEqual(byName(after));
    const real = computeConnectionEffect({
      ...(await new Comparison(operator, {
        ...NO_CHANGE,
        base: await readLiveTree(operator),
      }).withModel()),
      before,
    });
    expect(real.opens.length + real.closes.length).toBeGreaterThan(0);
    expect(JSON.parse(stdout).connections).toEqual(connectionsJson(real));
  });

  it("lets you enforce a pod that a NetworkPolicy isolates without --expect-closed", async () => {
    cluster.server.put(
      policy({ podSelector: { matchLabels: { app: "probe" } } }, { namespace: "lab" }),
    );
    await expect
      .poll(async () => (await ringwall("get", "rulesets")).stdout, DEADLINE)
      .toContain("k8s.lab.db");
    const lab = ENFORCE.replace("pods", "lab").replace("=shop", "=lab");
    expect((await apply([lab], "--expect-closed", "0")).code).toBe(6);
    expect((await apply([lab, FOLLOW.replace("=*", "=shop")])).code).toBe(6);
    expect(await apply([lab])).toMatchObject({
      code: 0,
      stdout: expect.stringContaining("no inbound traffic allowed: lab_probe"),
    });
  });

  it("needs the role observer", async () => {
    const root = await readRoot(await testKeys());
    if (root === undefined) throw new Error("the test keys have no root");
    const as = async (role: "viewer" | "observer") => {
      const person = createPerson(root, "rw", {
        name: role,
        role,
        nowMs: 0,
        endsMs: Date.now() + 3_600_000,
      });
      const folder = await mkdtemp(join(plane.directory, role));
      await writeLogin(
        folder,
        "control",
        { ...person, authority: root.authority.certificate },
        plane.nats.url,
      );
      return preview([policy({ ingress: [{}] })], "--context", folder);
    };
    expect(await as("observer")).toMatchObject({ code: 0 });
    expect(await as("viewer")).toMatchObject({ code: 5 });
  });

  it("refuses to delete a policy that the cluster lacks", async () => {
    expect(await ringwall("delete", "networkpolicy", "shop/db", "--dry-run")).toMatchObject({
      code: 6,
      stderr: expect.stringContaining("no NetworkPolicy shop/db"),
    });
  });
});
