import { bodyDigest } from "@ringwall/rendered";
import { describe, expect, it, vi } from "vitest";
import { type GuestState, hasStandIn, NO_GUESTS } from "../guests/guest-record.ts";
import { body, stateWith } from "../guests/testing/pushes.ts";
import { GuestFileStore } from "./guest-file-store.ts";
import type { StoredGuests } from "./guest-store.ts";
import { type DiskImage, disk, MEMORY } from "./testing/crash-disk.ts";
import { snapshotIn } from "./testing/golden-snapshot.ts";

vi.mock("node:fs/promises", async () => (await import("./testing/crash-disk.ts")).disk.fs);

const JOURNAL = "/state/guests/journal";
const open = () => new GuestFileStore("node-1", "/state", MEMORY);
const FIRST = stateWith(1n, { a: body(80, ["10.0.0.0/8"]), b: body(443, ["10.9.0.0/16"]) });
const version = (n: number) =>
  stateWith(BigInt(n), { a: body(80, ["10.1.0.0/16", "10.2.0.0/16", `10.0.0.${n}/32`]) }, FIRST);

type Step = readonly ["prepare" | "save", number] | readonly ["restart"];
const push = (n: number): Step[] => [
  ["prepare", n],
  ["save", n],
];
const HISTORY: readonly Step[] = [
  ["restart"],
  ...push(2),
  ...push(3),
  // The host refuses version 4.
  ["prepare", 4],
  ...push(3),
  ["restart"],
  ...push(3),
  ...push(5),
  ["prepare", 6],
  ["restart"],
  ...push(6),
  ["restart"],
  ...push(7),
];

/** Files after a crash, and the versions that they may hold. 0 stands for no guests. */
interface Crash {
  readonly image: DiskImage;
  readonly title: string;
  readonly oldest: number;
  readonly newest: number;
  readonly oldestSaved: number;
}

/** The files that a history starts from, the version in them, and the version that a power cut leaves. */
interface Start {
  readonly image: DiskImage;
  readonly version: number;
  readonly durable: number;
}

const EMPTY: Start = { image: new Map(), version: 0, durable: 0 };
const SNAPSHOT: Start = { image: snapshotIn("/state"), version: 2, durable: 2 };
const SPARE_SNAPSHOT: Start = { image: snapshotIn(MEMORY), version: 2, durable: 0 };
const STARTS = [EMPTY, SNAPSHOT, SPARE_SNAPSHOT];

/** Runs the history, and returns what a crash at each point leaves. */
async function collectCrashes(start: Start, withTornWrites: boolean): Promise<Crash[]> {
  const crashes: Crash[] = [];
  let [kernel, acknowledged, newest] = [start.version, start.durable, start.version];
  let store = open();
  for (const [index, step] of HISTORY.entries()) {
    const add = (image: DiskImage, kind: string, oldest: number) => {
      const title = `${kind} in step ${index} at operation ${disk.counts.operations}`;
      crashes.push({ image, title, oldest, newest, oldestSaved: acknowledged });
    };
    disk.onStep = (isTorn) => {
      if (!isTorn || withTornWrites) add(disk.afterKill(), "kill", kernel);
      if (!isTorn) for (const image of disk.afterPowerCut()) add(image, "power cut", acknowledged);
    };
    try {
      if (step.length === 2) {
        newest = Math.max(newest, step[1]);
        kernel = Math.min(kernel, step[1]);
        await store[step[0]](version(step[1]));
        if (step[0] === "save") acknowledged = step[1];
      } else {
        store = open();
        await store.load();
      }
    } catch (thrown) {
      expect([disk.fails !== undefined, thrown]).toMatchObject([
        true,
        { code: "store-unwritable" },
      ]);
    }
    // The agent installs a policy even if it could not store it.
    kernel = step[1] ?? kernel;
    disk.onStep(false);
  }
  return crashes;
}

function load(image: DiskImage): Promise<StoredGuests> {
  disk.reset(image);
  return open().load();
}

function summarize({ guests }: GuestState): string {
  return [...guests]
    .map(([id, guest]) => [id, guest.version, bodyDigest(guest.body.policy)])
    .join();
}

const VERSIONS = new Map(
  [0, 2, 3, 4, 5, 6, 7, 8].map((n) => [summarize(n === 0 ? NO_GUESTS : version(n)), n]),
);
const versionOf = (state: GuestState) => VERSIONS.get(summarize(state)) ?? -1;

/** Checks each crash that differs from those in `seen`. No agent reads a temporary file. */
async function checkCrashes(crashes: readonly Crash[], seen: Set<string>): Promise<void> {
  for (const { image, title, oldest, newest, oldestSaved } of crashes) {
    const files = [...image].map(([path, data]) =>
      path.endsWith(".tmp") ? path : path + data.toString("latin1"),
    );
    const key = [oldest, newest, oldestSaved, ...files].join();
    if (seen.has(key)) continue;
    seen.add(key);

    disk.reset(image);
    const store = open();
    const { saved, latest, isLost, faults } = await store.load();
    expect([isLost, faults], title).toEqual([false, []]);
    expect(versionOf(latest), title).toBeGreaterThanOrEqual(oldest);
    expect(versionOf(latest), title).toBeLessThanOrEqual(newest);
    expect(versionOf(saved), title).toBeGreaterThanOrEqual(oldestSaved);

    await store.save(latest);
    await store.save(version(8));
    const [afterPowerCut = new Map()] = disk.afterPowerCut();
    expect(versionOf((await load(afterPowerCut)).saved), `recovery, ${title}`).toBe(8);
  }
}

describe("the stored guests", { timeout: 300_000 }, () => {
  it("survive a crash after every file operation and every written byte", async () => {
    const seen = new Set<string>();
    for (const start of STARTS) {
      disk.reset(start.image);
      await checkCrashes(await collectCrashes(start, true), seen);
    }
    expect(seen.size).toBeGreaterThan(1_000);
  });

  for (const failures of [1, 2, 8, 1_000]) {
    it(`survive any crash after ${failures} operations in a row have failed, at any point`, {
      tags: failures === 1 ? "core" : [],
    }, async () => {
      const seen = new Set<string>();
      for (const start of STARTS) {
        disk.reset(start.image);
        await collectCrashes(start, false);
        const { operations } = disk.counts;
        for (let first = 1; first <= operations; first += 1) {
          disk.reset(start.image);
          disk.fails = (operation) => operation >= first && operation < first + failures;
          await checkCrashes(await collectCrashes(start, false), seen);
        }
      }
    });
  }

  it("are the latest or lost, never older, whichever byte of the journal is damaged", {
    tags: "core",
  }, async () => {
    disk.reset();
    const store = open();
    for (const n of [2, 3, 4]) await store.save(version(n));
    const journal = disk.afterKill().get(JOURNAL) ?? Buffer.of();
    const outcomes = new Set<number | "lost">();
    for (const [at, byte] of journal.entries()) {
      const damaged = Buffer.from(journal).fill(byte ^ 1, at, at + 1);
      const { saved, isLost } = await load(new Map([[JOURNAL, damaged]]));
      outcomes.add(isLost ? "lost" : versionOf(saved));
    }
    expect([...outcomes]).toEqual(["lost", 4]);
  });

  it("are lost, never those on the disk, if the spare directory's journal is damaged", async () => {
    disk.reset();
    const store = open();
    await store.save(version(2));
    disk.fails = () => true;
    await expect(store.save(version(3))).rejects.toMatchObject({ code: "store-unwritable" });
    const image = new Map(disk.afterKill()).set(`${MEMORY}/guests/journal`, Buffer.of());
    const { saved, latest, faults } = await load(image);
    for (const { guests } of [saved, latest])
      expect([...guests.values()].map(hasStandIn)).toEqual([true, true]);
    expect(faults[0]).toContain(`${MEMORY}/guests/journal can't be used`);
    image.delete("/state/guests.watermark");
    expect(await load(image)).toMatchObject({ latest: NO_GUESTS, isLost: true });
  });

  it("do not return to a spare directory that was removed", async () => {
    disk.reset();
    const store = open();
    disk.fails = () => true;
    await expect(store.save(version(2))).rejects.toMatchObject({ code: "store-unwritable" });
    disk.fails = undefined;
    await store.save(NO_GUESTS);
    disk.fails = () => true;
    await expect(store.prepare(version(3))).rejects.toMatchObject({ code: "store-unwritable" });
    const { saved, latest } = await load(disk.afterKill());
    expect([versionOf(saved), versionOf(latest)]).toEqual([0, 3]);
  });

  it.each([true, false])(
    "need no write after a restart (snapshot: %s)",
    { tags: "core" },
    async (isSnapshot) => {
      disk.reset();
      await open().save(version(2));
      disk.reset(new Map([...disk.afterKill(), ...(isSnapshot ? SNAPSHOT.image : [])]));
      const store = open();
      await store.save((await store.load()).latest);
      await store.save(version(2));
      expect(disk.counts.bytes).toBe(0);
    },
  );
});
