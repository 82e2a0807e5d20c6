import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { GuestFileStore } from "@ringwall/agent";
import { expect, it, onTestFinished } from "vitest";
import { body, stateWith } from "../../../../packages/host/agent/src/guests/testing/pushes.ts";
import { restoreGuests } from "../../../../packages/host/agent/src/store/guest-store.ts";
import { unpackFiles } from "./golden-file.ts";

// journal-1.json has the file of a store that saved FIRST and SAVED, and prepared PREPARED.
const PEERS = ["10.0.0.1/32", "10.0.0.2/32", "10.0.0.3/32"];
const FIRST = stateWith(1n, { a: body(80, PEERS), b: body(443, ["10.0.0.0/8"]) });
const SAVED = stateWith(2n, { a: body(80, PEERS.slice(1)) }, FIRST);
const PREPARED = stateWith(3n, { b: body(444, ["10.0.0.0/8"]) }, SAVED);

it("opens the journal that a killed agent left", async () => {
  const directory = await mkdtemp(join(tmpdir(), "ringwall-stored-journal-"));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  const golden = await readFile(new URL("journal-1.json", import.meta.url), "utf8");
  await unpackFiles(JSON.parse(golden), directory);
  expect(await new GuestFileStore("node-1", directory).load()).toEqual({
    ...restoreGuests(SAVED),
    latest: restoreGuests(PREPARED).latest,
  });
});
