import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fromJsonString, toJson } from "@bufbuild/protobuf";
import { readLiveRepos } from "@ringwall/changes";
import { listStatus, readConfigTree } from "@ringwall/client";
import { type EstateFile, EstateFileSchema, StatusReason } from "@ringwall/wire";
import { describe, expect, it, onTestFinished } from "vitest";
import { runCli } from "../testing/index.ts";
import { upgradeSnapshot } from "./old-snapshots.ts";
import { SnapshotOperator } from "./snapshot-file.ts";

/** What `get workloads --export` of a release wrote after its `apply --repo` of the repo `shop`. */
const fileOf = (release: string) => join(import.meta.dirname, "testing", `${release}.estate`);

async function read(release: string, more: object = {}): Promise<EstateFile> {
  const stored: object = JSON.parse(await readFile(fileOf(release), "utf8"));
  return fromJsonString(EstateFileSchema, JSON.stringify({ ...stored, ...more }));
}

/** Writes the repo that was applied, without the Service `ssh`. */
async function writeRepo({ files }: EstateFile): Promise<string> {
  const root = await mkdtemp(join(tmpdir(), "old-snapshot-"));
  onTestFinished(() => rm(root, { recursive: true }));
  const types = "[policy/inventory, policy/ruleset, policy/service]";
  const contents = new Map<string, string | Uint8Array>([
    ["targets/prod.yaml", "schema_version: 1\ngateway: shop\nenvironment: prod\nos: linux\n"],
    ["gateways/shop/manifest.yaml", `schema_version: 1\ntypes: ${types}\n`],
  ]);
  for (const { path, data } of files)
    if (!path.includes("/ssh/")) contents.set(`gateways/shop/resources/${path}`, data);
  for (const [path, data] of contents) {
    await mkdir(dirname(join(root, path)), { recursive: true });
    await writeFile(join(root, path), data);
  }
  return root;
}

describe.each(["0.3.2", "0.6.2", "0.7.0", "0.8.0"])("a snapshot of %s", (release) => {
  it("lets plan remove a document that the repo has applied", async () => {
    const repo = ["--repo", await writeRepo(await read(release)), "--env", "prod"];
    const { code, stdout } = await runCli(["plan", ...repo, "--estate", fileOf(release)]);
    expect(stdout).toContain("0 added, 0 changed, 1 removed, 3 same, 0 unmanaged");
    expect(code).toBe(0);
  });

  it("names its repo", async () => {
    const operator = await SnapshotOperator.open(fileOf(release));
    const repos = await readLiveRepos(operator, await readConfigTree(operator));
    expect(repos.map(({ ledger }) => ledger.gateway)).toEqual(["shop"]);
  });
});

it("finds the commit of the apply in a history that names no repo", async () => {
  const estate = await read("0.7.0");
  const commits = estate.commits.map((commit) => ({ ...commit, applies: [] }));
  const upgraded = upgradeSnapshot({ ...estate, commits });
  expect(toJson(EstateFileSchema, upgraded)).toEqual(
    toJson(EstateFileSchema, { ...estate, hostStatuses: upgraded.hostStatuses }),
  );
});

it("keeps the always-accept ports of 0.8.0 absolute", async () => {
  const estate = await read("0.8.0", { alwaysAccept: { "db-1": "tcp/22" } });
  const statuses = await listStatus(new SnapshotOperator(upgradeSnapshot(estate)));
  expect(statuses.map(({ workload, facts }) => [workload, facts])).toEqual([
    ["db-1", { always_accept: "tcp/22" }],
  ]);
});

it("gives a reason to an unfiltered guest that has only a sentence", async () => {
  const guestStatuses = [{ workload: "vm-1", detail: "not enforced: no address" }];
  const operator = new SnapshotOperator(upgradeSnapshot(await read("0.3.2", { guestStatuses })));
  expect((await listStatus(operator)).at(-1)).toMatchObject({
    workload: "vm-1",
    reason: StatusReason.NOT_ENFORCED,
    cause: "no address",
  });
});
