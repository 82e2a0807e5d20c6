import {
  type EndpointRow,
  Presence,
  readBridgeAddresses,
  type WorkloadRecord,
} from "@ringwall/wire";
import { Interner } from "./interner.ts";
import type { RowSpec, WorkloadSpec } from "./model.ts";

const stringMaps = new Interner<WorkloadSpec["labels"]>();

/**
 * V8 stores small integer keys in an array, so a map with the one key 443 takes 5 KB. Without
 * sharing, these maps are most of a service's memory. See https://v8.dev/blog/fast-properties.
 */
const portClasses = new Interner<RowSpec["portClasses"]>();

const rowLists = new Interner<WorkloadSpec["rows"]>();
const stringLists = new Interner<readonly string[]>();

const PRESENCES: Readonly<Record<Presence, WorkloadSpec["presence"]>> = {
  [Presence.UNSPECIFIED]: "live",
  [Presence.LIVE]: "live",
  [Presence.STALE]: "stale",
  [Presence.DRAINING]: "draining",
  [Presence.EXPIRED]: "expired",
};

/**
 * Returns the name of a presence value. A value that this build does not know maps to `stale`, so
 * that it never removes the workload from peer sets.
 */
export function presenceName(presence: Presence): WorkloadSpec["presence"] {
  return PRESENCES[presence] ?? "stale";
}

/** Converts a stored workload record to the form used for rendering and analysis. */
export function workloadSpec(record: WorkloadRecord): WorkloadSpec {
  const bridgeAddresses = readBridgeAddresses(record.attributes);
  return {
    id: record.id,
    labels: shared(stringMaps, record.labels),
    // The copy drops the spare capacity of a decoded array.
    addresses: record.addresses.slice(),
    rows: rowSpecs(record.rows),
    outbounds: stringLists.get(JSON.stringify(record.outbounds), () => record.outbounds.slice()),
    presence: presenceName(record.presence),
    enforced: record.enforced,
    ...(record.host !== "" && { host: record.host }),
    ...(bridgeAddresses.length > 0 && { bridgeAddresses }),
  };
}

/** Replicas share one list, unless a row has an address of its own. */
function rowSpecs(rows: readonly EndpointRow[]): WorkloadSpec["rows"] {
  const convert = () =>
    rows.map((row) => ({
      service: row.service,
      address: row.address,
      port: row.port,
      ports: row.ports.slice(),
      portClasses: shared(portClasses, row.portClasses),
      weight: row.weight,
      metadata: shared(stringMaps, row.metadata),
    }));
  const hasAddress = rows.some(({ address }) => address !== "");
  return hasAddress ? convert() : rowLists.get(JSON.stringify(rows), convert);
}

/** Interns a copy, so that a later change of the record cannot affect other workloads. */
function shared<Part extends object>(interner: Interner<Part>, part: Part): Part {
  return interner.get(JSON.stringify(part), () => ({ ...part }));
}
