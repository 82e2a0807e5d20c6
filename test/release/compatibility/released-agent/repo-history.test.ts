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

it("the rollbacks of 0.6.2 are drift, and its CLI keeps working", async () => {
  const root = await unpackRelease("910b0aec");
  onTestFinished(() => rm(root, { recursive: true, force: true }));
  // The server and all clients of this process now use the old release's keys.
  await loadReleased(root, "test-server/src/test-keys.ts").testKeys();
  await using plane = await ControlPlane.start({ root });
  const old = (...args: string[]) => {
    const env = {
      ...cleanEnvironment(),
      RINGWALL_NATS_URL: plane.nats.url,
      RINGWALL_CONTEXT: plane.nats.keysOf("admin"),
    };
    const program = [packagePath(root, "cli/src/main.ts"), ...args];
    const { status, stderr } = spawnSync(process.execPath, program, { env, encoding: "utf8" });
    expect(status, stderr).toBe(0);
  };
  const create = (name: string) => GitRepo.create(join(plane.directory, name), name, ["prod"]);
  const [shop, search] = [create("shop"), create("search")];
  const merge = (repo: GitRepo, port: number) => {
    repo.put(documentPath("ruleset", repo.gateway), rulesetText(repo.gateway, port));
    repo.commit();
    return ["apply", ...repo.options];
  };
  const expectDrift = async () =>
    expect(await plane.ringwall(["apply", ...shop.options])).toMatchObject({
      code: EXIT_CODES.refused,
      stderr: expect.stringContaining("changed live"),
    });

  // The current CLI on the old services.
  await plane.must(merge(shop, 1));
  await plane.must(merge(shop, 2));
  await plane.must(["rollback", "--yes"]);
  await expectDrift();
  expect((await plane.ringwall(merge(search, 3))).stderr).toContain("a second repo needs");

  old(...merge(shop, 4), "--allow-drift", "fixed", "--confirm-within", "10m");
  old("confirm", "--reject");
  await plane.stop();
  await plane.add("control-plane");
  await plane.answering();
  await expectDrift();

  // The old CLI on the current services.
  old(...merge(shop, 5), "--allow-drift", "fixed");
  await plane.must(["verify", ...shop.options]);
  old("rollback", "--yes", "-m", "in a hurry");
  await expectDrift();
  await plane.must(["apply", ...search.options]);
  old("show", "1");
  await expectDrift();
  await plane.must(["apply", ...shop.options, "--allow-drift", "fixed"]);
}, 600_000);
