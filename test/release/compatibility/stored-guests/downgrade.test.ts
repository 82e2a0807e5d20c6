import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { GuestFileStore } from "@ringwall/agent";
import { beforeAll, beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { body, stateWith } from "../../../../packages/host/agent/src/guests/testing/pushes.ts";
import { restoreGuests } from "../../../../packages/host/agent/src/store/guest-store.ts";
import { loadReleased, PREVIOUS_RELEASE, unpackRelease } from "../released-agent/unpack-release.ts";

const WIDE = stateWith(1n, { a: body(80, ["10.0.0.0/8"]), b: body(443, ["10.0.0.0/8"]) });
const NARROW = stateWith(2n, { a: body(80, ["10.0.0.1/32"]) }, WIDE);

describe("guests that release 0ebe184 stored and this release changed", () => {
  let ReleasedStore: typeof GuestFileStore;
  let directory: string;
  let store: GuestFileStore;

  beforeAll(async () => {
    const root = await unpackRelease("0ebe184");
    ReleasedStore = loadReleased(root, "agent/src/store/guest-file-store.ts").GuestFileStore;
    return () => rm(root, { recursive: true, force: true });
  }, 120_000);

  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), "ringwall-downgrade-"));
    await new ReleasedStore("node-1", directory).save(WIDE);
    store = new GuestFileStore("node-1", directory);
    expect(await store.load()).toEqual(restoreGuests(WIDE));
    await store.save(NARROW);
    return () => rm(directory, { recursive: true, force: true });
  });

  it("open whole in that release after a clean stop", async () => {
    await store.close();
    expect(await new ReleasedStore("node-1", directory).load()).toEqual(restoreGuests(NARROW));
  });

  it("count as lost in that release after a kill, and still open in this one", async () => {
    const { latest, isLost } = await new ReleasedStore("node-1", directory).load();
    expect([latest.guests.size, isLost]).toEqual([0, true]);
    expect(await new GuestFileStore("node-1", directory).load()).toEqual(restoreGuests(NARROW));
  });

  it("are replaced by what that release stores beside the journal", async () => {
    const released = new ReleasedStore("node-1", directory);
    await released.load();
    const later = stateWith(3n, { a: body(80, []) });
    await released.save(later);
    expect(await readdir(join(directory, "guests"))).toContain("journal");
    expect(await new GuestFileStore("node-1", directory).load()).toEqual(restoreGuests(later));
  });
});

describe("guests that the previous release stored and this release changed", () => {
  let ReleasedStore: typeof GuestFileStore;

  beforeAll(async () => {
    const root = await unpackRelease(PREVIOUS_RELEASE);
    ReleasedStore = loadReleased(root, "agent/src/store/guest-file-store.ts").GuestFileStore;
    return () => rm(root, { recursive: true, force: true });
  }, 120_000);

  it.each(["a clean stop", "a kill"])("open whole in that release after %s", async (end) => {
    const directory = await mkdtemp(join(tmpdir(), "ringwall-downgrade-"));
    onTestFinished(() => rm(directory, { recursive: true, force: true }));
    await new ReleasedStore("node-1", directory).save(WIDE);
    const store = new GuestFileStore("node-1", directory);
    expect(await store.load()).toEqual(restoreGuests(WIDE));
    await store.save(NARROW);
    if (end === "a clean stop") await store.close();
    expect(await new ReleasedStore("node-1", directory).load()).toEqual(restoreGuests(NARROW));
  });
});
