import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { stringify } from "yaml";
import { runAsAdmin } from "../../support/cli/run-as-admin.ts";
import { kubectlList } from "../../support/kubernetes/translated-cluster.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";

const ports = [{ name: "sql", port: 5432, protocol: "TCP" }];

/** A cluster in which only `web` pods of the team's namespaces may reach the database. */
function clusterYaml(port: string | number): string {
  const from = [
    {
      namespaceSelector: { matchLabels: { team: "" } },
      podSelector: { matchLabels: { app: "web" } },
    },
  ];
  const list = kubectlList({
    namespaces: { shop: { team: "" }, lab: {} },
    pods: [
      { ns: "shop", name: "db", labels: { app: "db" }, ips: ["10.4.0.1"], ports },
      { ns: "shop", name: "web", labels: { app: "web" }, ips: ["10.4.0.2"] },
      { ns: "lab", name: "web", labels: { app: "web" }, ips: ["10.4.1.1"] },
    ],
    policies: [
      {
        apiVersion: "networking.k8s.io/v1",
        kind: "NetworkPolicy",
        metadata: { namespace: "shop", name: "db" },
        spec: {
          podSelector: { matchLabels: { app: "db" } },
          ingress: [{ from, ports: [{ port }] }],
        },
      },
    ],
  });
  return stringify(list);
}

it("explain, matrix and plan --flows answer for imported network policies", async () => {
  await using plane = await ControlPlane.start();
  const folder = await mkdtemp(join(tmpdir(), "ringwall-policies-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const ringwall = async (...args: readonly string[]): Promise<string> => {
    const { code, stdout, stderr } = await runAsAdmin(plane, args);
    expect(code, stdout + stderr).toBe(0);
    return stdout;
  };
  const cluster = join(folder, "cluster.yaml");
  const rulesets = join(folder, "rulesets.yaml");
  const repo = join(folder, "repo");
  await mkdir(repo);
  const translate = async (port: string | number) => {
    await writeFile(cluster, clusterYaml(port));
    return ringwall("import", "kubernetes", "--policies", "-f", cluster);
  };
  const explain = (...connection: readonly string[]) => ringwall("explain", ...connection);

  await writeFile(rulesets, await translate("sql"));
  await ringwall("import", "kubernetes", "-f", cluster);
  await ringwall("apply", "-f", rulesets, "--env", "prod");
  expect(await explain("shop_web", "shop_db", "5432/tcp")).toMatch(/^ALLOWED/);
  expect(await explain("lab_web", "shop_db", "5432/tcp")).toMatch(/^PASSES.*no rule allows it/s);
  expect(await explain("lab_web", "shop_web", "80/tcp")).toContain("k8s-default-allow");
  const matrix = await ringwall("matrix", "--group-by", "id");
  expect(matrix.match(/^\S+ +shop_db .*/gm)).toEqual([
    expect.stringMatching(/^shop_web .* 5432\/tcp$/),
  ]);

  await ringwall("mode", "kubernetes.io/namespace=*", "enforced", "--expect", "3");
  expect(await explain("lab_web", "shop_db", "5432/tcp")).toContain("nothing enforces them");
  const [changed = ""] = (await translate(5433)).split("---\n");
  const unit = join(repo, "gateways/acme/resources/policy/ruleset/k8s.shop.db");
  const at = ["--repo", repo, "--gateway", "acme", "--env", "prod"];
  await ringwall("pull", ...at, "--yes");
  await writeFile(join(unit, "ruleset.yaml"), changed);
  expect(await ringwall("plan", ...at, "--flows")).toMatch(/opens 1\n.*app=web.*app=db.*tcp\/5433/);
}, 180_000);
