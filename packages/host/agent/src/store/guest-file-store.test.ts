import { mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { EnforcementMode, RuleAction, RuleDirection } from "@ringwall/wire";
import { beforeEach, describe, expect, it } from "vitest";
import { type GuestState, hasStandIn } from "../guests/guest-record.ts";
import { body, stateWith } from "../guests/testing/pushes.ts";
import { FileStore } from "./file-store.ts";
import { GuestFileStore } from "./guest-file-store.ts";
import { SNAPSHOT_GUESTS, snapshotIn } from "./testing/golden-snapshot.ts";

const WIDE = body(80, ["10.0.0.0/8"]);
const NARROW = body(80, ["10.0.0.1/32"]);
const OTHER = body(443, ["10.0.0.9/32"]);

let root: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "ringwall-guests-"));
  return () => rm(root, { recursive: true, force: true });
});

const open = (host = "node-1") => new GuestFileStore(host, join(root, "state"), join(root, "run"));
const path = (name = "") => join(root, "state", "guests", name);
const packs = async () => (await readdir(path())).filter((name) => name.includes(".pack"));
const policies = ({ guests }: GuestState) =>
  Object.fromEntries([...guests].map(([id, guest]) => [id, guest.body.policy]));

/** Stores the guests of the golden snapshot, and then replaces the journal with that snapshot. */
async function storeSnapshot(): Promise<GuestState> {
  await open().save(SNAPSHOT_GUESTS);
  for (const [file, bytes] of snapshotIn(join(root, "state"))) await writeFile(file, bytes);
  await rm(path("journal"));
  return SNAPSHOT_GUESTS;
}

/** Makes both an append to the journal and its replacement fail. */
async function breakDisk(): Promise<void> {
  await rm(path("journal"));
  await mkdir(path("journal.tmp"));
}

describe("GuestFileStore", () => {
  it("restores policies and networks, but no addresses", async () => {
    expect(await open().load()).toMatchObject({ isLost: false, faults: [] });
    const state = stateWith(7n, { a: NARROW, b: NARROW, c: OTHER });
    await open().save(state);
    const { latest, faults } = await open().load();
    expect(faults).toEqual([]);
    expect(latest.networks).toEqual(["10.244.0.0/24"]);
    expect([...latest.guests.values()]).toEqual(
      [...state.guests.values()].map((guest) => ({ ...guest, addresses: [] })),
    );
    expect(latest.guests.get("a")?.body).toBe(latest.guests.get("b")?.body);
    expect(await readFile(path("journal"), "latin1")).not.toContain("10.244.0.2");
  });

  it("leaves the state directory usable for an agent without guests", async () => {
    await open().save(stateWith(1n, { a: WIDE }));
    expect(await readdir(join(root, "state"))).toEqual(["guests", "guests.watermark"]);
    const stored = await new FileStore("node-1", join(root, "state")).load();
    expect(stored).toEqual({ record: undefined, faults: [] });
  });

  it("writes one file for an update, and nothing if only addresses have changed", async () => {
    const store = open();
    const bodies = Array.from({ length: 110 }, (_, n) => [
      `g${n}`,
      body(n + 1, [`10.0.0.${n}/32`]),
    ]);
    const state = stateWith(1n, Object.fromEntries(bodies));
    await store.prepare(state);
    await store.save(state);
    expect(await readdir(path())).toEqual(["journal"]);
    const before = await stat(path("journal"), { bigint: true });
    const moved = [...state.guests].map(
      ([id, guest]) => [id, { ...guest, addresses: [] }] as const,
    );
    await store.save({ ...state, guests: new Map(moved) });
    expect(await stat(path("journal"), { bigint: true })).toEqual(before);
  });

  it("returns a policy that a killed process had only prepared as the latest", async () => {
    const store = open();
    const first = stateWith(1n, { a: WIDE });
    await store.save(first);
    await store.prepare(stateWith(2n, { a: NARROW }, first));
    const { saved, latest } = await open().load();
    expect([policies(saved), policies(latest)]).toEqual([{ a: WIDE }, { a: NARROW }]);
  });

  it("saves the guests that were installed, if others were prepared", async () => {
    const store = open();
    const first = stateWith(1n, { a: WIDE });
    await store.prepare(stateWith(2n, { a: OTHER }, first));
    await store.save(stateWith(2n, { a: NARROW }, first));
    const { saved, latest, faults } = await open().load();
    expect([policies(saved), policies(latest), faults]).toEqual([{ a: NARROW }, { a: NARROW }, []]);
  });

  it("saves again after the files that it had prepared were lost", async () => {
    const store = open();
    const state = stateWith(1n, { a: NARROW });
    await store.prepare(state);
    await rm(path(), { recursive: true });
    await store.save(state);
    expect(policies((await open().load()).saved)).toEqual({ a: NARROW });
  });

  it("keeps the latest policies in the spare directory while the disk fails", async () => {
    const store = open();
    const first = stateWith(1n, { a: WIDE });
    await store.save(first);
    await breakDisk();
    const second = stateWith(2n, { a: NARROW }, first);
    await expect(store.save(second)).rejects.toMatchObject({ code: "store-unwritable" });
    const restarted = open();
    const { latest } = await restarted.load();
    expect(policies(latest)).toEqual({ a: NARROW });

    await rm(path("journal.tmp"), { recursive: true });
    await restarted.save(latest);
    expect(await readdir(join(root, "run"))).toEqual([]);
    expect(policies((await open().load()).saved)).toEqual({ a: NARROW });
  });

  it("replaces a snapshot in the spare directory with a journal, while the disk still fails", async () => {
    const spare = join(root, "run", "guests");
    await open().save(stateWith(1n, { a: WIDE }));
    await breakDisk();
    await mkdir(spare, { recursive: true });
    for (const [file, bytes] of snapshotIn(join(root, "run"))) await writeFile(file, bytes);
    let state = SNAPSHOT_GUESTS;
    for (let restart = 1; restart <= 10; restart += 1) {
      const store = open();
      const { saved, faults } = await store.load();
      expect([policies(saved), faults]).toEqual([policies(state), []]);
      state = stateWith(BigInt(restart + 2), { a: body(restart, ["10.0.0.1/32"]) }, state);
      await expect(store.save(state)).rejects.toMatchObject({ code: "store-unwritable" });
      expect(await readdir(spare)).toEqual(["journal"]);
    }
  });

  it("replaces a snapshot with a journal at the first change", async () => {
    const state = await storeSnapshot();
    await writeFile(path(`${"0".repeat(32)}.pack.tmp`), "left by a killed process");
    const store = open();
    await store.save((await store.load()).latest);
    expect(await readdir(path())).not.toContain("journal");
    await store.save(stateWith(3n, { a: OTHER }, state));
    expect(await readdir(path())).toEqual(["journal"]);
    expect(policies((await open().load()).saved)).toEqual({ ...policies(state), a: OTHER });
  });

  it("says so if the spare directory fails too", async () => {
    const store = open();
    const first = stateWith(1n, { a: WIDE });
    await store.save(first);
    await breakDisk();
    await rm(join(root, "run"), { recursive: true, force: true });
    await writeFile(join(root, "run"), "");
    await expect(store.save(stateWith(2n, { a: NARROW }, first))).rejects.toMatchObject({
      code: "store-unwritable",
      message: expect.stringContaining("the spare directory failed too"),
    });
  });

  const damages = {
    missing: (file: string) => rm(file),
    empty: (file: string) => writeFile(file, ""),
    corrupt: async (file: string) => writeFile(file, (await readFile(file)).fill(7, 50, 54)),
  };
  describe.each(Object.entries(damages))("with a snapshot's file that is %s", (_title, damage) => {
    it.each(["heads", "heads.next"])("recovers the latest policies without %s", async (name) => {
      await storeSnapshot();
      await damage(path(name));
      const { saved, latest, isLost } = await open().load();
      expect([policies(saved), policies(latest), isLost]).toEqual([
        policies(SNAPSHOT_GUESTS),
        policies(SNAPSHOT_GUESTS),
        false,
      ]);
    });

    it("closes its guests without both files of heads, and loses them without a watermark", async () => {
      await storeSnapshot();
      for (const name of ["heads", "heads.next"]) await damage(path(name));
      expect([...(await open().load()).latest.guests.values()].map(hasStandIn)).toEqual([
        true,
        true,
      ]);
      await rm(join(root, "state", "guests.watermark"));
      const { latest, isLost, faults } = await open().load();
      expect([latest.guests.size, isLost]).toEqual([0, true]);
      expect(faults.at(-1)).toContain("no list of stored guests can be used");
    });

    it("closes a guest whose body is lost, until the body is saved again", async () => {
      const state = await storeSnapshot();
      for (const name of await packs()) await damage(path(name));
      const store = open();
      const { latest, faults } = await store.load();
      expect(faults.at(-2)).toContain('the stored policy of guest "a" is damaged');
      expect([...latest.guests.values()].map(hasStandIn)).toEqual([true, true]);
      expect(policies(latest).a).toMatchObject({
        mode: EnforcementMode.ENFORCED,
        inboundRules: [],
        orderedRules: [{ direction: RuleDirection.OUTBOUND, action: RuleAction.DENY }],
      });
      await store.save(latest);
      expect((await open().load()).latest).toEqual(latest);
      await store.save(state);
      const repaired = await open().load();
      expect([policies(repaired.latest), repaired.faults]).toEqual([policies(state), []]);
    });
  });

  it.each(["snapshot", "journal"])("never restores another host's %s", async (form) => {
    const state = await storeSnapshot();
    if (form === "journal") await open().save(state);
    const { latest, isLost, faults } = await open("node-2").load();
    expect([latest.guests.size, isLost]).toEqual([0, true]);
    expect(faults[0]).toContain('it belongs to workload "node-1"');
  });
});
