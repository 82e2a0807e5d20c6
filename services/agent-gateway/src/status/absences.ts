import { Absence, AgentState, EnforcementMode, type WorkloadStatus } from "@ringwall/wire";
import type { BodyCache } from "../content/body-cache.ts";
import type { Logs } from "../logs/logs.ts";
import type { DeliveryStates } from "./delivery-states.ts";

/** Bounds the reads of CONTENT that one answer causes. Later answers continue from there. */
const MAX_LOADS = 256;

/**
 * Tells, for one answer, what it means that hosts are offline. A mode is part of a policy's body,
 * which no session has loaded for such a host, so this starts to load it.
 */
export class Absences {
  readonly #logs: Logs;
  readonly #states: DeliveryStates;
  readonly #bodies: BodyCache;
  #loads = 0;

  constructor(logs: Logs, states: DeliveryStates, bodies: BodyCache) {
    this.#logs = logs;
    this.#states = states;
    this.#bodies = bodies;
  }

  /** True if some host was taken for enforced, because a body is still on its way. */
  get isLoading(): boolean {
    return this.#loads > 0;
  }

  of({ workload, state }: WorkloadStatus): Absence {
    const isHost = this.#states.hostOf(workload) === "";
    if (state !== AgentState.OFFLINE || !isHost) return Absence.UNSPECIFIED;
    if (!this.#states.missesAgent(workload, state)) return Absence.EXPECTED;
    const digests = [workload, ...this.#logs.registry.guests.of(workload)].flatMap(
      (id) => this.#logs.versions.heads.get(id)?.digest || [],
    );
    const isEnforced = (digest: string) => this.#bodies.modeOf(digest) === EnforcementMode.ENFORCED;
    if (digests.some(isEnforced)) return Absence.MAY_BE_ENFORCED;
    const weaker = digests.filter((digest) => this.#isWeaker(digest));
    return weaker.length === digests.length ? Absence.NOT_ENFORCED : Absence.MAY_BE_ENFORCED;
  }

  #isWeaker(digest: string): boolean {
    const bodies = this.#bodies;
    if (bodies.modeOf(digest) === EnforcementMode.UNSPECIFIED && this.#loads < MAX_LOADS) {
      bodies.get(digest);
      if (bodies.isLoading(digest)) this.#loads += 1;
    }
    const mode = bodies.modeOf(digest);
    return mode === EnforcementMode.VISIBILITY || mode === EnforcementMode.SIMULATION;
  }
}
