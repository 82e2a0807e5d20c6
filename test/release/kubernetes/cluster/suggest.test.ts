import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { V1Pod } from "@kubernetes/client-node";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  apply,
  kubectl,
  list,
  namespace,
  networkPolicy,
  removeNamespaces,
  twoNodes,
} from "./harness/kubectl.ts";
import { type Pod, podObject, readyPods } from "./harness/pods.ts";
import { assertProbes, tcp } from "./harness/prober.ts";
import { applyDocuments, converge, ringwall } from "./harness/ringwall.ts";
import { retry, runDocumented, workDirectory } from "./harness/shell.ts";

/** `admin` has all labels of `web`, but must not get its access. */
const APPLICATIONS = {
  web: { app: "web" },
  admin: { app: "web", tier: "admin" },
  db: { app: "db" },
};
const CALLS = ["web db 5432", "admin web 8080"];
const POLICIES = ["blog.seen-db", "blog.seen-web", "blog.seen-web-admin"];

/** The guide's `enforce` block restores the document `pods`. */
const SIMULATE_BLOG = `kind: Inventory
name: pods
selector: kubernetes.io/namespace=* kubernetes.io/namespace!=blog
mode: enforced
---
kind: Inventory
name: blog
selector: kubernetes.io/namespace=blog
mode: simulation
`;

/** Deploys a revision of each application, and returns its pods once no others are left. */
async function deploy(revision: string): Promise<readonly Pod[]> {
  const [first, second] = await twoNodes();
  const deployments = Object.entries(APPLICATIONS).map(([name, labels]) => {
    const { spec } = podObject({ namespace: "blog", name, node: name === "db" ? second : first });
    const template = { metadata: { labels, annotations: { revision } }, spec };
    return {
      apiVersion: "apps/v1",
      kind: "Deployment",
      metadata: { namespace: "blog", name },
      spec: { selector: { matchLabels: labels }, template },
    };
  });
  await apply(deployments);
  const pods = await retry(async () => {
    const found = await list<V1Pod>("pods", "-n", "blog");
    expect(found.map(({ metadata }) => metadata?.annotations?.revision)).toEqual(
      deployments.map(() => revision),
    );
    return found.map(({ metadata }) => ({ namespace: "blog", name: metadata?.name ?? "" }));
  }, 1000);
  return readyPods(pods);
}

/** Makes the applications' own calls and a DNS query. For `all`, also expects every other call to fail. */
async function probe(pods: readonly Pod[], pairs: "own" | "all"): Promise<void> {
  const nameOf = ({ name }: Pod) => name.split("-")[0];
  await Promise.all(
    pods.map(async (from) => {
      const probes = pods
        .filter((to) => to !== from)
        .flatMap((to) =>
          [5432, 8080].flatMap((port) =>
            tcp(to.addresses, port, CALLS.includes(`${nameOf(from)} ${nameOf(to)} ${port}`)),
          ),
        );
      await assertProbes(
        from,
        probes.filter(({ isAllowed }) => isAllowed || pairs === "all"),
      );
      await kubectl(
        "exec",
        "-n",
        "blog",
        from.name,
        "--",
        "getent",
        "hosts",
        "kubernetes.default.svc",
      );
    }),
  );
}

async function preview(text: string): Promise<string> {
  const file = join(workDirectory(), "edit.yaml");
  await writeFile(file, text);
  return ringwall("apply", "--dry-run", "-f", file);
}

it("previews an edit that cuts off the shop's database, and the policy's deletion", async () => {
  const edit = networkPolicy("shop", "db", {
    podSelector: { matchLabels: { app: "db" } },
    ingress: [
      { from: [{ podSelector: { matchLabels: { app: "nobody" } } }], ports: [{ port: 5432 }] },
    ],
  });
  expect(await preview(JSON.stringify(edit))).toMatch(/^closes 1\n.*api.* → .*db/m);
  expect(await preview(await kubectl("get", "netpol", "-n", "shop", "-o", "yaml"))).toContain(
    "opens and closes no connection",
  );
  expect(await ringwall("delete", "networkpolicy", "shop/db", "--dry-run")).toMatch(
    /^opens [1-9]/m,
  );
});

describe("the guide's way from observed traffic to enforced policies", () => {
  beforeAll(async () => {
    await applyDocuments(SIMULATE_BLOG);
    await apply(namespace("blog"));
  });

  afterAll(async () => {
    await removeNamespaces("blog");
    await runDocumented("enforce");
    await ringwall("delete", "inventory", "blog");
  });

  it("keeps the observed calls through a rollout, and closes all others", {
    timeout: 600_000,
  }, async () => {
    const observed = await deploy("1");
    const idOf = (app: string) => observed.find(({ name }) => name.startsWith(app))?.id;
    await converge({ pods: observed });
    // Nodes report once a minute, and the first traffic can precede the start of recording.
    await retry(async () => {
      await probe(observed, "own");
      const flows = await runDocumented("observe");
      for (const [from = "", to = "", port] of CALLS.map((call) => call.split(" "))) {
        // Both ends record a call.
        expect(
          flows.match(new RegExp(`${idOf(from)} +${idOf(to)} +${port}`, "g")),
          flows,
        ).toHaveLength(2);
      }
      for (const { id } of observed) expect(flows).toMatch(new RegExp(`${id} .* 53/udp`));
    }, 5000);
    await runDocumented("suggest");
    const previewed = await runDocumented("preview");
    expect(previewed).toMatch(/as if enforced: 3 pods\nopens 0\ncloses [1-9]/);
    expect(previewed).not.toMatch(/not safe|always-accept|pod-template-hash/);
    await runDocumented("preview", 1);
    await converge({ policies: POLICIES, namespaces: ["blog"] });
    await runDocumented("enforce");
    const replaced = await deploy("2");
    await converge({ pods: replaced });

    // The flows of the replaced pods still count, for a suggestion and for a preview.
    const file = join(workDirectory(), "policies.yaml");
    const policies = await readFile(file, "utf8");
    await runDocumented("suggest");
    expect(await readFile(file, "utf8")).toBe(policies);
    // Only now, because a denied attempt counts as traffic while it may still be answered.
    await probe(replaced, "all");
    // A pod inherits the flows of its replicas with its own first report, which takes a minute.
    await retry(async () => {
      const broken = await preview(policies.replace("port: 5432", "port: 5433"));
      expect(broken).toContain("not safe");
      expect(
        broken.match(new RegExp(`${idOf("web")} → blog_db.*5432/tcp`, "g")),
        broken,
      ).toHaveLength(1);
    }, 3000);
  });
});
