/**
 * A host's agent registers the guests that stand for its containers. Its gateway has checked that the
 * project is admitted. The record holds no labels, mode or outbounds: those follow from documents.
 */
import { create } from "@bufbuild/protobuf";
import { containerLabels } from "@ringwall/policy";
import {
  type ContainerName,
  type ReportWorkloadRequest,
  type WorkloadRecord,
  WorkloadRecordSchema,
  WorkloadSource,
} from "@ringwall/wire";
import { CONTAINER_GUESTS_PER_HOST, containerGuestId } from "@ringwall/wire/node";
import { enforcedFlag, type Refusal, type ReportContext, refused } from "../reports/report.ts";
import { validateLabels } from "../reports/report-check.ts";
import type { HostDirectory } from "./host-directory.ts";

/** Returns the record that a host's report about its containers is applied to. */
export function containerRecord(
  { id, host, namespace, existingOnly }: ReportWorkloadRequest,
  container: ContainerName,
  existing: WorkloadRecord | undefined,
  context: ReportContext & { readonly hosts: HostDirectory },
): { readonly kind: "guest"; readonly record: WorkloadRecord } | Refusal {
  const faults = validateLabels(containerLabels(container));
  if (id !== containerGuestId(host, container)) faults.push(`${host} can't name its guest so`);
  if (faults.length > 0) return refused("invalid", faults.join("; "));
  if (existing !== undefined) {
    if (existing.host === host && existing.container !== undefined)
      return { kind: "guest", record: { ...existing, namespace } };
    return refused(
      "id-taken",
      "another workload has this id; deregister it, or rename the service",
    );
  }
  if (existingOnly) return refused("not_found", `workload ${id} is not in the registry`);
  const limit = CONTAINER_GUESTS_PER_HOST;
  if (containerGuestsOf(host, context.hosts).length >= limit)
    return refused("too_large", `its host has ${limit} container guests, which is the limit`);
  const source = WorkloadSource.AGENT;
  const flag = enforcedFlag(undefined, context);
  const record = create(WorkloadRecordSchema, { id, source, host, namespace, container, ...flag });
  return { kind: "guest", record };
}

/** Returns the refusal of an operator's change to a guest that its host maintains. */
export function refuseContainerEdit({ id, host }: WorkloadRecord): Refusal {
  const how = "change its Containers document, or use `ringwall label`";
  return refused("conflict", `workload ${id} stands for containers on ${host}; ${how}`);
}

/** Returns the guests that make room on a full host: those that have had no address for longest. */
export function surplusGuests(host: string, hosts: HostDirectory): readonly string[] {
  const guests = containerGuestsOf(host, hosts);
  const surplus = guests.length + 1 - CONTAINER_GUESTS_PER_HOST;
  if (surplus <= 0) return [];
  return guests
    .filter(({ addresses }) => addresses.length === 0)
    .sort((a, b) => Number(a.timeUnixMs - b.timeUnixMs) || (a.id < b.id ? -1 : 1))
    .slice(0, surplus)
    .map(({ id }) => id);
}

/** True for a container guest whose host is gone, or needs its room. */
export function isObsolete(record: WorkloadRecord, hosts: HostDirectory): boolean {
  const { id, host, container, addresses } = record;
  if (container === undefined) return false;
  if (hosts.get(host) === undefined) return true;
  return addresses.length === 0 && surplusGuests(host, hosts).includes(id);
}

/** Returns why a gateway may not remove a guest whose project `host` no longer admits. */
export function refuseContainerRemoval(record: WorkloadRecord, host: string): Refusal | undefined {
  if (record.container === undefined || record.host !== host)
    return refused("refused", `${record.id} does not stand for containers on ${host}`);
  return record.enforced ? refused("conflict", `${record.id} is still enforced`) : undefined;
}

function containerGuestsOf(host: string, hosts: HostDirectory): WorkloadRecord[] {
  return hosts.dependents(host).filter(({ container }) => container !== undefined);
}
