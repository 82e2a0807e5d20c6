import {
  type ServiceList,
  type WorkloadRecord,
  WorkloadSource,
} from "./gen/ringwall/v1/registry_pb.ts";

/** The RowProblem code of a service that a workload declares, but that is not in its list. */
export const SERVICE_NOT_LISTED = "service_not_listed";

/**
 * Returns the list that limits a workload's services, or undefined if none does. A guest without a list
 * has that of its host, which could otherwise claim any service through it. Kubernetes decides for pods.
 */
export function serviceListOf(
  record: WorkloadRecord,
  records: { get(id: string): WorkloadRecord | undefined },
): ServiceList | undefined {
  if (record.source === WorkloadSource.KUBERNETES) return undefined;
  return record.allowedServices ?? records.get(record.host)?.allowedServices;
}
