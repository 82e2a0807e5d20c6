import type { StreamName } from "@ringwall/streams";
import type { Bus } from "../connection/connect.ts";
import { StoreRoom } from "../reserve/store-room.ts";
import { WriteGate } from "../reserve/write-gate.ts";
import { STORE_WARN_RATIO } from "./store-usage.ts";

/** Interval between probes of a stream that has refused a write. */
const PROBE_INTERVAL_MS = 5000;
const PROBE_TIMEOUT_MS = 4000;

/**
 * In-memory streams that are written every few seconds. They need no probe: the next write is one.
 */
const BUSY: ReadonlySet<string> = new Set<StreamName>(["OWNERS", "STATUS"]);

interface Refusal {
  readonly detail: string;
  /** Size of the refused payload. */
  readonly bytes: number;
}

/**
 * Tracks which streams refuse writes, and how much storage is used. A refusal lasts until a write
 * succeeds. Because callers may stop writing after a refusal, a periodic probe of the same size
 * detects when there is room again.
 */
export class StoreMonitor {
  readonly #bus: Bus;
  readonly room: StoreRoom;
  readonly gate: WriteGate;
  readonly #refusals = new Map<string, Refusal>();
  #polling = false;
  #probedMs = Number.NEGATIVE_INFINITY;

  constructor(bus: Bus, monitorUrl: string | undefined) {
    this.#bus = bus;
    this.room = new StoreRoom(bus, monitorUrl);
    this.gate = new WriteGate(bus, this.room);
  }

  /** Number of streams that refuse writes. */
  get refusing(): number {
    return this.#refusals.size;
  }

  /** The used fraction of the nearest storage limit; 0 if no limit is visible. */
  get usedShare(): number {
    return this.room.usedShare;
  }

  /** One message for each stream that refuses writes. */
  get problems(): readonly string[] {
    return [...this.#refusals].map(
      ([stream, { detail }]) => `${this.#bus.names.stream(stream)} rejects writes: ${detail}`,
    );
  }

  /** A warning if the store is full or nearly full. */
  get warnings(): readonly string[] {
    const refusal = this.gate.refusalOf(0);
    if (refusal !== undefined) return [refusal];
    const { usedShare } = this;
    return usedShare < STORE_WARN_RATIO
      ? []
      : [`the store is ${Math.floor(usedShare * 100)} % full`];
  }

  /** Records a refused write. */
  refused(stream: string, detail: string, bytes: number): void {
    this.#refusals.set(stream, { detail, bytes });
  }

  /** Records a successful write, which clears the stream's refusal. */
  stored(stream: string): void {
    this.#refusals.delete(stream);
  }

  /** Runs the probes and measurements that are due. Call it frequently. */
  poll(nowMs: number): void {
    this.room.poll(nowMs);
    this.gate.reserve.poll();
    const isTrialDue = this.#refusals.size > 0 && nowMs - this.#probedMs >= PROBE_INTERVAL_MS;
    if (this.#polling || !this.#bus.connected || !isTrialDue) return;
    this.#polling = true;
    this.#probedMs = nowMs;
    void this.#probeAll()
      // Ignore errors: the next poll tries again.
      .catch(() => undefined)
      .finally(() => {
        this.#polling = false;
      });
  }

  async #probeAll(): Promise<void> {
    for (const [stream, refusal] of this.#refusals) {
      const hasRoom = BUSY.has(stream) || (await this.#hasRoom(stream, refusal.bytes));
      // Keep a newer refusal that arrived during the probe.
      if (hasRoom && this.#refusals.get(stream) === refusal) this.#refusals.delete(stream);
    }
  }

  async #hasRoom(stream: string, bytes: number): Promise<boolean> {
    if (this.gate.refusalOf(bytes) !== undefined) return false;
    const { nc, jsm, names } = this.#bus;
    const { config, state } = await jsm.streams.info(names.stream(stream));
    const isFull =
      (config.max_bytes > 0 && state.bytes + bytes > config.max_bytes) ||
      (config.max_msgs > 0 && state.messages >= config.max_msgs);
    if (isFull) return false;
    // The name "trial" is not a digest, so the probe cannot overwrite real content.
    const subject = names.content("trial", 0);
    const answer = await nc.request(subject, new Uint8Array(bytes), { timeout: PROBE_TIMEOUT_MS });
    if (answer.json<{ readonly seq?: number; readonly error?: object }>().error !== undefined) {
      return false;
    }
    // CONTENT keeps one message per subject, so an empty one frees the probe's space.
    await nc.request(subject, new Uint8Array(), { timeout: PROBE_TIMEOUT_MS });
    return true;
  }
}
