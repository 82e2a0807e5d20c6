import { mkdir, mkdtemp, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { beforeAll, expect, it } from "vitest";
import { parse, stringify } from "yaml";
import { kubectl, twoNodes } from "./harness/kubectl.ts";
import { startPods } from "./harness/pods.ts";
import { assertProbes, tcp } from "./harness/prober.ts";
import { applyDocuments, converge, ringwall } from "./harness/ringwall.ts";
import { retry, workDirectory } from "./harness/shell.ts";
import { assertShopTraffic, readShop, type Shop } from "./harness/shop.ts";

const KEEP_API_OUT = `kind: Ruleset
name: keep-api-out
tier: admin
priority: 10
scope: kubernetes.io/namespace=shop app=db
rules:
  - name: from-api
    action: deny
    peers: [{ workloads: kubernetes.io/namespace=shop app=api }]
    entries: [{ protocol: tcp, ports: [5432] }]
`;

let shop: Shop;

beforeAll(async () => {
  shop = await readShop();
  await converge();
});

it("explain names the NetworkPolicy that decides between two pods", { tags: "core" }, async () => {
  const allowed = await ringwall("explain", "shop_api", "shop_db", "5432/tcp");
  expect(allowed).toMatch(/^ALLOWED/);
  expect(allowed).toContain("NetworkPolicy shop/db ingress[0]");
  expect(await ringwall("explain", "shop_web", "shop_db", "5432/tcp")).toMatch(/^DENIED/);
});

it("explain names the API server's Service instead of judging its ClusterIP", async () => {
  const address = await kubectl(
    "get",
    "service/kubernetes",
    "-n",
    "default",
    "-o",
    "jsonpath={.spec.clusterIP}",
  );
  await expect(ringwall("explain", "shop_api", address, "443/tcp")).rejects.toThrow(
    "default/kubernetes",
  );
});

it("doctor has no warning", async () => {
  // On a busy machine, the first estimate of the clock's offset can be wrong.
  await retry(async () => expect(await ringwall("doctor")).toMatch(/ 0 with warnings, 0 failed$/m));
});

it("get workloads fits 80 columns", async () => {
  const lines = (await ringwall("get", "workloads")).split("\n");
  expect(lines).toContainEqual(expect.stringMatching(/^shop_db .* enforced +SYNCED$/));
  expect(lines.filter((line) => line.length > 80)).toEqual([]);
});

// This test and the next two wait until the agents have reported their flows.
it("flows lists the allowed and the denied traffic of a pod", async () => {
  const selector = "kubernetes.io/namespace=shop app=db";
  // The shop's first traffic can precede the start of recording on a new node.
  await assertShopTraffic(shop);
  const denied = () => ringwall("flows", selector, "--not-allowed");
  await retry(async () => {
    expect(await ringwall("flows", selector)).toMatch(/shop_api .*shop_db .*5432/);
    expect(await denied()).toMatch(/shop_web .*shop_db .*5432/);
  }, 3000);
  expect(await denied()).not.toMatch(/shop_api .*5432/);
});

it("flows --not-allowed leaves out the allowed traffic of a deleted caller", async () => {
  const [node] = await twoNodes();
  const [job] = await startPods([{ namespace: "shop", name: "job", node, labels: { app: "api" } }]);
  await converge({ pods: [job] });
  await assertProbes(job, tcp(shop.db.addresses, 5432, true));
  await kubectl("delete", "pod", "-n", "shop", "job");
  const flows = (...flags: string[]) =>
    ringwall("flows", "kubernetes.io/namespace=shop app=db", ...flags);
  await retry(async () => {
    expect(await ringwall("get", "workloads")).not.toContain(job.id);
    expect(await flows()).toMatch(/shop_job .*5432/);
  }, 3000);
  expect(await flows("--not-allowed")).not.toMatch(/shop_job .*5432/);
});

it("plan --flows shows that a change would close a connection that pods use", async () => {
  const repo = await mkdtemp(join(workDirectory(), "repo-"));
  await ringwall("pull", "--repo", repo, "--gateway", "cluster", "--env", "prod");
  // The manifest lists only the live types, which depend on the earlier tests.
  const path = join(repo, "gateways/cluster/manifest.yaml");
  const manifest = parse(await readFile(path, "utf8"));
  const types = [...new Set([...manifest.types, "policy/ruleset"])];
  await writeFile(path, stringify({ ...manifest, types }));
  const folder = join(repo, "gateways/cluster/resources/policy/ruleset/keep-api-out");
  await mkdir(folder, { recursive: true });
  await writeFile(join(folder, "ruleset.yaml"), KEEP_API_OUT);
  const plan = await ringwall("plan", "--repo", repo, "--env", "prod", "--flows");
  expect(plan).toMatch(/^closes 1/m);
  expect(plan).toMatch(/shop_api .*shop_db .*5432/);
});

it("apply --wait returns once a ruleset is in force on pods", { tags: "core" }, async () => {
  const output = await applyDocuments(`kind: Service
name: admin
entries: [{ protocol: tcp, ports: ["8081"] }]
---
kind: Ruleset
name: admin
scope: kubernetes.io/namespace=shop app=db
rules:
  - name: from-web
    peers: [{ workloads: kubernetes.io/namespace=shop app=web }]
    services: [admin]
`);
  expect(output).toMatch(/converged/);
  const { web, db } = shop;
  await assertProbes(web, [...tcp(db.addresses, 8081, true), ...tcp(db.addresses, 8080, false)]);
  await ringwall("delete", "ruleset", "admin", "--wait", "120");
  await assertProbes(web, tcp(db.addresses, 8081, false));
});
