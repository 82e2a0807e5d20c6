import type { WorkloadSpec } from "@ringwall/policy";

/** Maximum number of remembered departures. Beyond it, the oldest is forgotten. */
export const MAX_DEPARTURES = 20_000;

/** A guest that was deleted, or that moved to another host. */
interface Departure {
  readonly spec: WorkloadSpec;
  /** When it left each host, in Unix seconds. */
  readonly leftS: Map<string, number>;
}

/** The most recent departures of guests. A guest's last page arrives after its record is gone. */
export class FormerGuests {
  /** Oldest first. */
  readonly #departures = new Map<string, Departure>();

  add(spec: WorkloadSpec, host: string, nowS: number): void {
    const leftS = new Map(this.#departures.get(spec.id)?.leftS).set(host, nowS);
    this.#departures.delete(spec.id);
    this.#departures.set(spec.id, { spec, leftS });
    const [oldest = ""] = this.#departures.keys();
    if (this.#departures.size > MAX_DEPARTURES) this.#departures.delete(oldest);
  }

  /** Forgets the departures before a time. A guest that keeps its name may pass through every host. */
  forgetBefore(timeS: number): void {
    for (const [id, { leftS }] of this.#departures) {
      for (const [host, atS] of leftS) if (atS < timeS) leftS.delete(host);
      if (leftS.size === 0) this.#departures.delete(id);
    }
  }

  /** Returns the guest as it was last registered. */
  get(id: string): WorkloadSpec | undefined {
    return this.#departures.get(id)?.spec;
  }

  /** Returns when a guest left a host, in Unix seconds. */
  leftS(id: string, host: string): number | undefined {
    return this.#departures.get(id)?.leftS.get(host);
  }
}
