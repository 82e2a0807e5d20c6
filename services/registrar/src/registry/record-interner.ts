import { Interner } from "@ringwall/policy";
import type { EndpointRow, WorkloadRecord } from "@ringwall/wire";

/**
 * Interns the label sets, rows and strings that many records have in common. This is safe because
 * records are treated as immutable afterwards.
 */
export class RecordInterner {
  readonly #strings: Interner<string>;
  readonly #labels: Interner<Record<string, string>>;
  /** Rows with different addresses still share these, which take up to 12 KB each in V8. */
  readonly #portClasses: Interner<EndpointRow["portClasses"]>;
  readonly #rows: Interner<EndpointRow>;
  /** Rows that are already interned, such as those from reports. */
  readonly #known = new WeakSet<EndpointRow>();

  constructor(limit?: number) {
    this.#strings = new Interner(limit);
    this.#labels = new Interner(limit);
    this.#portClasses = new Interner(limit);
    this.#rows = new Interner(limit);
  }

  /** Replaces the record's parts with interned ones, in place, and returns it. */
  intern(record: WorkloadRecord): WorkloadRecord {
    record.labels = this.#internLabels(record.labels);
    record.rows = record.rows.map((row) => (this.#known.has(row) ? row : this.#internRow(row)));
    record.outbounds = record.outbounds.map((outbound) => this.#internString(outbound));
    record.namespace = this.#internString(record.namespace);
    return record;
  }

  #internLabels(labels: Record<string, string>): Record<string, string> {
    return this.#labels.get(JSON.stringify(labels), () =>
      Object.fromEntries(
        Object.entries(labels).map(([key, value]) => [
          this.#internString(key),
          this.#internString(value),
        ]),
      ),
    );
  }

  #internRow(row: EndpointRow): EndpointRow {
    const shared = this.#rows.get(JSON.stringify(row), () => {
      row.service = this.#internString(row.service);
      const { portClasses } = row;
      row.portClasses = this.#portClasses.get(JSON.stringify(portClasses), () => portClasses);
      return row;
    });
    this.#known.add(shared);
    return shared;
  }

  #internString(text: string): string {
    return this.#strings.get(text, () => text);
  }
}
