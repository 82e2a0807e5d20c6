import { spawnSync } from "node:child_process";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { EXIT_CODES } from "@ringwall/cli";
import { expect, it, onTestFinished } from "vitest";
import { packagePath } from "../../../../scripts/workspace.ts";
import { cleanEnvironment } from "../../../support/cli/command.ts";
import { documentPath, GitRepo, rulesetText } from "../../../support/cli/git-repo.ts";
import { ControlPlane } from "../../../support/plane/control-plane.ts";
import { loadReleased, unpackRelease } from "./unpack-release.ts";

const SHARED = documentPath("ruleset", "shared");

it("the repos of 0.7.0 get owners, and its CLI and services keep working", async () => {
  const root = await unpackRelease("93e5f8a3");
  onTestFinished(() => rm(root, { recursive: true, force: true }));
  // The server and all clients of this process now use the old release's keys.
  const keys = await loadReleased(root, "test-server/src/test-keys.ts").testKeys();
  await using plane = await ControlPlane.start({ root });
  const old = (...args: string[]) => {
    const env = {
      ...cleanEnvironment(),
      RINGWALL_NATS_URL: plane.nats.url,
      RINGWALL_CONTEXT: plane.nats.keysOf("admin"),
    };
    const program = [packagePath(root, "cli/src/main.ts"), ...args];
    const { status, stdout, stderr } = spawnSync(process.execPath, program, {
      env,
      encoding: "utf8",
    });
    expect(status, stderr).toBe(0);
    return stdout;
  };
  const restart = async (release?: string) => {
    await plane.stop();
    await plane.add("control-plane", [], release);
    await plane.answering();
  };
  const [shop, search] = ["shop", "search"].map((name) =>
    GitRepo.create(join(plane.directory, name), name, ["prod"]),
  );
  const merge = (repo: GitRepo, port: number) => {
    repo.put(documentPath("ruleset", repo.gateway), rulesetText(repo.gateway, port));
    repo.commit();
    return ["apply", ...repo.options, "--allow-destructive"];
  };
  const expectRefused = async (args: string[], text: string) =>
    expect(await plane.ringwall(args)).toMatchObject({
      code: EXIT_CODES.refused,
      stderr: expect.stringContaining(text),
    });

  // Both repos declare one document, as 0.7.0 allows.
  for (const repo of [search, shop]) {
    repo.put(SHARED, rulesetText("shared", 22));
    old(...merge(repo, 1));
  }
  await expectRefused(merge(search, 2), "ruleset shared (repo shop)");
  await plane.must(merge(shop, 2));

  await restart();
  search.put(SHARED, undefined);
  await expectRefused(merge(search, 3), "has no effect");
  await plane.must(["delete", "ruleset", "shared", "--owner", "shop"]);
  await plane.must(merge(search, 3));
  const sam = join(plane.directory, "sam");
  old(
    "operator",
    "add",
    "sam",
    "--role",
    "author",
    "--scope",
    "team=shop",
    "--keys",
    keys,
    "--out",
    sam,
  );
  shop.write("fix.yaml", rulesetText("fix", 80));
  old("apply", "-f", join(shop.root, "fix.yaml"), "--context", sam);
  expect(await plane.must(["get", "rulesets", "fix"])).toContain("scope team=shop");
  old(...merge(search, 4));

  // The commits now have fields that 0.7.0 does not know.
  await restart(root);
  old(...merge(search, 5));
  expect(old("get", "rulesets")).toContain("fix");
  await restart();
  expect(await plane.must(["get", "rulesets", "fix"])).toContain("scope team=shop");
  await plane.must(["verify", ...search.options]);
}, 600_000);
