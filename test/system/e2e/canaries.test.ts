/** Rollout tools' HTTPRoutes, and what `explain` tells the owner of their pods. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { parse, parseAllDocuments } from "yaml";
import { runAsAdmin } from "../../support/cli/run-as-admin.ts";
import { askedFiles } from "../../support/docs/commands.ts";
import { flaggerRoute, flaggerWaits } from "../../support/kubernetes/rollout-tools.ts";
import { pod, service } from "../../support/kubernetes/route-objects.ts";
import { type Cluster, startCluster } from "../../support/plane/cluster.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";

const DEADLINE_MS = 90_000;

let cluster: Cluster;
let plane: ControlPlane;

async function ringwall(...args: readonly string[]): Promise<string> {
  const { output } = await runAsAdmin(plane, args);
  return output.replace(/\s+/g, " ");
}

function until(pattern: RegExp, ...args: readonly string[]): Promise<string> {
  return eventually(
    `${pattern}`,
    () => ringwall(...args),
    (text) => pattern.test(text),
    DEADLINE_MS,
  );
}

async function fileOf(text: string): Promise<string> {
  const file = join(plane.directory, "objects.yaml");
  await writeFile(file, text);
  return file;
}

beforeAll(async () => {
  cluster = await startCluster();
  const { server } = cluster;
  server.forbidden.clear();
  server.gatewayVersions.set("HTTPRoute", ["v1"]);
  for (const name of ["pay", "shop"]) server.put({ kind: "Namespace", metadata: { name } });
  server.put({ kind: "Node", metadata: { name: "node-1" } });
  server.put(pod("pay", "primary", "10.4.0.1"));
  server.put(pod("pay", "canary", "10.4.0.2"));
  server.put(pod("shop", "web", "10.4.1.1"));
  server.put(service("api", "primary", "10.96.0.1"));
  server.put(service("api-primary", "primary", "10.96.0.2"));
  server.put(service("api-canary", "canary", "10.96.0.3"));
  const environment = { ...cluster.environment, RINGWALL_HTTP_ROUTES_BY_CONNECTION: "on" };
  plane = await ControlPlane.start({ settings: { "control-plane": { environment } } });
  await plane.must(["workload", "admit", "node-1", "--node"]);
  const document = "kind: KubernetesPolicies\nname: cluster\nscope: kubernetes.io/namespace=*\n";
  await plane.must(["apply", "-f", await fileOf(document), "--env", "prod"]);
  await until(/pay_canary.*pay_primary.*shop_web/, "get", "workloads");
}, 180_000);

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
  await plane?.[Symbol.asyncDispose]();
}, 60_000);

describe("a canary of Flagger", { timeout: 240_000 }, () => {
  it("is previewed, accepted at each step, and explained", async () => {
    const { server } = cluster;
    const explainRoute = ["explain", "route", "shop_web", "pay/api"];
    const unrouted = await until(/kube-proxy decides/, ...explainRoute);
    expect(unrouted).not.toContain("outbound services");
    const file = await fileOf(JSON.stringify(flaggerRoute("api", 10)));
    expect(await ringwall("apply", "-f", file, "--dry-run")).toMatch(
      /\+ HTTPRoute pay\/api.*api-canary 10 %/,
    );
    for (const [at, percent] of [0, 10, 100, 0].entries()) {
      const route = flaggerRoute("api", percent);
      const read = () => Object(server.get(route));
      server.put({ ...read(), ...route, metadata: { ...route.metadata, generation: at + 1 } });
      await eventually(
        "Flagger's turn",
        read,
        (found) => found.status && !flaggerWaits(found),
        DEADLINE_MS,
      );
      expect(read().status.parents[0].conditions[0].message).toContain(
        "by connection, not by request",
      );
      const share = percent === 0 ? "100 % pay/api-primary" : `${percent} % pay/api-canary`;
      await until(new RegExp(`HTTPRoute pay/api: ${share}`), ...explainRoute);
    }
  });

  it("keeps the guide's NetworkPolicy on the production pods, which have another label", async () => {
    const policy = askedFiles("docs/kubernetes/routes.md").find(
      ({ name }) => name === "policy.yaml",
    );
    const apps = ["payments", "payments-primary", "checkout"];
    for (const [at, app] of apps.entries()) cluster.server.put(pod("pay", app, `10.4.2.${at + 1}`));
    cluster.server.put(parse(policy.text));
    for (const target of ["pay/payments", "pay/payments-primary"]) {
      await until(/NetworkPolicy pay\/payments closes/, "explain", "shop/web", target, "8080");
      await until(/^ALLOWED/, "explain", "pay/checkout", target, "8080");
    }
  });

  it("is denied by a NetworkPolicy, which explain shows and completes", async () => {
    const from = [
      {
        namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": "shop" } },
        podSelector: { matchLabels: { app: "web" } },
      },
    ];
    const ingress = [{ from, ports: [{ protocol: "TCP", port: 9090 }] }];
    const spec = { podSelector: { matchLabels: { app: "canary" } }, ingress };
    cluster.server.put({
      kind: "NetworkPolicy",
      metadata: { namespace: "pay", name: "canary" },
      spec,
    });
    const question = ["explain", "shop/web", "pay/canary", "8080"];
    const text = await until(/NetworkPolicy pay\/canary closes inbound traffic/, ...question);
    expect(text).toContain("nearest: NetworkPolicy pay/canary ingress[0]");
    expect(text).toContain("applies to the pods with app=canary in pay");
    expect(text).toMatch(/This NetworkPolicy allows it.*kind: NetworkPolicy/);
    expect(text).not.toMatch(/k8s\.pay|kind: Ruleset|host-network/);

    const { decidingRules, draft } = JSON.parse(await plane.must([...question, "--json"]));
    const read = (yaml: string) => parseAllDocuments(yaml).map((each) => each.toJS());
    expect(read(decidingRules[0].policy.text)).toEqual([ingress]);
    expect(draft.yaml).toContain("kind: Ruleset");
    const { yaml } = draft.networkPolicies;
    expect(await ringwall("apply", "-f", await fileOf(yaml), "--dry-run")).toMatch(/opens 1/);
    for (const policy of read(yaml)) cluster.server.put(policy);
    expect(await until(/^ALLOWED/, ...question)).toMatch(
      /NetworkPolicy pay\/allow-\S+ ingress\[0\]: the pods with app=web in shop/,
    );
    expect(await ringwall("explain", "pay/primary", "pay/canary", "8080")).toMatch(
      /^(DENIED|PASSES)/,
    );
    // A NetworkPolicy cannot name ICMP.
    expect(await ringwall("explain", "shop/web", "pay/canary", "icmp")).toContain("kind: Ruleset");
  });
});
