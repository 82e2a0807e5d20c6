import { bodyDigestBytes } from "@ringwall/rendered";
import { toHex, type WorkloadStatus } from "@ringwall/wire";
import type { BodyCache } from "../content/body-cache.ts";
import { objectsOf } from "../content/body-objects.ts";
import type { Logs } from "../logs/logs.ts";
import type { DeliveryStates } from "./delivery-states.ts";

const UNKNOWN = new Uint8Array();

/**
 * Answers one query with the digests of the guests' policies as their hosts enforce them, with the members of
 * wide sets. A client can then compare them with those of `policy.get`, whichever release it is from.
 */
export class WholeDigests {
  readonly #logs: Logs;
  readonly #states: DeliveryStates;
  readonly #bodies: BodyCache;
  /** True if a digest was left out, because its body is still on its way. */
  isLoading = false;

  constructor(logs: Logs, states: DeliveryStates, bodies: BodyCache) {
    this.#logs = logs;
    this.#states = states;
    this.#bodies = bodies;
  }

  /** Returns `ackedDigest`. It is empty if the members that the host holds are not known. */
  of({ workload, ackedDigest }: WorkloadStatus): WorkloadStatus["ackedDigest"] {
    if (ackedDigest.length === 0 || !this.#states.mayNameWideSets(workload)) return ackedDigest;
    const { heads, wideList } = this.#logs.versions;
    const digest = toHex(ackedDigest);
    if (digest !== heads.get(workload)?.digest) return UNKNOWN;
    const body = this.#bodies.get(digest);
    this.isLoading ||= this.#bodies.isLoading(digest);
    if (body === undefined) return UNKNOWN;
    const { wideNames } = objectsOf(body);
    if (wideNames === "") return ackedDigest;
    if (!wideList?.select(wideNames) || this.#states.lacksWideSets(workload)) return UNKNOWN;
    return bodyDigestBytes(wideList.join(body.policy));
  }
}
