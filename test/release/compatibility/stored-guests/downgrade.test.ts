import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { GuestFileStore } from "@ringwall/agent";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { body, stateWith } from "../../../../packages/host/agent/src/guests/testing/pushes.ts";
import { restoreGuests } from "../../../../packages/host/agent/src/store/guest-store.ts";
import { loadReleased, PREVIOUS_COMMIT, unpackRelease } from "../released-agent/unpack-release.ts";

const WIDE = stateWith(1n, { a: body(80, ["10.0.0.0/8"]), b: body(443, ["10.0.0.0/8"]) });
const NARROW = stateWith(2n, { a: body(80, ["10.0.0.1/32"]) }, WIDE);

describe("guests that the previous release stored and this release changed", () => {
  let ReleasedStore: typeof GuestFileStore;

  beforeAll(async () => {
    const root = await unpackRelease(PREVIOUS_COMMIT);
    ReleasedStore = loadReleased(root, "agent/src/store/guest-file-store.ts").GuestFileStore;
    return () => rm(root, { recursive: true, force: true });
  }, 120_000);

  for (const end of ["a clean stop", "a kill"]) {
    it(`open whole in both, if that release ended in ${end}`, {
      tags: end === "a kill" ? "core" : [],
    }, async () => {
      const directory = await mkdtemp(join(tmpdir(), "ringwall-downgrade-"));
      onTestFinished(() => rm(directory, { recursive: true, force: true }));
      const released = new ReleasedStore("node-1", directory);
      await released.save(WIDE);
      if (end === "a clean stop") await released.close();
      const store = new GuestFileStore("node-1", directory);
      expect(await store.load()).toEqual(restoreGuests(WIDE));
      await store.save(NARROW);
      expect(await new ReleasedStore("node-1", directory).load()).toEqual(restoreGuests(NARROW));
    });
  }

  it("open from the spare directory in that release, after the disk has failed", async () => {
    const root = await mkdtemp(join(tmpdir(), "ringwall-downgrade-"));
    onTestFinished(() => rm(root, { recursive: true, force: true }));
    const [directory, spare] = [join(root, "state"), join(root, "run")];
    await new ReleasedStore("node-1", directory, spare).save(WIDE);
    await mkdir(join(directory, "guests", "journal.tmp"));
    const store = new GuestFileStore("node-1", directory, spare);
    await store.load();
    await expect(store.save(NARROW)).rejects.toMatchObject({ code: "store-unwritable" });
    const found = await new ReleasedStore("node-1", directory, spare).load();
    expect(found).toEqual(restoreGuests(NARROW));
  });
});
