import { describe, expect, it } from "vitest";
import { type GuestScene, syncedGuests } from "../testing/guest-scene.ts";
import { stored } from "../testing/records.ts";
import { A, B, C } from "../testing/scenes.ts";

/** These ids lie in different partitions. */
const [FIRST, SECOND, THIRD, ELSEWHERE] = ["pod-0", "pod-1", "pod-2", "pod-3"];

/** Returns a host with three synced guests, and a registry change that is not rendered yet. */
function beforeChange(): GuestScene {
  const scene = syncedGuests(A, [FIRST, SECOND, THIRD]);
  scene.register("newcomer");
  return scene;
}

function pushed(scene: GuestScene): string[][] {
  return scene.pushes().map(({ heads }) => heads.map(({ workload }) => workload).sort());
}

describe("a change that arrives in several partitions", () => {
  it("is pushed once, as soon as its last partition arrives", () => {
    const scene = beforeChange();
    scene.render(B, [FIRST], scene.revision, [FIRST, SECOND]);
    expect(pushed(scene)).toEqual([]);
    scene.render(C, [SECOND], scene.revision, [FIRST, SECOND]);
    expect(pushed(scene)).toEqual([[FIRST, SECOND]]);
  });

  it("is pushed when the last partition turns out to change no guest of the host", () => {
    const scene = beforeChange();
    scene.render(B, [FIRST], scene.revision, [FIRST, SECOND]);
    scene.renderWithout(SECOND);
    expect(pushed(scene)).toEqual([[FIRST]]);
  });

  it("does not wait for unchanged guests, or for partitions without a guest of the host", () => {
    const scene = beforeChange();
    scene.render(B, [FIRST], scene.revision, [FIRST, ELSEWHERE]);
    expect(pushed(scene)).toEqual([[FIRST]]);
  });

  it("is pushed in pieces if its records list no partitions", () => {
    const scene = beforeChange();
    scene.render(B, [FIRST, SECOND], scene.revision, []);
    scene.ack();
    expect(pushed(scene)).toEqual([[FIRST], [SECOND]]);
  });

  it("waits 200 ms for a dead partition, which does not delay later changes", () => {
    const scene = beforeChange();
    scene.render(B, [FIRST], scene.revision, [FIRST, SECOND]);
    scene.bench.wait(199);
    expect(pushed(scene)).toEqual([]);
    scene.bench.wait(1);
    scene.ack();
    scene.register("another");
    scene.render(B, [THIRD]);
    expect(pushed(scene)).toEqual([[FIRST], [THIRD]]);
  });

  it("waits no longer while further changes keep listing the dead partition", () => {
    const scene = beforeChange();
    for (const policy of [B, C]) {
      scene.register("newcomer");
      scene.render(policy, [FIRST], scene.revision, [FIRST, SECOND]);
      scene.bench.wait(100);
    }
    expect(scene.pushes()).toMatchObject([{ heads: [{ workload: FIRST, version: 3n }] }]);
  });

  it("waits for one second at most while its partitions arrive slowly", () => {
    const guests = Array.from({ length: 10 }, (_, at) => `pod-${at}`);
    const scene = syncedGuests(A, guests);
    scene.register("newcomer");
    for (const guest of guests.slice(0, 7)) {
      scene.render(B, [guest], scene.revision, guests);
      expect(pushed(scene)).toEqual([]);
      scene.bench.wait(150);
    }
    expect(pushed(scene)).toEqual([guests.slice(0, 7)]);
  });

  it("waits for a body that is still being read", () => {
    const scene = beforeChange();
    scene.advance(C, [SECOND], scene.revision, [FIRST, SECOND]);
    scene.render(B, [FIRST], scene.revision, [FIRST, SECOND]);
    expect(pushed(scene)).toEqual([]);
    for (const entry of stored("rw", C)) scene.bench.feed(entry);
    expect(pushed(scene)).toEqual([[FIRST, SECOND]]);
  });
});
