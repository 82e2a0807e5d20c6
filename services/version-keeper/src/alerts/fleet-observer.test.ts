import { create, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { Context, type Effect, Outbox } from "@ringwall/actor";
import { names, StatusView } from "@ringwall/streams";
import { SeededRandom } from "@ringwall/testkit";
import { AgentState, StatusPageSchema } from "@ringwall/wire";
import { afterEach, expect, it, vi } from "vitest";
import { FleetObserver } from "./fleet-observer.ts";

const { SYNCED, DEGRADED, HELD, OFFLINE } = AgentState;

/** Plays one gateway with the host `node` to an observer. */
class Scene {
  nowMs = 1_000_000;
  readonly #observer: FleetObserver;
  readonly #tasks: Context;
  readonly #reader: string;
  #sequence = 0;

  constructor() {
    const outbox = new Outbox();
    const moment = () => ({ wallMs: this.nowMs, monotonicMs: this.nowMs, random: () => 0 });
    this.#tasks = new Context(outbox, moment);
    this.#observer = new FleetObserver(this.#tasks, names(), moment);
    const readers = (effect: Effect): string[] => {
      if (effect.kind === "fork") return effect.effects.flatMap(readers);
      return effect.kind === "follow" && effect.stream === "STATUS" ? [effect.reader] : [];
    };
    this.#reader = outbox.takeEffects().flatMap(readers)[0] ?? "";
  }

  /** Lets ten seconds pass, and refreshes the host's row. */
  refresh(): void {
    this.nowMs += 10_000;
    this.#write(names().status("gw", 0), {
      workloads: [{ workload: "node", session: 1n, state: SYNCED }],
    });
  }

  /** Appends a guest's row to the log, or its removal. */
  setGuest(workload: string, state: AgentState | undefined): void {
    const page =
      state === undefined
        ? { removed: [workload] }
        : { workloads: [{ workload, state, host: "node", session: 2n, hostSession: 1n }] };
    this.#write(names().guestStatus("gw", this.#sequence + 1), page);
  }

  observe(): string[] {
    let ids: string[] = [];
    const observer = this.#observer;
    this.#tasks.start(
      (function* () {
        ids = (yield* observer.connectedAgents()).map(({ workload }) => workload);
      })(),
    );
    for (
      let effects = this.#tasks.out.takeEffects();
      effects.length > 0;
      effects = this.#tasks.out.takeEffects()
    ) {
      for (const effect of effects.flatMap((each) =>
        each.kind === "fork" ? each.effects : each,
      )) {
        if (effect.kind === "again") this.#tasks.handleMessage(effect);
      }
    }
    return ids.sort();
  }

  #write(subject: string, page: MessageInitShape<typeof StatusPageSchema>): void {
    this.#sequence += 1;
    const payload = toBinary(StatusPageSchema, create(StatusPageSchema, page));
    const record = {
      subject,
      payload,
      headers: {},
      sequence: this.#sequence,
      timeUnixMs: this.nowMs,
    };
    this.#tasks.handleMessage({ kind: "record", reader: this.#reader, record });
  }
}

afterEach(() => vi.restoreAllMocks());

it.each([50, 500])(
  "visits none of %i synced guests, and reports a degraded one while its host is refreshed",
  (guests) => {
    const scene = new Scene();
    for (let at = 0; at < guests; at += 1) scene.setGuest(`pod-${at}`, SYNCED);
    scene.setGuest("sick", DEGRADED);
    scene.observe();
    const get = vi.spyOn(StatusView.prototype, "get");
    for (let round = 0; round < 12; round += 1) {
      scene.refresh();
      expect(scene.observe()).toEqual(["node", "sick"]);
    }
    expect(new Set(get.mock.calls.flat())).toEqual(new Set(["node", "sick"]));
    scene.nowMs += 61_000;
    expect(scene.observe()).toEqual([]);
  },
);

it.each([1, 2, 3])("finds the same guests as a full scan under churn (seed %i)", (seed) => {
  const [random, scene] = [new SeededRandom(seed), new Scene()];
  const states = new Map<string, AgentState | undefined>();
  for (let step = 0; step < 200; step += 1) {
    const id = `pod-${random.below(8)}`;
    states.set(id, random.pick([undefined, SYNCED, DEGRADED, HELD, OFFLINE]));
    scene.setGuest(id, states.get(id));
    if (random.happens(0.7)) continue;
    scene.refresh();
    const troubled = [...states].filter(([, state]) => state === DEGRADED || state === HELD);
    expect(scene.observe()).toEqual(["node", ...troubled.map(([guest]) => guest).sort()]);
  }
});
