import type { Headers } from "@ringwall/actor";
import { HEADER, MARKER_TTL_MS, purgeHeaders } from "@ringwall/streams";
import { Presence, type WorkloadRecord, WorkloadRecordSchema } from "@ringwall/wire";
import type { Job } from "./job.ts";
import type { Result } from "./operation.ts";

const TYPE = { [HEADER.type]: WorkloadRecordSchema.typeName };
const REMOVAL = purgeHeaders(`${MARKER_TTL_MS / 1000}s`);

/** A workload whose record is being stored, with the requests that share it. */
export interface WrittenWorkload {
  readonly id: string;
  /** Undefined if it is removed. */
  readonly record: WorkloadRecord | undefined;
  readonly payload: Uint8Array;
  readonly jobs: readonly Job[];
  readonly results: readonly Result[];
}

/** Builds the stream message for a workload: its record, or a removal marker. */
export function recordOf(
  { record, payload }: WrittenWorkload,
  subject: string,
  trace: string | undefined,
) {
  const headers = record === undefined ? REMOVAL : withRevokedKeys(headersOf(record), record);
  return { subject, payload, headers, ...(trace === undefined ? {} : { trace }) };
}

/** Copies keys and guests' fields into headers, because gateways read only a record's headers. */
function headersOf(record: WorkloadRecord): Headers {
  const { host, addresses, instance, guestNetworks, container } = record;
  if (host !== "") {
    const unseen = record.presence === Presence.EXPIRED ? addresses : record.localAddresses;
    return {
      ...TYPE,
      [HEADER.host]: host,
      ...(addresses.length === 0 ? {} : { [HEADER.guestAddresses]: addresses.join(",") }),
      ...(unseen.length === 0 ? {} : { [HEADER.guestPrivateAddresses]: unseen.join(",") }),
      ...(instance === "" ? {} : { [HEADER.guestInstance]: instance }),
      ...(container && { [HEADER.guestProject]: container.project }),
    };
  }
  if (record.hostNetwork && record.keys.length === 0) return { ...TYPE, [HEADER.hostNetwork]: "1" };
  if (guestNetworks.length > 0) {
    return { ...keyHeaders(record), [HEADER.guestNetworks]: guestNetworks.join(",") };
  }
  // The instance of a pod without a host lets a gateway withdraw an earlier pod of the same name.
  return instance === ""
    ? keyHeaders(record)
    : { ...keyHeaders(record), [HEADER.guestInstance]: instance };
}

function withRevokedKeys(headers: Headers, { revokedKeys }: WorkloadRecord): Headers {
  if (revokedKeys.length === 0) return headers;
  return { ...headers, [HEADER.revokedKeys]: revokedKeys.join(",") };
}

function keyHeaders({ keys, retiredKeys }: WorkloadRecord): Headers {
  const retired = retiredKeys.length === 0 ? {} : { [HEADER.retiredKeys]: retiredKeys.join(",") };
  return keys.length === 0 ? TYPE : { ...TYPE, [HEADER.keys]: keys.join(","), ...retired };
}
