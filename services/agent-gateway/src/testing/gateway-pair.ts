import type { Effect, StoredRecord } from "@ringwall/actor";
import { StatusView } from "@ringwall/streams";
import { GuestScene } from "./guest-scene.ts";

const TICK_MS = 250;

/** Two gateways that share STATUS and their announcements, and whose hosts send heartbeats. */
export class GatewayPair {
  readonly scenes = [new GuestScene("gw1"), new GuestScene("gw2")] as const;
  /** The pages in STATUS by subject, in stream order. */
  readonly stored = new Map<string, StoredRecord>();
  /** Every record that was written to STATUS. */
  written: StoredRecord[] = [];
  /** The gateway of each running host. */
  readonly hosts = new Map<string, GuestScene>();
  /** Decides the fate of a write. An "unanswered" one is stored, but fails for the writer. */
  outcome: (subject: string) => "stored" | "lost" | "unanswered" = () => "stored";
  readonly #performed = new WeakSet<Effect>();
  #sequence = 0;

  /** Makes the same change to the logs of both gateways. */
  both(change: (scene: GuestScene) => void): void {
    for (const scene of this.scenes) change(scene);
  }

  connect(host: string, scene: GuestScene): void {
    this.both(({ bench }) => bench.wait(1));
    scene.hello({}, host);
    this.hosts.set(host, scene);
    this.#perform(scene);
  }

  /** Has the running hosts acknowledge all pushes. */
  settle(): void {
    for (const [host, scene] of this.hosts) scene.settle(host);
  }

  run(seconds: number): void {
    for (let passedMs = 0; passedMs < seconds * 1000; passedMs += TICK_MS) {
      if (passedMs % 10_000 === 0) {
        for (const [host, scene] of this.hosts) scene.up({ case: "heartbeat", value: {} }, host);
      }
      this.both(({ bench }) => bench.wait(TICK_MS));
      this.both((scene) => this.#perform(scene));
    }
  }

  /** Reads STATUS as a service does that starts now. */
  readStatus(): StatusView {
    const view = new StatusView();
    const { wallMs, monotonicMs } = this.scenes[0].bench;
    for (const record of this.stored.values())
      view.add(record, { wallMs, monotonicMs, random: () => 0 });
    while (view.queued > 0) view.applyNext();
    return view;
  }

  #perform({ bench }: GuestScene): void {
    const start = bench.effects.findLastIndex((effect) => this.#performed.has(effect)) + 1;
    for (const effect of bench.effects.slice(start)) {
      this.#performed.add(effect);
      if (effect.kind === "publish" && effect.subject === bench.names.gatewaySession) {
        this.both((scene) => scene.bench.deliver(effect.subject, effect.payload));
      } else if (effect.kind === "read-last" && effect.stream === "STATUS") {
        bench.step({ kind: "read", tag: effect.tag, record: this.stored.get(effect.subject) });
      } else if (effect.kind === "append") {
        const { tag, subject, payload } = effect;
        const outcome = this.outcome(subject);
        if (outcome !== "lost") this.store(subject, payload);
        if (outcome === "stored") bench.step({ kind: "appended", tag, sequence: this.#sequence });
        else
          bench.step({
            kind: "failed",
            tag,
            effect: "append",
            code: "unavailable",
            detail: "timeout",
          });
      }
    }
  }

  /** Writes a record to STATUS. An empty payload deletes the page. */
  store(subject: string, payload: Uint8Array): void {
    this.#sequence += 1;
    const timeUnixMs = this.scenes[0].bench.wallMs;
    const record = { subject, payload, headers: {}, sequence: this.#sequence, timeUnixMs };
    this.stored.delete(subject);
    if (payload.length > 0) this.stored.set(subject, record);
    this.written.push(record);
    this.both(({ bench }) => bench.record("STATUS", record));
  }
}
