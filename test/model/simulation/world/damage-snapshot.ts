import type { StoredRecord } from "@ringwall/actor";
import type { SimBus } from "@ringwall/testkit";
import type { Action } from "../schedule/move.ts";

/** Changes the stored part of REGISTRY's snapshot in place. The simulated fleet needs only one. */
export class SnapshotDamage {
  readonly #bus: SimBus;
  #copy: Uint8Array | undefined;

  constructor(bus: SimBus) {
    this.#bus = bus;
  }

  perform(how: Extract<Action, { kind: "snapshot" }>["how"]): void {
    const stream = this.#bus.stream("REGISTRY");
    const part: StoredRecord | undefined = stream.last(this.#bus.names.snapshot(0));
    if (part === undefined) return;
    const { payload } = part;
    const at = Math.floor(this.#bus.random() * payload.length);
    if (how === "copy") this.#copy = payload;
    else if (how === "drop") stream.expire(part.sequence);
    else {
      const garbled = Uint8Array.from(payload).with(at, ~(payload[at] ?? 0));
      const payloads = { truncate: payload.subarray(0, at), garble: garbled, plant: this.#copy };
      const changed = { ...part, payload: payloads[how] ?? payload };
      const copy = stream.copy();
      stream.restore({
        ...copy,
        records: copy.records.map((each) => (each === part ? changed : each)),
      });
    }
  }
}
