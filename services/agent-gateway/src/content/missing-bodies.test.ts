import { describe, expect, it } from "vitest";
import { claim } from "../testing/bench.ts";
import { GuestScene } from "../testing/guest-scene.ts";
import { body, stored } from "../testing/records.ts";

const DELETED = body("10.0.0.1");
const CURRENT = body("10.0.0.2");

/** Returns a scene whose guests went from a body that CONTENT lacks to one that it has. */
function sceneWith(guests: readonly string[]): GuestScene {
  const scene = new GuestScene();
  for (const guest of guests) scene.admit(guest);
  scene.advance(DELETED, guests, scene.revision, guests);
  scene.render(CURRENT, guests);
  return scene;
}

function claimsOf(guests: readonly string[]) {
  return guests.map((workload) => ({ workload, claim: claim(DELETED, 1) }));
}

/** Answers the reads of CONTENT with nothing until no further one follows. Returns their number. */
function missReads({ bench }: GuestScene): number {
  for (let count = 0; ; count += 1) {
    const read = bench.all("read-last").filter(({ stream }) => stream === "CONTENT")[count];
    if (read === undefined) return count;
    bench.step({ kind: "read", tag: read.tag, record: undefined });
  }
}

describe("a body that was deleted from CONTENT", () => {
  it.each([5, 50])("is read once for the %i guests that claim it", (length) => {
    const guests = Array.from({ length }, (_, at) => `pod-${at}`);
    const scene = sceneWith(guests);
    scene.hello({ claims: claimsOf(guests) });
    scene.settle();
    expect(missReads(scene)).toBe(1);
    scene.bench.wait(1000);
    expect(scene.push().heads).toHaveLength(length);
  });

  it("reaches a guest once it is stored again, although another has given it up as a base", () => {
    const scene = sceneWith(["moved"]);
    scene.admit("waiting");
    scene.advance(DELETED, ["waiting"], scene.revision, ["waiting"]);
    scene.hello({ claims: [{ workload: "waiting" }, ...claimsOf(["moved"])] });
    scene.settle();
    scene.beat(10);
    missReads(scene);
    scene.settle();
    expect(scene.pushedGuests()).toEqual(["moved"]);
    for (const entry of stored("rw", DELETED)) scene.bench.feed(entry);
    expect(scene.pushedGuests()).toEqual(["moved", "waiting"]);
  });
});
