import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connectBus } from "@ringwall/bus";
import { createPerson, initKeys, keysIn, type Root, readRoot, writeLogin } from "@ringwall/keys";
import { eventually, type NatsServer, startNats, testKeys } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { runCommand } from "../../support/cli/command.ts";

const HOUR_MS = 3_600_000;

let nats: NatsServer;
let directory: string;
let own: Root;
let foreign: Root;
beforeAll(async () => {
  nats = await startNats();
  directory = await mkdtemp(join(tmpdir(), "ringwall-wrong-"));
  foreign = await initKeys(join(directory, "foreign"), {
    prefix: "rw",
    url: nats.url,
    nowMs: Date.now(),
  });
  const found = await readRoot(await testKeys());
  if (found === undefined) throw new Error("the test keys have no root");
  own = found;
});
afterAll(async () => {
  await nats?.stop();
  await rm(directory, { recursive: true, force: true });
});

/**
 * Writes credentials signed by `signer` that trust the CA of `trusted`, and returns their folder.
 */
async function folder(signer: Root, trusted: Root, endsMs: number): Promise<string> {
  const person = createPerson(signer, "rw", { name: "ann", role: "admin", nowMs: 0, endsMs });
  const place = await mkdtemp(join(directory, "ann-"));
  const login = { ...person, authority: trusted.authority.certificate };
  await writeLogin(place, "control", login, nats.url);
  return place;
}

describe("the CLI with credentials that the server rejects", () => {
  for (const [what, make] of [
    ["have ended", () => folder(own, own, Date.now() - HOUR_MS)],
    ["another root signed", () => folder(foreign, own, Date.now() + HOUR_MS)],
    ["are for another NATS", () => folder(foreign, foreign, Date.now() + HOUR_MS)],
  ] as const) {
    it(`exits with 5 instead of retrying for credentials that ${what}`, {
      tags: what === "another root signed" ? "core" : [],
    }, async () => {
      const { code, stderr } = await runCommand(["--context", await make(), "status"]);
      expect(stderr).toMatch(/refuses the credentials|has an untrusted certificate/);
      expect(stderr).toContain("ringwall operator add");
      expect(code).toBe(5);
    });
  }
});

describe("a connection whose credentials expire", () => {
  it("logs that the credentials are refused, not only that the server is unreachable", async () => {
    const keys = keysIn(await folder(own, own, Date.now() + 3_000));
    const said: string[] = [];
    const log = { info: () => undefined, warn: (_: object, text: string) => said.push(text) };
    const bus = await connectBus({ url: nats.url, name: "ann", keys, log });
    await eventually(
      "the reason",
      () => said.join(),
      (text) => /refuses the credentials/.test(text),
    );
    await bus.close();
  });
});
