import { create } from "@bufbuild/protobuf";
import { deniedPeers } from "@ringwall/host-table";
import { canonical } from "@ringwall/rendered";
import {
  EnforcementMode,
  Protocol,
  RuleAction,
  RuleDirection,
  RuleTier,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { beforeEach, describe, expect, it, vi } from "vitest";
import { type GuestState, hasStandIn, isEnforced } from "../guests/guest-record.ts";
import { body, stateWith } from "../guests/testing/pushes.ts";
import { GuestFileStore } from "./guest-file-store.ts";
import { type DiskImage, disk } from "./testing/crash-disk.ts";
import { snapshotIn } from "./testing/golden-snapshot.ts";

vi.mock("node:fs/promises", async () => (await import("./testing/crash-disk.ts")).disk.fs);
beforeEach(() => disk.reset());

const FOLDER = "/state/guests/";
const JOURNAL = `${FOLDER}journal`;
const WATERMARK = "/state/guests.watermark";
const open = () => new GuestFileStore("node-1", "/state");

const QUARANTINED = canonical(
  create(WorkloadPolicySchema, {
    mode: EnforcementMode.ENFORCED,
    orderedRules: [
      {
        match: {
          ruleId: "quarantine-self:a/any",
          protocol: Protocol.ANY,
          peerCidrs: ["0.0.0.0/0"],
        },
        direction: RuleDirection.INBOUND,
        action: RuleAction.DENY,
        tier: RuleTier.ADMIN,
        order: 1,
      },
    ],
  }),
);
const VISIBLE = body(80, [], EnforcementMode.VISIBILITY);
const FIRST = stateWith(1n, { a: VISIBLE, b: VISIBLE });
/** Above the version in the golden snapshot, which is 2. */
const ENFORCED = stateWith(3n, { a: body(80, ["10.0.0.1/32", "10.0.0.2/32"]) }, FIRST);
const NARROWED = stateWith(4n, { a: body(80, ["10.0.0.1/32"]) }, ENFORCED);
const ISOLATED = stateWith(5n, { a: QUARANTINED }, NARROWED);
const HISTORY = [FIRST, ENFORCED, NARROWED, ISOLATED];

/** Stores the history up to `last`, and returns the files after each step. */
async function storeUpTo(last: GuestState): Promise<DiskImage[]> {
  const store = open();
  const images: DiskImage[] = [];
  for (const state of HISTORY.slice(0, HISTORY.indexOf(last) + 1)) {
    await store.prepare(state);
    await store.save(state);
    images.push(disk.afterKill());
  }
  return images;
}

/** Says what guest `a` is restored with: its `last` policy, a stand-in with a fault, or anything else. */
async function outcomeOf(image: DiskImage, last: GuestState): Promise<string> {
  disk.reset(image);
  const { saved, latest, faults } = await open().load();
  const outcomes = [saved, latest].map(({ guests }) => {
    const guest = guests.get("a");
    if (guest?.version !== last.guests.get("a")?.version) return `version ${guest?.version}`;
    if (guest === undefined || !hasStandIn(guest)) return "last";
    return isEnforced(guest) && faults.join().includes("closed until") ? "closed" : "unreported";
  });
  return [...new Set(outcomes)].join();
}

const filter = (image: DiskImage, keeps: (path: string) => boolean) =>
  new Map([...image].filter(([path]) => keeps(path)));
const isInFolder = (path: string) => path.startsWith(FOLDER);

describe.each([
  ["enforcement", ENFORCED],
  ["the removal of a peer", NARROWED],
  ["a quarantine", ISOLATED],
])("a guest after %s", (_, last) => {
  it("keeps its policy or is closed, wherever the journal is cut", async () => {
    await storeUpTo(last);
    const image = disk.afterKill();
    const journal = image.get(JOURNAL) ?? Buffer.of();
    const outcomes = new Set<string>();
    for (let size = 0; size <= journal.length; size += 1) {
      outcomes.add(await outcomeOf(new Map(image).set(JOURNAL, journal.subarray(0, size)), last));
    }
    expect([...outcomes]).toEqual(["closed", "last"]);
  });

  it("is closed by any older folder, or none", async () => {
    const images = await storeUpTo(last);
    const outside = filter(disk.afterKill(), (path) => !isInFolder(path));
    for (const older of [new Map(), ...images.slice(0, -1)]) {
      const image = new Map([...outside, ...filter(older, isInFolder)]);
      expect(await outcomeOf(image, last)).toBe("closed");
    }
  });

  it("is closed by an outdated snapshot, alone or beside its journal", async () => {
    await storeUpTo(last);
    const image = new Map([...snapshotIn("/state"), ...disk.afterKill()]);
    expect(await outcomeOf(image, last)).toBe("closed");
    image.delete(JOURNAL);
    expect(await outcomeOf(image, last)).toBe("closed");
  });
});

describe("the guests' watermark", () => {
  it.each([ENFORCED, ISOLATED])(
    "holds an enforcement or a quarantine after a power cut",
    async (last) => {
      expect(deniedPeers(QUARANTINED)).not.toEqual([]);
      await storeUpTo(last);
      for (const image of disk.afterPowerCut()) {
        expect(
          await outcomeOf(
            filter(image, (path) => !isInFolder(path)),
            last,
          ),
        ).toBe("closed");
      }
    },
  );

  it("keeps a lost guest closed through restarts, until its policy is stored again", async () => {
    await storeUpTo(ISOLATED);
    disk.reset(filter(disk.afterKill(), (path) => !isInFolder(path)));
    const store = open();
    await store.save((await store.load()).latest);
    expect(await outcomeOf(disk.afterKill(), ISOLATED)).toBe("closed");
    await store.save(ISOLATED);
    expect((await open().load()).faults).toEqual([]);
    expect(await outcomeOf(disk.afterKill(), ISOLATED)).toBe("last");
  });

  it("closes a guest that the folder lacks, even if the folder is ahead for another", async () => {
    const both = stateWith(3n, { b: body(443, ["10.0.0.1/32"]) }, ENFORCED);
    await open().save(both);
    const outside = filter(disk.afterKill(), (path) => !isInFolder(path));
    disk.reset();
    await open().save(stateWith(4n, { b: body(443, ["10.0.0.2/32"]) }));
    const image = new Map([...outside, ...filter(disk.afterKill(), isInFolder)]);
    expect(await outcomeOf(image, both)).toBe("closed");
  });

  it("reports no loss after any crash while an enforced guest leaves", async () => {
    const store = open();
    await store.save(ISOLATED);
    const images: DiskImage[] = [];
    disk.onStep = () => images.push(disk.afterKill(), ...disk.afterPowerCut());
    await store.save({ ...ISOLATED, guests: new Map([...ISOLATED.guests].slice(1)) });
    for (const image of images) {
      disk.reset(image);
      expect((await open().load()).faults).toEqual([]);
    }
  });

  it.each([undefined, "damaged"])(
    "is written again if it is %s, and no guest is lost",
    async (text) => {
      await storeUpTo(ISOLATED);
      const image = filter(disk.afterKill(), isInFolder);
      if (text !== undefined) image.set(WATERMARK, Buffer.from(text));
      expect(await outcomeOf(image, ISOLATED)).toBe("last");
      const store = open();
      await store.save((await store.load()).latest);
      const outside = filter(disk.afterKill(), (path) => !isInFolder(path));
      expect(await outcomeOf(outside, ISOLATED)).toBe("closed");
    },
  );
});
