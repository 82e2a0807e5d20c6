import { fromBinary, toBinary } from "@bufbuild/protobuf";
import { attempt, EffectFailed, pause, type Task, TaskQueue } from "@ringwall/actor";
import { askService } from "@ringwall/bus";
import { type InventoryReport, InventoryReportSchema, WorkloadSource } from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import type { RegistryIds } from "../logs/registry-ids.ts";
import type { Session } from "./session.ts";

/** Reports that wait for the registrar's answer at the same time. */
const WINDOW = 256;
/** Largest report that is kept for an id which any host may have made up. */
const UNKNOWN_BYTES = 8 * 1024;
const RETRY_MS = 1000;
const RETRY_CAP_MS = 15_000;
/** Answers after which another attempt may end differently. */
const PASSING = new Set(["unavailable", "held", "conflict"]);

interface Report {
  readonly session: Session;
  readonly inventory: InventoryReport;
  attempts: number;
}

/** What the registrar said; without a code it stored the report. */
interface Answer {
  readonly code: string;
  readonly problem: string;
}

/** Reports of agents on their way to the registrar: the latest of each, a bounded number at a time. */
export class Reports {
  readonly #context: GatewayContext;
  readonly #registry: RegistryIds;
  readonly #settled: (session: Session) => void;
  readonly #queue: TaskQueue;
  /** The latest reports that are not settled, by workload. */
  readonly #latest = new Map<string, Report>();
  /** Workloads whose latest report is being sent, or waits for its turn. */
  readonly #queued = new Set<string>();
  /** Reports of workloads that the registry does not know: they are sent once it does. */
  readonly #unknown = new WeakMap<Session, Uint8Array | "not-kept">();

  /** `settled` hears of sessions whose report was stored or refused. */
  constructor(context: GatewayContext, registry: RegistryIds, settled: (session: Session) => void) {
    this.#context = context;
    this.#registry = registry;
    this.#settled = settled;
    this.#queue = new TaskQueue(context.tasks, WINDOW);
  }

  /** Reports that are not answered yet. */
  get size(): number {
    return this.#latest.size;
  }

  /** Takes an agent's report; one of the same agent that is not settled yet gives way. */
  add(session: Session, inventory: InventoryReport): void {
    const { workload } = session.agent;
    if (this.#registry.has(workload)) {
      this.#unknown.delete(session);
      this.#latest.set(workload, { session, inventory, attempts: 0 });
      this.#send(workload);
    } else {
      this.#putAside(session, inventory);
    }
  }

  /**
   * The registry has a record of a workload: what its agent reported before is sent now, however long
   * the next attempt would have been put off. False if the agent has to say it again.
   */
  known(session: Session): boolean {
    const kept = this.#unknown.get(session);
    if (kept instanceof Uint8Array) this.add(session, fromBinary(InventoryReportSchema, kept));
    else this.#send(session.agent.workload);
    return kept !== "not-kept";
  }

  /** Forgets what a session that has ended reported. */
  forget(session: Session): void {
    const { workload } = session.agent;
    if (this.#latest.get(workload)?.session === session) this.#latest.delete(workload);
  }

  #putAside(session: Session, inventory: InventoryReport): void {
    const bytes = toBinary(InventoryReportSchema, inventory);
    this.#unknown.set(session, bytes.length <= UNKNOWN_BYTES ? bytes : "not-kept");
    this.forget(session);
  }

  #send(workload: string): void {
    if (this.#queued.has(workload) || !this.#latest.has(workload)) return;
    this.#queued.add(workload);
    this.#queue.add(() => this.#settle(workload));
  }

  /** Sends the latest report. One that came meanwhile queues anew: nobody keeps a place by talking. */
  *#settle(workload: string): Task<void> {
    const report = this.#latest.get(workload);
    const answer = report && (yield* this.#ask(report));
    this.#queued.delete(workload);
    if (answer && this.#latest.get(workload) === report) this.#takeAnswer(report, answer);
    else this.#send(workload);
  }

  *#ask({ session, inventory }: Report): Task<Answer> {
    const { names } = this.#context;
    const { workload, partition } = session.agent;
    const { addresses, services, annotations, outbounds, attributes, draining } = inventory;
    const report = {
      ...{ addresses, services, annotations, outbounds, attributes, draining },
      id: workload,
      source: WorkloadSource.AGENT,
      speaker: session.agent.key,
      // Joining creates a workload, or an operator does; its agent never does.
      existingOnly: true,
    };
    const answer = yield* attempt(askService(names, "workload.report", report, { partition }));
    if (answer instanceof EffectFailed) return { code: "unavailable", problem: "" };
    const { error, problems } = answer;
    const refusing = problems.find(({ refused }) => refused);
    return { code: error?.code ?? "", problem: error?.message ?? refusing?.message ?? "" };
  }

  #takeAnswer(report: Report, { code, problem }: Answer): void {
    const { session } = report;
    const { workload } = session.agent;
    const { outbox, tasks } = this.#context;
    if (PASSING.has(code)) {
      outbox.count("ringwall_reports_total", { result: "retried" });
      tasks.start(this.#sendAgain(report));
      return;
    }
    outbox.count("ringwall_reports_total", { result: code === "" ? "stored" : "refused" });
    this.#latest.delete(workload);
    if (code === "not_found") this.#putAside(session, report.inventory);
    // An unknown workload has a state of its own.
    const isShown = problem !== "" && code !== "not_found";
    session.shown.reported(isShown ? `report refused: ${problem}` : "");
    this.#settled(session);
  }

  *#sendAgain(report: Report): Task<void> {
    const { workload } = report.session.agent;
    report.attempts += 1;
    const { attempts } = report;
    yield* pause(Math.min(RETRY_CAP_MS, RETRY_MS * 2 ** Math.min(attempts - 1, 10)));
    if (this.#latest.get(workload) === report && report.attempts === attempts) this.#send(workload);
  }
}
