import type { Outbox } from "@ringwall/actor";
import type { Registry, RegistryChange } from "./registry.ts";
import { ROW_REASONS } from "./registry-indexes.ts";

const NOW = "ringwall_refused_rows";
const SEEN = "ringwall_refused_rows_total";

/**
 * What the fold shows in metrics. Stored rows that are not used are counted by reason, how many
 * there are now and how many were seen; each reason has its series from the start.
 */
export class RegistryMetrics {
  readonly #registry: Registry;
  readonly #out: Outbox;

  constructor(registry: Registry, out: Outbox) {
    this.#registry = registry;
    this.#out = out;
  }

  /** Makes the series. */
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
      this.#out.log("warn", "a stored row is not used", fields);
    }
    if ((before?.refused.length ?? 0) + (after?.refused.length ?? 0) > 0) this.publish();
  }

  /** Sets the number of rows by reason. */
  publish(): void {
    for (const reason of ROW_REASONS) {
      this.#out.gauge(NOW, this.#registry.indexes.refusedRows(reason), { reason });
    }
  }

  /** Sets the gauges that are measured from time to time. */
  measure(watches: number): void {
    this.#out.gauge("ringwall_registry_workloads", this.#registry.size);
    this.#out.gauge("ringwall_registry_revision", this.#registry.revision);
    this.#out.gauge("ringwall_registry_unreadable", this.#registry.unreadable);
    this.#out.gauge("ringwall_registry_foreign_keys", this.#registry.foreign);
    this.#out.gauge("ringwall_registrar_watches", watches);
    this.#out.gauge("ringwall_contested_addresses", this.#registry.indexes.addresses.shared.size);
  }
}
