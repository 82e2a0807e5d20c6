import { create } from "@bufbuild/protobuf";
import type { Delivery } from "@ringwall/actor";
import { Operations } from "@ringwall/bus";
import { partitionOf } from "@ringwall/streams";
import {
  type ForgottenDocuments,
  type ReportWorkloadResponse,
  ReportWorkloadResponseSchema,
  type RowProblem,
  RowProblemSchema,
} from "@ringwall/wire";
import type { RegistrarContext } from "../context.ts";
import { forgetHost } from "../enrolment/forget-host.ts";
import { stillLeaving } from "../enrolment/workload-key.ts";
import type { InvertedIndex } from "../registry/inverted-index.ts";
import type { Registry } from "../registry/registry.ts";
import type { RevocationList } from "../revocations/revocation-list.ts";
import { separateSharedKeys } from "../revocations/shared-keys.ts";
import type { Job, JobOutcome } from "./job.ts";
import type { Operation } from "./operation.ts";

/** Maximum other workloads listed for a contested address. */
const OTHERS_NAMED = 5;

/**
 * Registers the write operations of one partition. Only the partition's owner subscribes to them.
 */
export function writeOperations(
  context: RegistrarContext,
  partition: number,
  registry: Registry,
  revoked: RevocationList,
  submit: (job: Omit<Job, "sinceMs">) => void,
): Operations {
  const { names, tasks } = context;
  const { addresses } = registry.indexes;
  const operations = new Operations({ names, context: tasks, partition });
  const write = (
    { trace }: Delivery,
    id: string,
    operation: Operation,
    settle: (settlement: JobOutcome) => void,
  ) => {
    if (partitionOf(id) === partition) {
      submit({ id, operation, settle, ...(trace === undefined ? {} : { trace }) });
    } else {
      settle(misplaced(id, partition));
    }
  };
  /** Submits several operations and calls `done` with their outcomes once all have finished. */
  const writeAll = (
    delivery: Delivery,
    each: readonly (readonly [string, Operation])[],
    done: (settlements: readonly JobOutcome[]) => void,
  ) => {
    const settlements: JobOutcome[] = [];
    let open = each.length;
    if (open === 0) done(settlements);
    for (const [index, [id, operation]] of each.entries()) {
      write(delivery, id, operation, (settlement) => {
        settlements[index] = settlement;
        open -= 1;
        if (open === 0) done(settlements);
      });
    }
  };
  operations.addDirect("workload.report", (request, reply, delivery) => {
    if (delivery.sender !== undefined && request.more.length > 0) {
      // Signed requests are audited, and an AUDIT record covers only one workload.
      reply({ error: { code: "invalid", message: "report one workload at a time" } });
      return;
    }
    const requests = [request, ...request.more];
    const each = requests.map((each) => [each.id, { kind: "report", request: each }] as const);
    writeAll(delivery, each, (settlements) => {
      const [first = create(ReportWorkloadResponseSchema), ...more] = settlements.map(
        (settlement, index) =>
          reportAnswer(context, addresses, requests[index]?.id ?? "", settlement),
      );
      reply({ ...first, more });
    });
  });
  operations.addDirect("workload.deregister", (request, reply, delivery) => {
    const { id, podOnly, deletedNode, retires } = request;
    const operation: Operation = deletedNode
      ? { kind: "node-deleted" }
      : { kind: "deregister", podOnly };
    const remove = (documents?: ForgottenDocuments) =>
      write(delivery, id, operation, (settlement) => reply({ ...answer(settlement), documents }));
    if (!retires || partitionOf(id) !== partition) return remove();
    const author = delivery.sender?.name ?? "";
    tasks.start(forgetHost(context, registry, id, { author }), (outcome) => {
      if (!outcome.ok) throw outcome.error;
      const { error, documents } = outcome.value;
      if (error === undefined) remove(documents);
      else reply({ error });
    });
  });
  operations.addDirect("workload.admit", (request, reply, delivery) =>
    write(delivery, request.id, { kind: "admit", request }, (settlement) =>
      reply(answer(settlement)),
    ),
  );
  operations.addDirect("workload.enrol", (request, reply, delivery) =>
    write(delivery, request.id, { kind: "enrol", request }, (settlement) => {
      const record = settlement.kind === "done" ? settlement.record : undefined;
      const hasMadeRoom = !request.dryRun && record?.keys.includes(request.key) === false;
      const outcome = hasMadeRoom ? stillLeaving(request.id) : settlement;
      const revision = record === undefined && { revision: 0n };
      reply({ ...answer(outcome), ...revision, disposable: record?.disposable });
    }),
  );
  operations.addDirect("agent.revoke", ({ id, refusedKeys }, reply, delivery) => {
    const operation: Operation =
      refusedKeys.length === 0
        ? { kind: "revoke", journalled: revoked.keysOf(id) }
        : { kind: "login-revoked", keys: refusedKeys };
    write(delivery, id, operation, (settlement) => {
      const keys = settlement.kind === "done" ? (settlement.record?.revokedKeys ?? []) : [];
      reply({ ...answer(settlement), ...separateSharedKeys(registry, id, keys) });
    });
  });
  operations.addDirect("workload.enforced", ({ workloads, enforced, at }, reply, delivery) => {
    const operation = { kind: "enforced", enforced, ...(at && { at }) } as const;
    const each = workloads.map((id) => [id, operation] as const);
    writeAll(delivery, each, (settlements) => reply(joinedAnswer(settlements)));
  });
  operations.addDirect("workload.presence", ({ marks, nodes }, reply, delivery) => {
    const each = [
      ...nodes.map((report) => [report.id, { kind: "node", report }] as const),
      ...marks.map((mark) => [mark.workload, { kind: "presence", mark }] as const),
    ];
    writeAll(delivery, each, (settlements) => {
      const isUnjoined = (outcome?: JobOutcome) =>
        outcome?.kind === "refused" && outcome.code === "not_found";
      const unjoined = nodes.filter((_, at) => isUnjoined(settlements[at])).map(({ id }) => id);
      reply({ ...joinedAnswer(settlements.filter((outcome) => !isUnjoined(outcome))), unjoined });
    });
  });
  return operations;
}

function reportAnswer(
  { outbox }: RegistrarContext,
  addresses: InvertedIndex,
  id: string,
  settlement: JobOutcome,
): ReportWorkloadResponse {
  const { problems } = settlement;
  for (const { code } of problems.filter((problem) => problem.refused)) {
    outbox.count("ringwall_rejected_rows_total", { code });
  }
  if (settlement.kind !== "done") {
    return create(ReportWorkloadResponseSchema, { ...answer(settlement), problems: [...problems] });
  }
  return {
    $typeName: "ringwall.v1.ReportWorkloadResponse",
    revision: BigInt(settlement.revision),
    changed: settlement.changed,
    problems: [...problems, ...contested(addresses, id, settlement.record?.addresses)],
    more: [],
  };
}

/**
 * Returns a problem for each of a workload's addresses that others also claim. All of them keep it.
 */
function contested(index: InvertedIndex, id: string, own: readonly string[] = []): RowProblem[] {
  return own.flatMap((value) => {
    const others = index.shared.has(value) ? someOthers(index.of(value), id) : [];
    if (others.length === 0) return [];
    const named = others.sort().join(", ");
    const message = `address ${value} is claimed by ${named} as well; rules for either apply to both`;
    return [create(RowProblemSchema, { code: "address_contested", value, message })];
  });
}

/**
 * Returns a few other claimants. Stops early, because thousands may share an address and each one
 * reports.
 */
function someOthers(workloads: ReadonlySet<string>, id: string): string[] {
  const others: string[] = [];
  for (const each of workloads) {
    if (others.length === OTHERS_NAMED) break;
    if (each !== id) others.push(each);
  }
  return others;
}

function answer(settlement: JobOutcome) {
  if (settlement.kind === "done") return { revision: BigInt(settlement.revision) };
  const { code, message, isStoreFull = false } = settlement;
  return { error: { code, message, isStoreFull } };
}

/** Returns the last refusal if there is one, or else the highest revision. */
function joinedAnswer(settlements: readonly JobOutcome[]) {
  const refusal = settlements.findLast(({ kind }) => kind === "refused");
  if (refusal !== undefined) return answer(refusal);
  const revisions = settlements.map((each) => (each.kind === "done" ? each.revision : 0));
  return { revision: BigInt(revisions.reduce((a, b) => Math.max(a, b), 0)) };
}

function misplaced(id: string, partition: number): JobOutcome {
  const message = `workload ${JSON.stringify(id.slice(0, 80))} is in partition ${partitionOf(id)}, the request came for ${partition}`;
  return { kind: "refused", code: "invalid", message, problems: [] };
}
