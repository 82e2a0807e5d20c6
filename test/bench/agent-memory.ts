/**
 * Measures what network policies cost in an agent's cgroup. It needs Docker and Ringwall's image,
 * for its Node and its nft. MEMORY_CASES chooses the cases, such as `prefixes4=20000,rules`. A case
 * without a count fills the node's budget. In `rules+ports`, the second shape replaces the first.
 *
 *     RINGWALL_TEST_IMAGE=ringwall:local npm run bench agent-memory
 */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { toBinary } from "@bufbuild/protobuf";
import { renderPolicies } from "@ringwall/engine/testing";
import { DEFAULT_BUDGETS, KubernetesModel } from "@ringwall/kubernetes";
import { PolicyModel } from "@ringwall/kubernetes/policies";
import { GuestPushSchema } from "@ringwall/wire";
import { build } from "esbuild";
import { wholePush } from "../../packages/host/agent/src/guests/testing/pushes.ts";
import { programPlugins } from "../../scripts/release/bundles.ts";
import { SHAPES, type Shape, tenantObjects } from "../support/kubernetes/heavy-tenants.ts";
import { importedConfiguration, podWorkloads } from "../support/kubernetes/translated-cluster.ts";
import { ROOT } from "../support/plane/paths.ts";
import { report, reportMachine } from "./harness.ts";

const IMAGE = process.env.RINGWALL_TEST_IMAGE ?? "ringwall:local";
const CASES = process.env.MEMORY_CASES?.split(",") ?? [
  "rules=1",
  ...Object.keys(SHAPES),
  "bodiesOf2000Ports+prefixes4",
  "bodiesOf200Rules+portRanges",
  "bodiesOf200Rules+rulesWithOwnPeers",
];

/** A node has no more pods than this. */
const PODS_MAX = 250;

export async function bench(): Promise<void> {
  reportMachine("agent-memory");
  const directory = mkdtempSync(join(tmpdir(), "ringwall-bench-"));
  try {
    // Type stripping would add its own memory to the result.
    await build({
      entryPoints: [join(import.meta.dirname, "agent-memory/load.ts")],
      outfile: join(directory, "load.mjs"),
      bundle: true,
      plugins: programPlugins(ROOT, directory),
      platform: "node",
      format: "esm",
    });
    for (const name of CASES) measure(name, directory);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function measure(name: string, directory: string): void {
  const parts = name.split("+").map(readCase);
  // The second push replaces all that the first one has installed.
  const variants = [...parts, ...parts]
    .slice(0, 2)
    .map(({ create, count }, at) => tenantObjects("tenant", create(count, at), "node"));
  const files = variants.map((items, at) => {
    writeFileSync(join(directory, `${at}.push`), encodePush(items, BigInt(at + 1)));
    return `/bench/${at}.push`;
  });
  const args = [
    ["run", "--rm", "--network=none", "--user=0", "--cap-add=NET_ADMIN", "--no-healthcheck"],
    ["--memory=512m", "--memory-swap=512m", `--volume=${directory}:/bench:ro`],
    ["--entrypoint=node", IMAGE, "/bench/load.mjs", ...files],
  ];
  const { status, stdout, stderr, error } = spawnSync("docker", args.flat(), { encoding: "utf8" });
  if (error !== undefined) throw error;
  if (status !== 0) process.exitCode = 1;
  const figures = status === 0 ? JSON.parse(stdout) : { status, error: stderr.slice(0, 500) };
  report({
    bench: "agent-memory",
    case: parts.map(({ shape, count }) => `${shape}=${count}`).join("+"),
    unit: "MiB",
    ...figures,
  });
}

function readCase(text: string): { shape: string; create: Shape; count: number } {
  const [shape = "", count] = text.split("=");
  const create = Object.entries(SHAPES).find(([key]) => key === shape)?.[1];
  if (create === undefined) throw new Error(`the shapes are ${Object.keys(SHAPES).join(", ")}`);
  return { shape, create, count: count === undefined ? largestCount(create) : Number(count) };
}

/** Returns the largest count that the node's budget admits, to within 2%. */
function largestCount(create: Shape): number {
  const fits = (count: number): boolean => {
    const tenant = create(count, 0);
    const pods = new KubernetesModel();
    const policies = new PolicyModel({ ...DEFAULT_BUDGETS, namespaceMib: DEFAULT_BUDGETS.nodeMib });
    for (const object of tenantObjects("tenant", tenant, "node")) {
      pods.put(object);
      policies.put(object);
    }
    return tenant.pods.length <= PODS_MAX && policies.translate(pods.pods()).problems.length === 0;
  };
  let count = 1;
  while (fits(2 * count)) count *= 2;
  for (let step = count >> 1; step > count / 100; step >>= 1) if (fits(count + step)) count += step;
  return count;
}

/** Renders the policies without a budget, and encodes the bodies of the node's pods. */
function encodePush(items: readonly object[], version: bigint): Uint8Array {
  const list = { kind: "List", items };
  const isLocal = (id: string) => id.includes("_local");
  const bodies = renderPolicies(importedConfiguration(list), podWorkloads(list), isLocal);
  return toBinary(GuestPushSchema, wholePush(version, Object.fromEntries(bodies), version));
}
