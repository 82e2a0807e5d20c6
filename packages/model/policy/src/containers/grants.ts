/**
 * A grant is a Containers document that admits a guest's project on the guest's host. See
 * ADR 43.
 */
import { compareBytes } from "@ringwall/byte-order";
import { matches } from "@ringwall/labels";
import { NAMESPACE_LABEL } from "../cluster/labels.ts";
import type { Configuration, ContainersSpec, WorkloadSpec } from "../model.ts";

type Labels = WorkloadSpec["labels"];

/** The grants of one project on one host, in byte order of their names. */
export type Grants = readonly ContainersSpec[];

export const NO_GRANTS: Grants = [];

/** Returns the Containers documents in the order of their precedence. */
export function sortedContainers({ containers = [] }: Configuration): Grants {
  return containers.toSorted((a, b) => compareBytes(a.name, b.name));
}

/** True unless the workload is a guest or a pod, whose author chooses its labels. */
export function mayHostContainers({ host, labels }: WorkloadSpec): boolean {
  return host === undefined && !(NAMESPACE_LABEL in labels);
}

/** Returns those of `documents` that select a host with these effective labels. */
export function grantsOnHost(documents: Grants, hostLabels: Labels): Grants {
  return documents.filter(({ hosts }) => matches(hosts, hostLabels));
}

/** Returns a workload's source labels together with those of its grants. */
export function grantedLabels(labels: Labels, grants: Grants): Labels {
  if (grants.length === 0) return labels;
  const layers = [...grants.toReversed().map((grant) => grant.labels ?? {}), labels];
  return Object.fromEntries(layers.flatMap((layer) => Object.entries(layer)));
}

/** Returns the namespace in which a project may serve, or "". */
export function grantedNamespace(grants: Grants): string {
  return grants.find(({ namespace }) => namespace !== undefined)?.namespace ?? "";
}

/** True for a container guest that no document admits on its host. */
export function isWithdrawn({ container }: WorkloadSpec, grants: Grants): boolean {
  return container !== undefined && grants.length === 0;
}

/**
 * Returns a workload without what its grants do not cover. A guest without a grant counts as expired:
 * allow rules and routes leave it out, and deny rules still match it.
 */
export function withinGrants(spec: WorkloadSpec, grants: Grants): WorkloadSpec {
  if (spec.container === undefined) return spec;
  if (isWithdrawn(spec, grants)) {
    const { isLapsed: _, ...rest } = spec;
    return { ...rest, rows: [], presence: "expired" };
  }
  const mayServe = spec.rows.length === 0 || spec.container.namespace === grantedNamespace(grants);
  return mayServe ? spec : { ...spec, rows: [] };
}
