import {
  attempt,
  EffectFailed,
  type StallTracker,
  type StepClock,
  type Task,
} from "@ringwall/actor";
import { append, HEADER, purgeHeaders } from "@ringwall/streams";

/** An instance gives up its slots if it has not renewed its lease for this long. */
const OWN_SLOT_LEASE_MS = 5000;
/** TTL of an instance's key, which removes the keys of crashed instances. */
const INSTANCE_TTL_MS = 60_000;
const INSTANCE_TTL = `${INSTANCE_TTL_MS / 1000}s`;

/**
 * One instance's liveness lease: its key in OWNERS. Only this instance writes the key, so each
 * renewal is fenced on the previous one. A failed fence means that OWNERS was lost or rolled back,
 * and that everything read from it is invalid.
 */
export class SlotLease {
  readonly #subject: string;
  readonly #instance: string;
  readonly #nextWrite: () => string;
  /** Monotonic time and stream sequence of the last renewal. */
  #renewedMs = Number.NEGATIVE_INFINITY;
  #storedAt: number | undefined;

  /** `subject` is the key's subject. `nextWrite` returns unique write ids. */
  constructor(subject: string, instance: string, nextWrite: () => string) {
    this.#subject = subject;
    this.#instance = instance;
    this.#nextWrite = nextWrite;
  }

  /** True if a renewal has been stored, so the next one is fenced. */
  get isStored(): boolean {
    return this.#storedAt !== undefined;
  }

  /** True while the lease is recent enough for the other instances to consider this one alive. */
  isFresh({ monotonicMs: now }: Pick<StepClock, "monotonicMs">): boolean {
    return now - this.#renewedMs <= OWN_SLOT_LEASE_MS;
  }

  /**
   * True if the instance must give up its slots. Its own stalls do not count while its key exists:
   * OWNERS shows whether another instance has taken over, and loading the slots again would cause
   * the next stall.
   */
  hasLapsed({ monotonicMs: now }: StepClock, stalls: StallTracker): boolean {
    return now - this.#renewedMs > Math.min(stalls.extend(OWN_SLOT_LEASE_MS, now), INSTANCE_TTL_MS);
  }

  /** Makes the next renewal unfenced. */
  clearFence(): void {
    this.#storedAt = undefined;
  }

  /** Renews the lease. Returns "lost" if the previous renewal is not the key's last record. */
  *renew(moment: () => StepClock): Task<"renewed" | "lost" | "failed"> {
    const key = {
      stream: "OWNERS",
      subject: this.#subject,
      payload: new TextEncoder().encode(this.#instance),
      headers: { [HEADER.ttl]: INSTANCE_TTL },
    };
    const fence =
      this.#storedAt === undefined
        ? {}
        : { fence: { sequence: this.#storedAt, write: this.#nextWrite() } };
    const stored = yield* attempt(append({ ...key, ...fence }));
    if (stored instanceof EffectFailed) return stored.code === "fence-lost" ? "lost" : "failed";
    this.#storedAt = stored;
    this.#renewedMs = moment().monotonicMs;
    return "renewed";
  }

  /** Deletes the key, so that the other instances need not wait for the lease to expire. */
  *end(): Task<void> {
    const goodbye = { payload: new Uint8Array(), headers: purgeHeaders(INSTANCE_TTL) };
    yield* attempt(append({ stream: "OWNERS", subject: this.#subject, ...goodbye }));
  }
}
