import { fromBinary, toBinary } from "@bufbuild/protobuf";
import { attempt, EffectFailed, pause, type Task, TaskQueue } from "@ringwall/actor";
import { backoffMs } from "@ringwall/basics";
import { callService } from "@ringwall/bus";
import { partitionOf } from "@ringwall/streams";
import {
  type InventoryReport,
  InventoryReportSchema,
  SERVICE_NOT_LISTED,
  WorkloadSource,
} from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import type { WorkloadKeyIndex } from "../logs/workload-key-index.ts";
import type { Member, Session } from "./session.ts";

/** Maximum number of concurrent requests to the registrars. */
const WINDOW = 256;
/** Maximum size of a report buffered for an unregistered id. Any host can invent such ids. */
const UNKNOWN_BYTES = 8 * 1024;
const RETRY_MS = 1000;
const RETRY_CAP_MS = 15_000;
/** Error codes of transient failures, which are retried. */
const TRANSIENT_CODES = new Set(["unavailable", "held", "conflict"]);

/** The workload that a report is about: a member, or a container guest that is not registered yet. */
export type Reporter = Pick<Member, "agent" | "link">;

type Report = {
  readonly inventory: InventoryReport;
  /** Set for a report about containers: the namespace in which the host's policy lets them serve. */
  readonly namespace: string | undefined;
  attempts: number;
} & (
  | { readonly member: Member; readonly registered?: undefined }
  | { readonly member: Reporter; readonly registered: (refusal: string) => void }
);

/** The registrar's answer. An empty `code` means that the report was stored. */
interface Answer {
  readonly code: string;
  readonly problem: string;
  readonly revision: bigint;
  /** True if a service in the report's `confirmServices` got no row. */
  readonly lacksService?: boolean;
}

/** Receives the outcomes of reports. */
export interface ReportListener {
  /** A member's report was stored or refused. */
  settled(member: Member): void;
  /** A report that asks for confirmation was stored at a REGISTRY revision. */
  awaitsConfirmation(session: Session, id: bigint, revision: bigint): void;
}

/**
 * Forwards agents' inventory reports to the registrar, with bounded concurrency and retries. Only
 * each agent's latest report is kept.
 */
export class ReportForwarder {
  readonly #context: GatewayContext;
  readonly #registry: WorkloadKeyIndex;
  readonly #listener: ReportListener;
  readonly #queue: TaskQueue;
  /** Each workload's latest report that has no final answer yet. */
  readonly #latest = new Map<string, Report>();
  /** Workloads with a queued or running request. */
  readonly #queued = new Set<string>();
  /** Encoded reports of unregistered workloads, to be sent once they are registered. */
  readonly #unknown = new WeakMap<Member, Uint8Array | "not-kept">();

  constructor(context: GatewayContext, registry: WorkloadKeyIndex, listener: ReportListener) {
    this.#context = context;
    this.#registry = registry;
    this.#listener = listener;
    this.#queue = new TaskQueue(context.tasks, WINDOW);
  }

  /** Number of reports that have no final answer yet. */
  get size(): number {
    return this.#latest.size;
  }

  /** Queues an agent's report, replacing any earlier one that is still unanswered. */
  add(member: Member, inventory: InventoryReport, namespace?: string): void {
    const { workload } = member.agent;
    if (this.#registry.has(workload)) {
      this.#unknown.delete(member);
      this.#latest.set(workload, { member, inventory, namespace, attempts: 0 });
      this.#send(workload);
    } else {
      this.#buffer(member, inventory);
    }
  }

  /** Queues a report that creates a container guest. `registered` gets the refusal, or "". */
  register(
    member: Reporter,
    inventory: InventoryReport,
    namespace: string,
    registered: (refusal: string) => void,
  ): void {
    const { workload } = member.agent;
    this.#latest.set(workload, { member, inventory, namespace, registered, attempts: 0 });
    this.#send(workload);
  }

  /**
   * Call when the workload is registered. Sends its buffered report at once, skipping any backoff.
   * Returns false if the report was too large to buffer, so the agent must send it again.
   */
  onRegistered(member: Member): boolean {
    const kept = this.#unknown.get(member);
    if (kept instanceof Uint8Array) this.add(member, fromBinary(InventoryReportSchema, kept));
    else this.#send(member.agent.workload);
    return kept !== "not-kept";
  }

  /** Discards the report of a member that is no longer served. */
  forget(member: Reporter): void {
    const { workload } = member.agent;
    if (this.#latest.get(workload)?.member === member) this.#latest.delete(workload);
  }

  #buffer(member: Member, inventory: InventoryReport): void {
    const bytes = toBinary(InventoryReportSchema, inventory);
    this.#unknown.set(member, bytes.length <= UNKNOWN_BYTES ? bytes : "not-kept");
    this.forget(member);
  }

  #send(workload: string): void {
    if (this.#queued.has(workload) || !this.#latest.has(workload)) return;
    this.#queued.add(workload);
    this.#queue.add(() => this.#forward(workload));
  }

  /**
   * Sends the latest report. A report that arrives meanwhile goes to the back of the queue, so a
   * chatty agent cannot monopolize a slot.
   */
  *#forward(workload: string): Task<void> {
    const report = this.#latest.get(workload);
    const answer = report && (yield* this.#request(report));
    this.#queued.delete(workload);
    if (answer && this.#latest.get(workload) === report) this.#handleAnswer(report, answer);
    else this.#send(workload);
  }

  *#request({ member, inventory, namespace, registered }: Report): Task<Answer> {
    const { names } = this.#context;
    const { workload } = member.agent;
    const partition = partitionOf(workload);
    const { addresses, services, annotations, outbounds, attributes, draining } = inventory;
    const profile = member.link === undefined ? member.agent.profile : undefined;
    const report = {
      addresses,
      services,
      annotations,
      outbounds,
      attributes,
      draining,
      check: inventory.check,
      annotationProblem: inventory.annotationProblem,
      describedServices: inventory.describedServices,
      drainedServices: inventory.drainedServices,
      confirmId: inventory.confirmId,
      localAddresses: inventory.localAddresses,
      undecidedAddresses: inventory.undecidedAddresses,
      publishedPorts: inventory.publishedPorts,
      runsWithoutAddress: inventory.runsWithoutAddress,
      id: workload,
      instance: inventory.instance,
      source: WorkloadSource.AGENT,
      speaker: member.agent.key,
      // An agent's report creates no workload but the guest of an admitted container project.
      existingOnly: registered === undefined,
      ...(namespace !== undefined && { container: inventory.container, namespace }),
      host: member.link?.agent.workload ?? "",
      ...(profile?.lacksClusterRoutes && { hasOldAgent: true }),
      ...(profile?.takesNodeRoutes && { takesNodeRoutes: true }),
    };
    const answer = yield* attempt(callService(names, "workload.report", report, { partition }));
    if (answer instanceof EffectFailed) return { code: "unavailable", problem: "", revision: 0n };
    const { error, problems, revision } = answer;
    // A list can change without a new report, so the workload's record shows that problem instead.
    const refusing = problems.find(({ refused, code }) => refused && code !== SERVICE_NOT_LISTED);
    return {
      code: error?.code ?? "",
      problem: error?.message ?? refusing?.message ?? "",
      revision,
      lacksService: problems.some(
        ({ refused, service }) => refused && inventory.confirmServices.includes(service),
      ),
    };
  }

  #handleAnswer(report: Report, { code, problem, revision, lacksService }: Answer): void {
    const { workload } = report.member.agent;
    const { outbox, tasks } = this.#context;
    if (TRANSIENT_CODES.has(code)) {
      outbox.count("ringwall_reports_total", { result: "retried" });
      tasks.start(this.#retry(report));
      return;
    }
    outbox.count("ringwall_reports_total", { result: code === "" ? "stored" : "refused" });
    this.#latest.delete(workload);
    if (report.registered !== undefined) {
      report.registered(code === "" ? "" : problem || code);
      return;
    }
    const { member } = report;
    if (code === "not_found") this.#buffer(member, report.inventory);
    // An unregistered workload already has its own state in STATUS.
    const isReported = problem !== "" && code !== "not_found";
    if (report.inventory.instance === "") {
      member.status.setReportProblem(isReported ? `report refused: ${problem}` : "");
    } else if (isReported) {
      // In STATUS, the refusal would remain after the cluster has published the pod's addresses.
      outbox.log("warn", "a node's report of a pod's addresses was refused", { workload, problem });
    }
    this.#listener.settled(member);
    const { confirmId } = report.inventory;
    if (code === "" && !lacksService && confirmId !== undefined && member.link === undefined)
      this.#listener.awaitsConfirmation(member, confirmId, revision);
  }

  *#retry(report: Report): Task<void> {
    const { workload } = report.member.agent;
    report.attempts += 1;
    const { attempts } = report;
    yield* pause(backoffMs(attempts - 1, RETRY_MS, RETRY_CAP_MS));
    if (this.#latest.get(workload) === report && report.attempts === attempts) this.#send(workload);
  }
}
