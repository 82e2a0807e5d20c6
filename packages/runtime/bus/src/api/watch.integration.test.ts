import { create, type MessageInitShape } from "@bufbuild/protobuf";
import type { Message, StepClock } from "@ringwall/actor";
import { names } from "@ringwall/streams";
import { eventually, type NatsServer, startNats } from "@ringwall/test-server";
import { VersionChangesSchema, type WatchFrame, type WatchResponseSchema } from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  type Bus,
  BusError,
  connectBus,
  Operations,
  type RunningService,
  type ServiceReducer,
  serviceContext,
  serviceOptions,
  startService,
  WATCH_LIMIT,
  WATCH_SILENCE_MS,
  WatchServer,
  watch,
} from "../index.ts";

interface Cursor {
  at: number;
}

/** A service whose watch stream counts from the client's cursor up to `last()`. */
function counting(instance: string, last: () => number): ServiceReducer & { open(): number } {
  let now: StepClock = { wallMs: 0, monotonicMs: 0, random: () => 0 };
  const env = { names: names(), instance, environment: "test" };
  const context = serviceContext(env, {}, () => now);
  const server = new WatchServer<Cursor>({
    context,
    noun: "version",
    next(cursor) {
      if (cursor.at >= last()) return undefined;
      cursor.at += 1;
      const workload = `w-${cursor.at}`;
      const value = create(VersionChangesSchema, { events: [{ workload }] });
      return { body: { case: "versions", value }, revision: BigInt(cursor.at) };
    },
  });
  const operations = new Operations({ names: env.names, context: context.tasks, queue: "q" });
  operations.addDirect("version.watch", ({ inbox, ids }, reply) =>
    server.open(inbox, { at: Number(ids[0] ?? 0) }, reply),
  );
  return {
    open: () => server.size,
    step(message: Message, moment: StepClock) {
      now = moment;
      if (message.kind === "start") {
        server.start();
        operations.open();
        context.tasks.every(20, () => server.send());
        context.outbox.add({ kind: "ready", ready: true });
      } else {
        context.tasks.handleMessage(message);
      }
      return context.outbox.takeEffects();
    },
  };
}

let nats: NatsServer;
let bus: Bus;
beforeAll(async () => {
  nats = await startNats();
  bus = await connectBus({ ...nats.access, name: "client" });
});
afterAll(async () => {
  await bus.close();
  await nats.stop();
});

async function serve(instance: string, last: () => number): Promise<RunningService> {
  const service = await startService({
    createsStreams: true,
    service: "gateway",
    description: "Counts for a test",
    options: serviceOptions([...nats.flags, "--instance", instance], {
      RINGWALL_LOG_LEVEL: "silent",
    }),
    create: () => counting(instance, last),
  });
  await eventually("readiness", () => service.problems().length === 0);
  return service;
}

function follow(signal: AbortSignal) {
  return watch(bus, "version.watch", {
    request: (inbox, revision) => ({ inbox, ids: [`${revision}`] }),
    signal,
  });
}

describe("watch", () => {
  it("delivers more frames than its window in order, and fails over to another instance", async () => {
    let last = 100;
    const one = await serve("one", () => last);
    const abort = new AbortController();
    const frames: WatchFrame[] = [];
    const reading = (async () => {
      for await (const frame of follow(abort.signal)) {
        frames.push(frame);
      }
    })();
    await eventually("100 frames", () => frames.length === 100);
    const two = await serve("two", () => last);
    await one.stop();
    last = 150;
    await eventually("150 frames", () => frames.length === 150);
    expect(frames.map((frame) => Number(frame.revision))).toEqual(
      Array.from({ length: 150 }, (_, i) => i + 1),
    );
    abort.abort();
    await reading;
    await two.stop();
  });

  it("throws when no service answers the first request", async () => {
    const reading = follow(new AbortController().signal).next();
    await expect(reading).rejects.toBeInstanceOf(BusError);
  });
});

describe("WatchServer", () => {
  const server = () => {
    const now = { wallMs: 0, monotonicMs: 0, random: () => 0 };
    const env = { names: names(), instance: "i", environment: "test" };
    const context = serviceContext(env, {}, () => now);
    const subject = new WatchServer<Cursor>({ context, noun: "n", next: () => undefined });
    const answers: MessageInitShape<typeof WatchResponseSchema>[] = [];
    const open = (inbox = "_INBOX.x") =>
      subject.open(inbox, { at: 0 }, (answer) => answers.push(answer));
    return { subject, context, now, answers, open };
  };

  it("closes a stream that had no credit for ten seconds", () => {
    const { subject, context, now, open } = server();
    subject.start();
    open();
    for (const [atMs, size] of [
      [WATCH_SILENCE_MS, 1],
      [WATCH_SILENCE_MS + 1, 0],
    ] as const) {
      const timer = context.outbox.takeEffects().find((effect) => effect.kind === "timer");
      now.monotonicMs = atMs;
      context.tasks.handleMessage({ kind: "timer", id: timer?.id ?? "" });
      expect(subject.size).toBe(size);
    }
  });

  it.each(["rw.agent.web.down", "_INBOX.*", "_INBOX.>", "_INBOX", "_INBOX. x"])(
    "refuses to publish to %s",
    (inbox) => {
      const { subject, answers, open } = server();
      open(inbox);
      expect(subject.size).toBe(0);
      expect(answers).toMatchObject([{ error: { code: "invalid" } }]);
    },
  );

  it("refuses more streams than its limit", () => {
    const { subject, open } = server();
    for (let i = 0; i <= WATCH_LIMIT; i += 1) open();
    expect(subject.size).toBe(WATCH_LIMIT);
  });
});
