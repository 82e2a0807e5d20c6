import { HEADER } from "@ringwall/streams";
import type { GatewayContext } from "../context.ts";

/** The services that read STATUS and hold leases in OWNERS. Gateways send beacons instead. */
const LEASING_READERS = ["version-keeper", "flow-keeper"];

/** How long an instance counts as running after its last lease renewal or beacon. */
const PRESENT_MS = 60_000;

/** The first `STATUS_FORMAT` with the guest log, and the first with marks. */
const LOG_FORMAT = 2;
const MARK_FORMAT = 3;

/** Detects instances of older releases, for which a gateway must write more rows. */
export class OldReaders {
  readonly #context: GatewayContext;
  readonly #seen: () => void;
  /** The monotonic times at which an instance without the log, and one without marks, was last seen. */
  #withoutLogMs = Number.NEGATIVE_INFINITY;
  #withoutMarksMs = Number.NEGATIVE_INFINITY;

  /** `seen` is called for each sign of life from an older instance. */
  constructor(context: GatewayContext, seen: () => void) {
    this.#context = context;
    this.#seen = seen;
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
    if (statusFormat >= MARK_FORMAT) return;
    this.#withoutMarksMs = this.#context.moment().monotonicMs;
    if (statusFormat < LOG_FORMAT) this.#withoutLogMs = this.#withoutMarksMs;
    this.#seen();
  }

  /** True while an instance takes a guest for offline unless its row is recent. */
  get needRefresh(): boolean {
    return this.#context.moment().monotonicMs - this.#withoutLogMs < PRESENT_MS;
  }

  /** True while an instance learns of a guest's new version only from a new row. */
  get lackMarks(): boolean {
    return this.#context.moment().monotonicMs - this.#withoutMarksMs < PRESENT_MS;
  }
}
