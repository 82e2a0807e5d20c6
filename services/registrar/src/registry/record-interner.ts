import { Interner } from "@ringwall/policy";
import type { EndpointRow, WorkloadRecord } from "@ringwall/wire";

const EMPTY: never[] = [];
Object.freeze(EMPTY);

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
  readonly #clusterPorts: Interner<WorkloadRecord["clusterPorts"]>;
  /** Rows that are already interned, such as those from reports. */
  readonly #known = new WeakSet<EndpointRow>();

  constructor(limit?: number) {
    this.#strings = new Interner(limit);
    this.#labels = new Interner(limit);
    this.#portClasses = new Interner(limit);
    this.#clusterPorts = new Interner(limit);
    this.#rows = new Interner(limit);
  }

  /**
   * Returns a copy of the record with interned parts. The copy itself saves 1.4 KB, because V8 keeps
   * the fields of a decoded record in a hash table.
   */
  intern(record: WorkloadRecord): WorkloadRecord {
    const { clusterPorts } = record;
    // Spreading such a record is several times slower than naming its fields.
    const copy: WorkloadRecord = {
      $typeName: record.$typeName,
      id: record.id,
      source: record.source,
      presence: record.presence,
      enforced: record.enforced,
      attributes: record.attributes,
      timeUnixMs: record.timeUnixMs,
      draining: record.draining,
      leased: record.leased,
      instance: record.instance,
      nodeRole: record.nodeRole,
      hostNetwork: record.hostNetwork,
      labels: this.#internLabels(record.labels),
      rows: record.rows.map((row) => (this.#known.has(row) ? row : this.#internRow(row))),
      withheldRows: compact(record.withheldRows.map((row) => this.#internRow(row))),
      clusterPorts: this.#clusterPorts.get(JSON.stringify(clusterPorts), () => clusterPorts),
      outbounds: compact(record.outbounds.map((outbound) => this.#internString(outbound))),
      namespace: this.#internString(record.namespace),
      host: this.#internString(record.host),
      node: this.#internString(record.node),
      addresses: compact(record.addresses),
      keys: compact(record.keys),
      retiredKeys: compact(record.retiredKeys),
      revokedKeys: compact(record.revokedKeys),
      subnets: compact(record.subnets),
      guestNetworks: compact(record.guestNetworks),
      localAddresses: compact(record.localAddresses),
      publishedPorts: compact(record.publishedPorts),
    };
    if (record.allowedServices !== undefined) copy.allowedServices = record.allowedServices;
    if (record.container !== undefined) copy.container = record.container;
    if (record.enforcedAt !== undefined) copy.enforcedAt = record.enforcedAt;
    if (record.silence !== undefined) copy.silence = record.silence;
    if (record.unheardUnixMs !== undefined) copy.unheardUnixMs = record.unheardUnixMs;
    if (record.check !== undefined) copy.check = record.check;
    if (record.hasRowChecks !== undefined) copy.hasRowChecks = record.hasRowChecks;
    if (record.runsWithoutAddress !== undefined)
      copy.runsWithoutAddress = record.runsWithoutAddress;
    if (record.isLoginRevoked !== undefined) copy.isLoginRevoked = record.isLoginRevoked;
    if (record.disposable !== undefined) copy.disposable = record.disposable;
    if (record.yieldsAddresses !== undefined) copy.yieldsAddresses = record.yieldsAddresses;
    if (record.hasOldAgent !== undefined) copy.hasOldAgent = record.hasOldAgent;
    if (record.takesNodeRoutes !== undefined) copy.takesNodeRoutes = record.takesNodeRoutes;
    if (record.endpointProblem !== undefined) copy.endpointProblem = record.endpointProblem;
    if (record.confirmId !== undefined) copy.confirmId = record.confirmId;
    if (record.$unknown !== undefined) copy.$unknown = record.$unknown;
    return copy;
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

/** Returns an equal list without the spare capacity of an array that has grown. */
function compact<Item>(list: readonly Item[]): Item[] {
  return list.length === 0 ? EMPTY : list.slice();
}
