import type { StoredRecord } from "@ringwall/actor";
import {
  type AlertState,
  AlertStateSchema,
  type AuditRecord,
  AuditRecordSchema,
  type ConfigRecord,
  ConfigRecordSchema,
  type FlowRecord,
  FlowRecordSchema,
  type GetLeasesResponse,
  GetLeasesResponseSchema,
  type RenderBatch,
  RenderBatchSchema,
  type RouteProblems,
  RouteProblemsSchema,
  readMessage,
  type StatusPage,
  StatusPageSchema,
  type TokenRecord,
  TokenRecordSchema,
  type VersionRecord,
  VersionRecordSchema,
} from "@ringwall/wire";

type Stored = Pick<StoredRecord, "payload">;

/** Decodes a CONFIG record. Returns undefined if this build cannot read it. */
export function readConfigRecord(stored: Stored): ConfigRecord["record"] | undefined {
  return readMessage(ConfigRecordSchema, stored.payload)?.record;
}

/** Decodes a RENDERED record. Returns undefined if this build cannot read it. */
export function readBatch(stored: Stored): RenderBatch | undefined {
  return readMessage(RenderBatchSchema, stored.payload);
}

/** Decodes a VERSIONS record. Returns undefined if this build cannot read it. */
export function readVersionRecord(stored: Stored): VersionRecord["record"] | undefined {
  return readMessage(VersionRecordSchema, stored.payload)?.record;
}

/** Decodes a STATUS page. Returns undefined if this build cannot read it. */
export function readStatusPage(stored: Stored): StatusPage | undefined {
  return readMessage(StatusPageSchema, stored.payload);
}

/** Decodes a FLOWS record. Returns undefined if this build cannot read it. */
export function readFlowRecord(stored: Stored): FlowRecord | undefined {
  return readMessage(FlowRecordSchema, stored.payload);
}

/** Decodes a join token. Returns undefined if it was removed or this build cannot read it. */
export function readToken({ payload }: Stored): TokenRecord | undefined {
  return payload.length === 0 ? undefined : readMessage(TokenRecordSchema, payload);
}

/** Decodes an AUDIT record. Returns undefined if this build cannot read it. */
export function readAuditRecord(stored: Stored): AuditRecord | undefined {
  return readMessage(AuditRecordSchema, stored.payload);
}

/** Decodes the alert sender's state. Returns undefined if this build cannot read it. */
export function readAlertState(stored: Stored): AlertState | undefined {
  return readMessage(AlertStateSchema, stored.payload);
}

/** Decodes the registrar's report of a freeze. Returns undefined if this build cannot read it. */
export function readLeaseFreeze(stored: Stored): GetLeasesResponse | undefined {
  return readMessage(GetLeasesResponseSchema, stored.payload);
}

/** Decodes a renderer's report of routes. Returns undefined if this build cannot read it. */
export function readRouteProblems(stored: Stored): RouteProblems | undefined {
  return readMessage(RouteProblemsSchema, stored.payload);
}
