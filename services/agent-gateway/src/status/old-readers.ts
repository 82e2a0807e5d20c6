import { HEADER, STATUS_FORMAT } from "@ringwall/streams";
import type { GatewayContext } from "../context.ts";

/** The services that read STATUS and hold leases in OWNERS. Gateways send beacons instead. */
const LEASING_READERS = ["version-keeper", "flow-keeper"];

/** How long an instance counts as running after its last lease renewal or beacon. */
const PRESENT_MS = 60_000;

/** Detects instances of older releases, which take a guest for offline unless its row is recent. */
export class OldReaders {
  readonly #context: GatewayContext;
  #seenMs = Number.NEGATIVE_INFINITY;

  constructor(context: GatewayContext) {
    this.#context = context;
  }

  start(): void {
    const { tasks, names } = this.#context;
    const filters = LEASING_READERS.map((service) => names.owner(`instance.${service}.*`));
    tasks.keepFollowing(
      { stream: "OWNERS", filters, from: "last-per-subject" },
      {
        record: ({ payload, headers }) => {
          if (payload.length > 0) this.noteReader(Number(headers[HEADER.statusFormat] ?? 0));
        },
      },
    );
  }

  /** Records a sign of life from an instance that reads this format. */
  noteReader(statusFormat: number): void {
    if (statusFormat < STATUS_FORMAT) this.#seenMs = this.#context.moment().monotonicMs;
  }

  get arePresent(): boolean {
    return this.#context.moment().monotonicMs - this.#seenMs < PRESENT_MS;
  }
}
