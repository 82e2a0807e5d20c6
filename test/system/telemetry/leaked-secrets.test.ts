import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { KeyPair } from "@ringwall/keys";
import { expect, it } from "vitest";
import { leakedSecrets } from "../../support/plane/leaked-secrets.ts";

it("leakedSecrets finds a seed in a log and in a world-readable file, but not in private credentials", {
  tags: "core",
}, async () => {
  const directory = await mkdtemp(join(tmpdir(), "ringwall-secrets-"));
  const { seed } = KeyPair.create("user");
  await writeFile(join(directory, "agent.log"), `{"msg":"key ${seed}"}`, { mode: 0o600 });
  await writeFile(join(directory, "open.creds"), seed, { mode: 0o644 });
  await writeFile(join(directory, "own.creds"), seed, { mode: 0o600 });
  expect(await leakedSecrets(directory, [process.pid])).toEqual(["agent.log", "open.creds"]);
  await rm(directory, { recursive: true });
});
