import { describe, expect, it } from "vitest";
import type { Effect } from "../effect.ts";
import type { Message } from "../message.ts";
import { Context } from "./context.ts";
import { Outbox } from "./outbox.ts";

const MOMENT = { wallMs: 0, monotonicMs: 0, random: () => 0 };

const flat = (effects: readonly Effect[]): readonly Effect[] =>
  effects.flatMap((effect) => (effect.kind === "fork" ? flat(effect.effects) : [effect]));

function fixture(name = "task") {
  const out = new Outbox();
  const context = new Context(out, () => MOMENT, name);
  const heard: (string | number)[] = [];
  const follower = {
    record: ({ sequence }: { readonly sequence: number }) => heard.push(sequence),
    caughtUp: (sequence: number) => heard.push(`up to ${sequence}`),
    lost: (detail: string) => heard.push(detail),
  };
  /** Returns the reader or listener id of the latest effect. */
  const id = () => {
    const effect = flat(out.takeEffects()).at(-1);
    return effect?.kind === "follow"
      ? effect.reader
      : effect?.kind === "listen"
        ? effect.listener
        : "";
  };
  return { out, context, heard, follower, id };
}

const record = (reader: string, sequence: number): Message => ({
  kind: "record",
  reader,
  record: { subject: "s", sequence, payload: new Uint8Array(), headers: {}, timeUnixMs: 0 },
});

const delivery = (listener: string): Message => ({
  kind: "delivery",
  listener,
  subject: "s",
  payload: new Uint8Array(),
  headers: {},
});

describe("Context", () => {
  it("delivers records only to the follower of their stream", () => {
    const { context, heard, follower, id } = fixture();
    context.follow({ stream: "A", from: "all" }, follower);
    const a = id();
    context.follow({ stream: "B", from: "all" }, { record: () => heard.push("B") });
    const b = id();
    for (const message of [record(a, 1), record(b, 2), record(a, 3)]) {
      expect(context.handleMessage(message)).toBe(true);
    }
    context.handleMessage({ kind: "caught-up", reader: a, sequence: 3 });
    expect(heard).toEqual([1, "B", 3, "up to 3"]);
  });

  it("delivers nothing from a stream after it is lost or unfollowed", () => {
    const { out, context, heard, follower, id } = fixture();
    const end = context.follow({ stream: "A", from: "all" }, follower);
    const first = id();
    context.handleMessage({ kind: "reader-lost", reader: first, detail: "recreated" });
    end();
    expect(out.takeEffects()).toEqual([]);
    const endAgain = context.follow({ stream: "A", from: "all" }, follower);
    const second = id();
    endAgain();
    expect(flat(out.takeEffects())).toEqual([{ kind: "unfollow", reader: second }]);
    expect(context.handleMessage(record(first, 1))).toBe(true);
    expect(context.handleMessage(record(second, 2))).toBe(true);
    expect(heard).toEqual(["recreated"]);
  });

  it("keepFollowing follows a stream again after it is lost", () => {
    const { out, context, heard, follower, id } = fixture();
    context.keepFollowing({ stream: "A", from: "all" }, follower);
    context.handleMessage({ kind: "reader-lost", reader: id(), detail: "recreated" });
    const timer = out.takeEffects().find((effect) => effect.kind === "timer");
    context.handleMessage({ kind: "timer", id: timer?.id ?? "" });
    context.handleMessage(record(id(), 1));
    expect(heard).toEqual(["recreated", 1]);
  });

  it("delivers messages to a listener until it is stopped", () => {
    const { context, heard, id } = fixture();
    const end = context.listen("a", ({ subject }) => heard.push(subject), "group");
    const listener = id();
    context.handleMessage(delivery(listener));
    end();
    expect(context.handleMessage(delivery(listener))).toBe(true);
    expect(heard).toEqual(["s"]);
  });

  it("does not consume another context's messages or `denied` failures", () => {
    const { context, follower, id } = fixture("life1");
    context.follow({ stream: "A", from: "all" }, follower);
    const reader = id();
    expect(context.handleMessage(record("life2:1:A", 1))).toBe(false);
    expect(
      context.handleMessage({
        kind: "failed",
        tag: reader,
        effect: "follow",
        code: "denied",
        detail: "",
      }),
    ).toBe(false);
  });

  it("stops all its readers and listeners on dropAll", () => {
    const { out, context, follower } = fixture();
    context.follow({ stream: "A", from: "all" }, follower);
    context.listen("a", () => undefined);
    out.takeEffects();
    context.dropAll();
    expect(flat(out.takeEffects()).map(({ kind }) => kind)).toEqual(["unfollow", "unlisten"]);
  });
});
