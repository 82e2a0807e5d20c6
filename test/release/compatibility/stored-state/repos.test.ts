// Histories whose applies record less than today's still give each document its owner.
import { join } from "node:path";
import { EXIT_CODES } from "@ringwall/cli";
import { startNats } from "@ringwall/testkit";
import { expect, it, onTestFinished } from "vitest";
import { runCommand } from "../../../support/cli/command.ts";
import { documentPath, GitRepo, rulesetText } from "../../../support/cli/git-repo.ts";
import { ControlPlane } from "../../../support/plane/control-plane.ts";

/** Restores the backup in a folder of `repos`. */
async function open(release: string) {
  const folder = join(import.meta.dirname, "repos", release);
  const nats = await startNats();
  onTestFinished(() => nats.stop());
  const reach = ["--context", nats.keysOf("admin"), "--nats-url", nats.url];
  const restore = ["restore", join(folder, "state.backup"), "--other-installation"];
  expect(await runCommand([...reach, ...restore])).toMatchObject({ code: 0 });
  const plane = await ControlPlane.start({ nats });
  onTestFinished(() => plane.close());
  await plane.ready();
  const clone = (name: string) =>
    GitRepo.fromBundle(join(folder, `${name}.bundle`), join(plane.directory, name), name);
  const expectRefused = async (args: string[], text: string) =>
    expect(await plane.ringwall(args)).toMatchObject({
      code: EXIT_CODES.refused,
      stderr: expect.stringContaining(text),
    });
  return { plane, clone, expectRefused };
}

function merge(repo: GitRepo, port: number): string[] {
  repo.put(documentPath("ruleset", repo.gateway), rulesetText(repo.gateway, port));
  repo.commit();
  return ["apply", ...repo.options, "--allow-destructive"];
}

it("a rollback of 0.6.2 is drift, also after a second repo has applied", async () => {
  const { plane, clone, expectRefused } = await open("0.6.2");
  const shop = clone("shop");
  expect(await plane.must(["get", "rulesets", "shop"])).toContain("repo shop");
  await expectRefused(["apply", ...shop.options], "changed live");
  await plane.must(merge(GitRepo.create(join(plane.directory, "search"), "search", ["prod"]), 3));
  await expectRefused(["apply", ...shop.options], "changed live");
  await plane.must(["apply", ...shop.options, "--allow-drift", "fixed"]);
  await plane.must(["verify", ...shop.options]);
});

it("a document that two repos of 0.7.0 declare belongs to the one that applied last", async () => {
  const { plane, clone, expectRefused } = await open("0.7.0");
  const [shop, search] = [clone("shop"), clone("search")];
  await expectRefused(merge(search, 2), "ruleset shared (repo shop)");
  await plane.must(merge(shop, 2));
  search.put(documentPath("ruleset", "shared"), undefined);
  await expectRefused(merge(search, 3), "has no effect");
  await plane.must(["delete", "ruleset", "shared", "--owner", "shop"]);
  await plane.must(merge(search, 3));
  await plane.must(["verify", ...search.options]);
});
