import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { AlertStateSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { AlertEvaluator } from "./alert-evaluator.ts";
import { enqueue, MAX_QUEUED, MAX_SINKS, setSinks, trimQueue } from "./alert-queue.ts";

const DELAY_MS = 30_000;
const OPS = { name: "ops", url: "https://example.org/" };

interface Facts {
  readonly offline?: readonly string[];
  readonly drift?: Readonly<Record<string, bigint>>;
  readonly rollback?: string;
  /** The ids of commits, each of which ends the rule of that name. */
  readonly ends?: readonly string[];
}

/** An evaluator and its state, on a virtual clock. */
class Sender {
  state = create(AlertStateSchema);
  #evaluator = new AlertEvaluator("prod", DELAY_MS);
  #nowMs = 1_000_000;

  constructor() {
    setSinks(this.state, [OPS]);
  }

  /** Observes the same facts for some seconds, and returns the notifications that this queues. */
  run(seconds: number, { offline = [], drift = {}, rollback, ends = [] }: Facts = {}) {
    const observation = {
      conditions: new Map([
        ["host-offline", new Map(offline.map((id) => [id, "silent"]))],
      ] as const),
      driftCounts: new Map(Object.entries(drift)),
      rollback: rollback === undefined ? undefined : { commit: rollback, detail: "<!all> @here" },
      endingCommits: ends.map((id) => ({ id, endings: [{ id, text: `${id} ended` }] })),
    };
    for (let passed = 0; passed < seconds; passed += 2) {
      this.#nowMs += 2000;
      const clock = { wallMs: this.#nowMs, monotonicMs: this.#nowMs };
      this.#evaluator.evaluate(this.state, observation, clock);
    }
    return this.state.queue.splice(0).map(({ body, sinks }) => ({ ...JSON.parse(body), sinks }));
  }

  stall(seconds: number): void {
    this.#nowMs += seconds * 1000;
  }

  restart(): void {
    this.state = fromBinary(AlertStateSchema, toBinary(AlertStateSchema, this.state));
    this.#evaluator = new AlertEvaluator("prod", DELAY_MS);
  }
}

describe("the alert evaluator", () => {
  it("ignores conditions that are shorter than the delay, however many there are", () => {
    const sender = new Sender();
    for (let pod = 0; pod < 50; pod += 1) {
      expect(sender.run(20, { offline: [`pod-${pod % 2}`] })).toEqual([]);
    }
  });

  it("neither fires nor resolves an alert because the sender was stalled", () => {
    const sender = new Sender();
    const facts = { offline: ["a"] };
    sender.run(2, facts);
    sender.stall(120);
    expect(sender.run(20, facts)).toEqual([]);
    expect(sender.run(60, facts)).toMatchObject([{ status: "firing" }]);
    sender.stall(120);
    expect(sender.run(10)).toEqual([]);
  });

  it("sends one message for an outage of 2,000 hosts, and one when it ends", () => {
    const sender = new Sender();
    const offline = Array.from({ length: 2000 }, (_, index) => `host-${index}`);
    expect(sender.run(6, { offline: offline.slice(0, 10) })).toEqual([]);
    const [firing, ...more] = sender.run(60, { offline });
    expect(more).toEqual([]);
    expect(firing).toMatchObject({ event: "host-offline", status: "firing", count: 2000 });
    expect(firing.text).toMatch(/^\[Ringwall prod\] Offline: host-0, .* and 1995 more$/);
    expect(firing.subjects).toHaveLength(20);
    expect(sender.run(600)).toMatchObject([{ status: "resolved", alertId: firing.alertId }]);
  });

  it("does not resolve for a short recovery, and reports new hosts after five minutes", () => {
    const sender = new Sender();
    const [{ alertId }] = sender.run(50, { offline: ["a"] });
    expect(sender.run(40)).toEqual([]);
    expect(sender.run(200, { offline: ["a", "b"] })).toEqual([]);
    const updates = sender.run(900, { offline: ["a", "b"] });
    expect(updates).toMatchObject([{ id: `${alertId}-2`, status: "firing", count: 2 }]);
  });

  it("neither repeats nor resolves an alert after a restart", () => {
    const sender = new Sender();
    const [{ alertId }] = sender.run(600, { offline: ["a"] });
    sender.restart();
    expect(sender.run(600, { offline: ["a"] })).toEqual([]);
    sender.restart();
    expect(sender.run(70)).toMatchObject([{ id: `${alertId}-2`, status: "resolved" }]);
  });

  it("sends a firing alert to a new sink, if that subscribes to it", () => {
    const sender = new Sender();
    const [{ id }] = sender.run(50, { offline: ["a"] });
    const others = [
      { ...OPS, name: "hosts", events: ["host-offline"] },
      { ...OPS, name: "held", events: ["held"] },
    ];
    setSinks(sender.state, [OPS, ...others]);
    expect(sender.run(10, { offline: ["a"] })).toMatchObject([{ id, sinks: ["hosts"] }]);
    expect(sender.run(70)).toMatchObject([{ status: "resolved", sinks: ["ops", "hosts"] }]);
  });

  it("reports each drift repair once, across reconnects and restarts", () => {
    const sender = new Sender();
    expect(sender.run(20, { drift: { a: 3n } })).toEqual([]);
    const repaired = [{ subjects: [{ id: "a", detail: "differences repaired: 1" }] }];
    expect(sender.run(20, { drift: { a: 4n } })).toMatchObject(repaired);
    expect(sender.run(10, { drift: { a: 0n } })).toEqual([]);
    sender.restart();
    expect(sender.run(600, { drift: { a: 4n } })).toEqual([]);
    expect(sender.run(20, { drift: { a: 1n } })).toMatchObject(repaired);
    expect(sender.run(600, { drift: { a: 0n } })).toEqual([]);
    expect(sender.run(20, { drift: { a: 1n } })).toMatchObject(repaired);
  });

  it("reports a rollback that happened during a restart, without chat mentions", () => {
    const sender = new Sender();
    expect(sender.run(2, { rollback: "before the sink" })).toEqual([]);
    sender.restart();
    const sent = sender.run(20, { rollback: "new" });
    expect(sent).toMatchObject([{ event: "commit-rolled-back" }]);
    expect(sent[0].text).not.toMatch(/[<@]/);
  });

  it("reports each rule's end once, also after a restart, and no old ones after a restore", () => {
    const sender = new Sender();
    expect(sender.run(2, { ends: ["old"] })).toEqual([]);
    sender.restart();
    expect(sender.run(20, { ends: ["old", "a", "b"] })).toMatchObject([
      { event: "rule-expired", text: "[Ringwall prod] Expired: a ended; b ended" },
    ]);
    expect(sender.run(20, { ends: ["old", "c"] })).toMatchObject([{ subjects: [{ id: "c" }] }]);
  });

  it("pages nobody for a rule's end, unless the sink lists that event", () => {
    const sender = new Sender();
    const pager = { url: "secret:key", format: "pagerduty" } as const;
    const asks = { ...pager, name: "asks", events: ["rule-expired"] };
    setSinks(sender.state, [OPS, { ...pager, name: "pager" }, asks]);
    sender.run(2);
    expect(sender.run(2, { ends: ["a"] })).toMatchObject([{ sinks: ["ops", "asks"] }]);
  });
});

describe("the alert queue", () => {
  it("keeps an alert, however many rules end while its sink is down", () => {
    const { state } = new Sender();
    enqueue(state, '{"event":"held"}', ["ops"], 0);
    for (let at = 0; at < 2 * MAX_QUEUED; at++)
      enqueue(state, '{"event":"rule-expired"}', ["ops"], 0);
    expect(state.queue).toHaveLength(MAX_QUEUED);
    expect(state.queue[0]?.body).toContain("held");
  });

  it("uses a limited number of sinks, and reports if there are more", () => {
    const { state } = new Sender();
    const sinks = Array.from({ length: 2000 }, (_, index) => ({ ...OPS, name: `sink-${index}` }));
    expect(setSinks(state, sinks)).toBe("only 100 of the 2000 sinks are used");
    expect(state.sinks).toHaveLength(MAX_SINKS);
    expect(setSinks(state, sinks.slice(0, MAX_SINKS))).toBe("");
  });

  it("drops the oldest notifications above its size or age, and counts them", () => {
    const { state } = new Sender();
    for (let index = 0; index < MAX_QUEUED + 5; index += 1) enqueue(state, `${index}`, ["ops"], 0);
    expect([state.queue[0]?.body, state.sinks[0]?.dropped]).toEqual(["5", 5]);
    trimQueue(state, 25 * 3600 * 1000);
    expect([state.queue.length, state.sinks[0]?.dropped]).toEqual([0, MAX_QUEUED + 5]);
  });
});
