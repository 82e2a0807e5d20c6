import { cp, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { ROOT } from "../../support/plane/paths.ts";

let plane: ControlPlane;
let directory = "";

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "ringwall-back-"));
  plane = await ControlPlane.start({
    environment: { RINGWALL_ENVIRONMENT: "prod" },
  });
}, 240_000);

afterAll(async () => {
  await plane?.[Symbol.asyncDispose]();
  await rm(directory, { recursive: true, force: true });
}, 60_000);

const untilTakenBack = (commit: number) =>
  eventually(
    `commit ${commit} is taken back`,
    async () => (await plane.must(["history"])).includes(`take back commit ${commit} `),
    Boolean,
    60_000,
  );

describe("a declared repo whose unconfirmed apply was reverted", () => {
  it("is applied again, including its deletions, only with --allow-drift", async () => {
    const repo = join(directory, "shop");
    await cp(join(ROOT, "examples", "shop"), repo, { recursive: true });
    const apply = ["apply", "--repo", repo];
    await plane.must(apply);
    const resources = join(repo, "gateways/shop/resources/policy");
    await rm(join(resources, "ruleset/staging"), { recursive: true });
    await writeFile(
      join(resources, "service/ssh/service.yaml"),
      'kind: Service\nname: ssh\nentries: [{ protocol: tcp, ports: ["2222"] }]\n',
    );
    const risky = [...apply, "--allow-destructive"];
    const said = await plane.must([...risky, "--confirm-within", "5s"]);
    expect(said).toContain("ringwall confirm");
    await untilTakenBack(2);
    const plan = await plane.must(["plan", "--repo", repo]);
    expect(plan).toContain("0 added, 1 changed, 1 removed");
    expect(plan).toContain("changed live since the last apply: 2 files");
    expect((await plane.ringwall(risky)).code).toBe(6);
    await plane.must([...risky, "--allow-drift", "confirmed this time"]);
    expect((await plane.ringwall(["plan", "--repo", repo, "--check"])).code).toBe(0);
  });

  it("still owns the units it deleted if another apply came before the revert", async () => {
    const repo = join(directory, "shop");
    const policy = join(repo, "gateways/shop/resources/policy");
    const apply = ["apply", "--repo", repo, "--allow-destructive"];
    await rm(join(policy, "ruleset/reporting"), { recursive: true });
    const { commit } = JSON.parse(await plane.must([...apply, "--confirm-within", "9m", "--json"]));
    await writeFile(
      join(policy, "service/redis/service.yaml"),
      'kind: Service\nname: redis\nentries: [{ protocol: tcp, ports: ["6380"] }]\n',
    );
    await plane.must(apply);
    await plane.must(["confirm", "--reject"]);
    await untilTakenBack(Number(commit.sequence));
    const plan = await plane.must(["plan", "--repo", repo]);
    expect(plan).toContain("0 added, 0 changed, 1 removed");
  });
});
