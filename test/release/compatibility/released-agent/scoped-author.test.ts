import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { EXIT_CODES } from "@ringwall/cli";
import { expect, it, onTestFinished } from "vitest";
import { runCli } from "../../../../packages/operator/cli/src/testing/run-cli.ts";
import { ControlPlane } from "../../../support/plane/control-plane.ts";
import { loadReleased, unpackRelease } from "./unpack-release.ts";

const RULESET = "kind: Ruleset\nname: a\nscope: team=search\nrules: []\n";

it("an author with a scope is told each step from 0.6.2, whose services refuse its commits", async () => {
  const root = await unpackRelease("910b0aec");
  onTestFinished(() => rm(root, { recursive: true, force: true }));
  // The server and all clients of this process now use the old release's keys.
  const keys: string = await loadReleased(root, "test-server/src/test-keys.ts").testKeys();
  await using plane = await ControlPlane.start({ root });
  const [folder, file] = [join(plane.directory, "search"), join(plane.directory, "a.yaml")];
  await writeFile(file, RULESET);
  const add = ["operator", "add", "search", "--role", "author", "--scope", "team=search"];
  add.push("--keys", keys, "--out", folder);
  const apply = () => runCli(["--context", folder, "apply", "-f", file]);

  expect((await plane.ringwall(add)).stderr).toContain(`ringwall keys init ${keys} --url `);
  await plane.must(["keys", "init", keys, "--url", plane.nats.url]);
  await plane.must(add);
  expect((await apply()).stderr).toContain("once `ringwall keys apply` has run");
  await plane.must(["keys", "apply", keys]);

  // The service caches the account for a moment, and knows no such signer until then.
  await expect
    .poll(apply, { timeout: 60_000, interval: 500 })
    .toMatchObject({ code: EXIT_CODES.denied, stderr: expect.stringContaining("too old") });
  expect(await plane.operator.head()).toBeUndefined();

  await plane.stop();
  await plane.add("control-plane");
  await expect.poll(apply, { timeout: 60_000, interval: 500 }).toMatchObject({ code: 0 });
});
