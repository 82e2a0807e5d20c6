import type { Outbox } from "@ringwall/actor";
import type { Registry, RegistryChange } from "./registry.ts";
import { ROW_REASONS } from "./registry-indexes.ts";

const NOW = "ringwall_refused_rows";
const SEEN = "ringwall_refused_rows_total";

/**
 * Publishes the registry's metrics. Refused rows are reported by reason, as a gauge of the current
 * number and a counter of all seen. Each reason's series exists from startup.
 */
export class RegistryMetrics {
  readonly #registry: Registry;
  readonly #out: Outbox;

  constructor(registry: Registry, out: Outbox) {
    this.#registry = registry;
    this.#out = out;
  }

  /** Initializes each reason's series to 0. */
  begin(): void {
    for (const reason of ROW_REASONS) {
      this.#out.gauge(NOW, 0, { reason });
      this.#out.count(SEEN, { reason }, 0);
    }
  }

  /** Counts and logs the refused rows of a change. */
  changed({ id, before, after }: RegistryChange): void {
    for (const { row, reason } of after?.refused ?? []) {
      const fields = { workload: id, service: row?.service ?? "", reason };
      this.#out.count(SEEN, { reason });
      this.#out.log("warn", "ignoring an invalid endpoint row", fields);
    }
    if ((before?.refused.length ?? 0) + (after?.refused.length ?? 0) > 0) this.publish();
  }

  /** Updates the gauge of refused rows for each reason. */
  publish(): void {
    for (const reason of ROW_REASONS) {
      this.#out.gauge(NOW, this.#registry.indexes.refusedRows(reason), { reason });
    }
  }

  /** Updates the gauges that are sampled periodically. */
  measure(watches: number): void {
    this.#out.gauge("ringwall_registry_workloads", this.#registry.size);
    this.#out.gauge("ringwall_registry_revision", this.#registry.revision);
    this.#out.gauge("ringwall_registry_unreadable", this.#registry.unreadable);
    this.#out.gauge("ringwall_registry_foreign_keys", this.#registry.foreign);
    this.#out.gauge("ringwall_registrar_watches", watches);
    this.#out.gauge("ringwall_contested_addresses", this.#registry.indexes.addresses.shared.size);
  }
}
