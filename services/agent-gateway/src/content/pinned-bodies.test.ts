import { bodyDigest, canonical, content } from "@ringwall/rendered";
import { describe, expect, it } from "vitest";
import { claim } from "../testing/bench.ts";
import { type GuestScene, HOST, syncedGuests } from "../testing/guest-scene.ts";
import { body, stored } from "../testing/records.ts";
import { recordWork } from "../testing/work-log.ts";
import { BODY_OVERHEAD_BYTES, type Body } from "./body.ts";
import { PinnedBodies } from "./pinned-bodies.ts";

const IDLE_SECONDS = 200;

/** Builds a body with one set that has `peer`, and one that is always the same. */
function policy(peer: string) {
  const changing = body("10.0.0.1", "10.0.0.2", "10.0.0.3", peer);
  const fixed = body("10.9.0.0/16").inboundRules.map((rule) => ({ ...rule, ruleId: "lab/tcp" }));
  return canonical({ ...changing, inboundRules: [...changing.inboundRules, ...fixed] });
}

const BEFORE = policy("10.0.1.1");
const AFTER = policy("10.0.1.2");

function keptBodyBytes({ bench }: GuestScene): number | undefined {
  return bench.all("gauge").findLast(({ labels }) => labels?.of === "bodies")?.value;
}

describe("after a long idle time", () => {
  it.each(["in its session", "after it reconnects"])(
    "a host gets only a set's difference %s, without a read of CONTENT",
    (when) => {
      const scene = syncedGuests(BEFORE, ["pod-0"]);
      scene.beat(IDLE_SECONDS);
      if (when === "after it reconnects") {
        scene.hello({ claims: [{ workload: "pod-0", claim: claim(BEFORE, 1) }] });
        scene.settle();
      }
      const old = new Set(stored("rw", BEFORE).map(({ subject }) => subject));
      for (const entry of stored("rw", AFTER)) if (!old.has(entry.subject)) scene.bench.feed(entry);
      scene.advance(AFTER, ["pod-0"], scene.revision, ["pod-0"]);
      expect(scene.push().sets).toMatchObject([
        { added: ["10.0.1.2/32"], removed: ["10.0.1.1/32"] },
      ]);
      expect(scene.bench.all("read-last").filter(({ stream }) => stream === "CONTENT")).toEqual([]);
    },
  );

  it("no head is visited to keep its mode", () => {
    const scene = syncedGuests(BEFORE, ["pod-0"]);
    const work = recordWork();
    scene.beat(IDLE_SECONDS);
    expect(work.modePasses()).toBe(0);
    expect(scene.bench.status("pod-0").mode).toBe(BEFORE.mode);
  });

  it.each<[string, (scene: GuestScene) => void]>([
    ["in its session", () => undefined],
    ["after a reconnect", (scene) => scene.hello({}, HOST)],
  ])("no body is kept of a guest that changed and left %s", (_name, between) => {
    const scene = syncedGuests(BEFORE, ["pod-0"]);
    between(scene);
    scene.render(AFTER, ["pod-0"]);
    scene.settle();
    scene.deregister("pod-0");
    scene.settle();
    scene.beat(IDLE_SECONDS);
    expect(keptBodyBytes(scene)).toBe(0);
  });
});

it("pins no body beyond its limit, until the last guest of another has let it go", () => {
  const held = (rendered: typeof BEFORE): Body => ({
    digest: bodyDigest(rendered),
    policy: rendered,
    manifest: new Uint8Array(),
    parts: content(rendered).objects,
    weight: 0,
    snapshot: undefined,
  });
  const [first, second] = [held(BEFORE), held(AFTER)];
  const pinned = new PinnedBodies(BODY_OVERHEAD_BYTES);
  for (const { digest } of [first, first, second]) pinned.addGuest(digest);
  expect([pinned.offer(first), pinned.offer(second)]).toEqual([true, false]);
  expect(pinned.removeGuest(first.digest)).toBeUndefined();
  expect(pinned.removeGuest(first.digest)).toBe(first);
  expect([pinned.weight, pinned.offer(second)]).toEqual([0, true]);
});
