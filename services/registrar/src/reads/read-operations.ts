import { type Task, waitForSignal } from "@ringwall/actor";
import { firstAfter } from "@ringwall/basics";
import { ApiFailure, Operations } from "@ringwall/bus";
import type { RegistrarContext } from "../context.ts";
import type { Registry } from "../registry/registry.ts";
import { answerClusterQuery } from "./cluster-policies.ts";
import { listWorkloads } from "./list-workloads.ts";
import { pageLimit } from "./page.ts";
import { serviceSummary, serviceView } from "./service-view.ts";
import { filterErrorMessage } from "./workload-filter.ts";

/** Queue group for the operations that any instance can serve. */
export const READ_QUEUE = "registrar";

/** Signal raised when the in-memory registry advances. */
export const REGISTRY_ADVANCED = "registry.folded";

/** How long a read waits for its requested revision. */
export const REVISION_WAIT_MS = 5_000;

/** Maximum pending reads. */
const MAX_PENDING_READS = 10_000;

/**
 * Maximum contested addresses per response, so that they and their workloads fit in one message.
 */
const CONTESTED_MAX = 50;

/** Maximum workloads listed per contested address. */
const WORKLOADS_LISTED = 100;

/** Registers the read operations, which are served from this instance's in-memory registry. */
export function readOperations(context: RegistrarContext, registry: Registry): Operations {
  const operations = new Operations({
    names: context.names,
    context: context.tasks,
    queue: READ_QUEUE,
    most: MAX_PENDING_READS,
  });
  const reached = (revision: bigint) => reachRevision(context, registry, Number(revision));
  operations.add("workload.list", function* (request) {
    yield* reached(request.atLeastRevision);
    if (request.clusterPolicies !== undefined) {
      const clusterPolicies = answerClusterQuery(registry.cluster, request.clusterPolicies);
      return { revision: BigInt(registry.revision), clusterPolicies };
    }
    try {
      return listWorkloads(registry, request);
    } catch (error) {
      throw new ApiFailure("invalid", filterErrorMessage(error));
    }
  });
  operations.addDirect("workload.claims", ({ after, limit }, reply) => {
    const { addresses } = registry.indexes;
    const contested = [...addresses.shared].sort();
    const start = firstAfter(contested, after);
    const end = start + Math.min(pageLimit(limit), CONTESTED_MAX);
    reply({
      revision: BigInt(registry.revision),
      claims: contested.slice(start, end).map((address) => ({
        address,
        workloads: [...addresses.of(address)].sort().slice(0, WORKLOADS_LISTED),
      })),
      more: end < contested.length,
    });
  });
  operations.add("service.get", function* (request) {
    yield* reached(request.atLeastRevision);
    const revision = BigInt(registry.revision);
    const service = serviceView(registry, request.service);
    const message = `no workload serves or calls ${JSON.stringify(request.service.slice(0, 200))}`;
    return service === undefined
      ? { revision, error: { code: "not_found", message } }
      : { revision, service };
  });
  operations.add("service.list", function* ({ atLeastRevision, after, limit }) {
    yield* reached(atLeastRevision);
    const names = registry.indexes.services();
    const start = firstAfter(names, after);
    const end = start + pageLimit(limit);
    return {
      revision: BigInt(registry.revision),
      services: names.slice(start, end).map((service) => serviceSummary(registry, service)),
      more: end < names.length,
    };
  });
  return operations;
}

/** Waits until the registry reaches `revision`. Throws ApiFailure `unavailable` on timeout. */
function* reachRevision(
  { moment }: RegistrarContext,
  registry: Registry,
  revision: number,
): Task<void> {
  const untilMs = moment().monotonicMs + REVISION_WAIT_MS;
  while (registry.revision < revision) {
    const leftMs = untilMs - moment().monotonicMs;
    if (leftMs <= 0 || !(yield* waitForSignal(REGISTRY_ADVANCED, leftMs))) {
      const message = `revision ${revision} was not reached in time, the registry is at ${registry.revision}`;
      throw new ApiFailure("unavailable", message);
    }
  }
}
