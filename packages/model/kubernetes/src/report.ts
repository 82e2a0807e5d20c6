import { create } from "@bufbuild/protobuf";
import {
  type ClusterPort,
  type ReportWorkloadRequest,
  ReportWorkloadRequestSchema,
  type WorkloadSource,
} from "@ringwall/wire";

/**
 * A source's complete description of a workload. Every source must set each field explicitly, even
 * if empty. Only `serviceAnnotations` and the fields of guests are optional.
 */
export interface WorkloadDescription {
  readonly id: string;
  readonly source: WorkloadSource;
  readonly namespace: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Interface addresses as the source sees them. */
  readonly addresses: readonly string[];
  /** The addresses at which its services listen. Empty means the workload's own addresses. */
  readonly serviceAddresses: readonly string[];
  /** Service keys. The `annotations` apply to each of them. */
  readonly services: readonly string[];
  readonly annotations: Readonly<Record<string, string>>;
  /** Rows of the services that `annotations` does not describe. */
  readonly serviceAnnotations?: readonly {
    readonly service: string;
    readonly annotations: Readonly<Record<string, string>>;
  }[];
  /** The workload whose agent is to enforce this one. */
  readonly host?: string;
  /** Tells apart guests that reuse an id. */
  readonly instance?: string;
  /** True for a pod on its node's network. */
  readonly hostNetwork?: boolean;
  readonly clusterPorts?: readonly ClusterPort[];
  readonly outbounds: readonly string[];
  readonly attributes: Readonly<Record<string, string>>;
  /** True if it is shutting down or not ready: still a peer, but not a route endpoint. */
  readonly draining: boolean;
  /** If true, the report may only update a workload that is already registered. */
  readonly existingOnly: boolean;
  /** If true, problems from the strict check cause a refusal instead of a warning. */
  readonly strict: boolean;
}

/** Builds the report for a described workload. Every source uses this function. */
export function workloadReport(described: WorkloadDescription): ReportWorkloadRequest {
  const report = create(ReportWorkloadRequestSchema, {
    id: described.id,
    source: described.source,
    namespace: described.namespace,
    labels: sorted(described.labels),
    addresses: [...described.addresses],
    serviceAddresses: [...described.serviceAddresses],
    services: [...described.services],
    annotations: sorted(described.annotations),
    serviceAnnotations: (described.serviceAnnotations ?? []).map(({ service, annotations }) => ({
      service,
      annotations: sorted(annotations),
    })),
    host: described.host ?? "",
    instance: described.instance ?? "",
    hostNetwork: described.hostNetwork ?? false,
    clusterPorts: [...(described.clusterPorts ?? [])],
    outbounds: [...described.outbounds],
    attributes: sorted(described.attributes),
    draining: described.draining,
    existingOnly: described.existingOnly,
    strict: described.strict,
  });
  // `create` adds so many fields one by one that V8 keeps them in a hash table of 1.6 KB.
  return { ...report };
}

function sorted(map: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(map).sort(([a], [b]) => (a < b ? -1 : 1)));
}
