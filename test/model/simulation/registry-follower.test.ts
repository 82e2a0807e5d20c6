import { Context, Outbox, type StepClock } from "@ringwall/actor";
import { isRemoval, MARKER_TTL_MS, purgeHeaders, RegistryFollower } from "@ringwall/streams";
import { SimBus } from "@ringwall/testkit";
import { describe, expect, it } from "vitest";

/** Starts a follower that has read `keys`. The test writes while it is disconnected. */
function follow(keys = ["w.a", "w.b", "k.INDEX", "w.last"]) {
  const bus = new SimBus({ seed: 1 });
  const stream = bus.stream("REGISTRY");
  const prefix = bus.names.registryAll.slice(0, -1);
  const put = (key: string, headers = {}) =>
    stream.append(prefix + key, new Uint8Array(), headers, bus.wallMs);
  const remove = (key: string) => put(key, purgeHeaders("24h"));
  const removeAndExpire = (key: string) => {
    remove(key);
    stream.expire(stream.lastSequence);
  };
  const events: string[] = [];
  const out = new Outbox();
  let now: StepClock;
  const tasks = new Context(out, () => now);
  const follower = new RegistryFollower(
    { names: bus.names, tasks },
    {
      apply: (record) => events.push(record.subject.replace(prefix, isRemoval(record) ? "-" : "+")),
      caughtUp: () => events.push("full read"),
      lost: () => events.push("lost"),
    },
  );
  for (const key of keys) put(key);
  const actor = bus.spawn("follower", {
    create: () => ({
      step(message, moment) {
        now = moment;
        if (message.kind === "start") follower.start();
        tasks.handleMessage(message);
        return out.takeEffects();
      },
    }),
  });
  /** Reconnects, and returns what the projection receives until it is current. */
  const resume = () => {
    actor.reconnect();
    const isCurrent = () => follower.isConsistent && follower.revision === stream.lastSequence;
    bus.runUntil("the end of REGISTRY", isCurrent, MARKER_TTL_MS);
    return events.splice(0);
  };
  resume();
  return { bus, actor, follower, events, put, remove, removeAndExpire, resume };
}

describe("RegistryFollower", () => {
  it("does not read again after a short disconnect, even with a gap after a quiet week", {
    tags: "core",
  }, () => {
    const { bus, actor, put, remove, resume } = follow();
    bus.run(7 * MARKER_TTL_MS);
    actor.disconnect();
    put("w.a");
    remove("w.b");
    put("w.a");
    expect(resume()).toEqual(["-w.b", "+w.a"]);
  });

  it("does not read again after a long disconnect without a gap", () => {
    const { bus, actor, put, resume } = follow();
    actor.disconnect();
    put("w.a");
    bus.run(MARKER_TTL_MS);
    expect(resume()).toEqual(["+w.a"]);
  });

  it.each(["disconnected", "suspended"])("passes on only the difference after a day %s", (how) => {
    const { bus, actor, put, remove, removeAndExpire, resume } = follow();
    actor.disconnect();
    removeAndExpire("k.INDEX");
    if (how === "suspended") actor.clockSkewMs = MARKER_TTL_MS;
    else bus.run(MARKER_TTL_MS);
    // With this marker, the number of records does not reveal the expired one.
    remove("w.b");
    put("w.new");
    expect(resume()).toEqual(["-k.INDEX", "-w.b", "+w.new", "full read"]);
  });

  it("notices an expired marker that no record follows", { tags: "core" }, () => {
    const { actor, removeAndExpire, resume } = follow();
    actor.disconnect();
    removeAndExpire("w.a");
    expect(resume()).toEqual(["-w.a", "full read"]);
  });

  it("does not take a key that is replaced during a re-read for removed", { tags: "core" }, () => {
    const keys = Array.from({ length: 200 }, (_, index) => `w.${index}`);
    const { bus, actor, follower, events, put, removeAndExpire, resume } = follow(keys);
    actor.disconnect();
    removeAndExpire("w.0");
    put("w.new");
    actor.clockSkewMs = MARKER_TTL_MS;
    actor.reconnect();
    bus.runUntil("the re-read", () => !follower.isCaughtUp);
    const { steps } = bus;
    bus.runUntil("its first records", () => bus.steps > steps + 10);
    put("w.190");
    expect([events, follower.revision]).toEqual([[], 200]);
    expect(resume()).toEqual(["-w.0", "+w.new", "+w.190", "full read"]);
  });

  it("starts over if the stream was rolled back before its reader notices", {
    tags: "core",
  }, () => {
    const { bus, actor, put, resume } = follow(["w.a"]);
    const copy = bus.stream("REGISTRY").copy();
    actor.disconnect();
    put("w.lost");
    resume();
    bus.run(1000);
    bus.stream("REGISTRY").restore(copy);
    expect(resume()).toEqual(["lost", "+w.a", "full read"]);
  });
});
