import { toBinary } from "@bufbuild/protobuf";
import { attempt } from "@ringwall/actor";
import { append, HEADER } from "@ringwall/streams";
import { type GetLeasesResponse, GetLeasesResponseSchema } from "@ringwall/wire";
import type { RegistrarContext } from "../context.ts";

const REFRESH_MS = 5000;
/** Removes the report of a registrar that has crashed or lost the lease slot. */
const TTL = "20s";

/** Reports a mass expiry freeze in OWNERS, which every service may read. */
export class FreezePublisher {
  readonly #context: RegistrarContext;
  #wasFrozen = false;
  #writtenMs = 0;

  constructor(context: RegistrarContext) {
    this.#context = context;
  }

  /** Writes the report when a freeze starts or ends, and refreshes it in between. */
  update(isFrozen: boolean, report: (wallMs: number) => GetLeasesResponse): void {
    const { names, tasks, moment } = this.#context;
    const { monotonicMs, wallMs } = moment();
    const isRefreshDue = isFrozen && monotonicMs - this.#writtenMs >= REFRESH_MS;
    if (isFrozen === this.#wasFrozen && !isRefreshDue) return;
    this.#wasFrozen = isFrozen;
    this.#writtenMs = monotonicMs;
    const payload = toBinary(GetLeasesResponseSchema, report(wallMs));
    const key = { stream: "OWNERS", subject: names.leaseFreeze, headers: { [HEADER.ttl]: TTL } };
    // The next refresh or the TTL makes up for a failed write.
    tasks.start(attempt(append({ ...key, payload })));
  }
}
