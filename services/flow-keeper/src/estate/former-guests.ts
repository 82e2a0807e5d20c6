import type { WorkloadSpec } from "@ringwall/policy";

/** Maximum number of remembered departures. Beyond it, the oldest is forgotten. */
const LIMIT = 20_000;

/** A guest that was deleted, or that moved to another host. */
interface Departure {
  readonly spec: WorkloadSpec;
  /** When it left each host, in Unix seconds. */
  readonly leftS: ReadonlyMap<string, number>;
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
    if (this.#departures.size > LIMIT) this.#departures.delete(oldest);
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
