import { toBinary } from "@bufbuild/protobuf";
import { attempt, type Task } from "@ringwall/actor";
import { callService } from "@ringwall/bus";
import { type AdmittedProjects, readAdmittedProjects } from "@ringwall/rendered";
import { partitionOf } from "@ringwall/streams";
import {
  type InventoryReport,
  InventoryReportSchema,
  memoize,
  readHostFacts,
} from "@ringwall/wire";
import { CONTAINER_GUESTS_PER_HOST, containerGuestId } from "@ringwall/wire/node";
import type { Body } from "../content/body.ts";
import type { GatewayContext } from "../context.ts";
import { CONTAINER_REPORT_BYTES, CONTAINER_REPORTS_PER_HOST } from "../limits.ts";
import type { Logs } from "../logs/logs.ts";
import type { DownSender } from "../session/down-sender.ts";
import type { Reporter, ReportForwarder } from "../session/report-forwarder.ts";
import type { Guest, Session } from "../session/session.ts";
import type { GuestTable } from "./guest-table.ts";

/** Minimum time between two attempts to register or remove one guest. */
const RETRY_MS = 5000;

const projectsOf = memoize(({ policy }: Body) => readAdmittedProjects(policy));

/** The latest report about one guest, which is kept so that it can be sent again. */
interface KeptReport {
  readonly report: InventoryReport;
  readonly bytes: number;
  /** Who the report was last sent as, and with which namespace. */
  sent?: { readonly as: Reporter; readonly namespace: string };
  /** Why the registrar did not register the guest; empty if it has not refused. */
  refusal: string;
  /** Monotonic time before which the guest is not registered again. */
  retryAtMs: number;
}

interface HostState {
  /** From the host's head. Undefined until that is loaded. */
  projects: AdmittedProjects | undefined;
  isSynced: boolean;
  readonly reports: Map<string, KeptReport>;
  /** True if a report came while the host was not registered, and so was not kept. */
  hasMissedReports: boolean;
  /** The last guest whose report had no room. */
  dropped: string;
  /** Monotonic time before which no removals are requested. */
  removeAtMs: number;
}

interface ContainerGuestsDeps {
  readonly context: GatewayContext;
  readonly logs: Logs;
  readonly downs: DownSender;
  readonly guests: GuestTable;
  readonly reports: ReportForwarder;
}

/**
 * Registers the container guests that a host reports, if the markers of its policy admit their
 * project, and removes those whose project has no marker any more.
 */
export class ContainerGuests {
  readonly #deps: ContainerGuestsDeps;
  /** Only for sessions with markers, container guests or reports about them. */
  readonly #hosts = new WeakMap<Session, HostState>();

  constructor(deps: ContainerGuestsDeps) {
    this.#deps = deps;
  }

  /** Takes the body of a host's head. Heartbeats repeat this call, and so drive all retries. */
  handleHead(session: Session, body: Body, isSynced: boolean): void {
    const projects = projectsOf(body);
    if (this.#hosts.get(session)?.hasMissedReports === true)
      this.#deps.downs.requestReconnectAll(
        [session],
        "the gateway did not keep the agent's reports",
      );
    if (projects.size + this.#members(session).size === 0 && !this.#hosts.has(session)) return;
    Object.assign(this.#stateOf(session), { projects, isSynced });
    this.review(session);
  }

  /** Takes a host's report about a guest. Returns false if it is not about containers. */
  handleReport(session: Session, id: string, given: InventoryReport): boolean {
    const { context, logs } = this.#deps;
    const host = session.agent.workload;
    const former = this.#hosts.get(session)?.reports.get(id);
    if (former !== undefined) this.#drop(session, id, former);
    if (given.container === undefined) return false;
    if (id !== containerGuestId(host, given.container)) {
      context.outbox.count("ringwall_foreign_guests_total");
      return true;
    }
    const state = this.#stateOf(session);
    if (!logs.registry.has(host)) {
      state.hasMissedReports = true;
      return true;
    }
    // These fields describe a host or a pod.
    const report = {
      ...given,
      attributes: {},
      instance: "",
      draining: false,
      drainedServices: [],
      confirmId: undefined,
    };
    const bytes = toBinary(InventoryReportSchema, report).length;
    const total = [...state.reports.values()].reduce((sum, each) => sum + each.bytes, bytes);
    if (state.reports.size < CONTAINER_REPORTS_PER_HOST && total <= CONTAINER_REPORT_BYTES) {
      state.reports.set(id, { report, bytes, refusal: "", retryAtMs: 0 });
      if (state.dropped === id) state.dropped = "";
    } else {
      state.dropped = id;
    }
    this.review(session);
    return true;
  }

  /** Cancels the registrations of a session that has ended. */
  forget(session: Session): void {
    for (const [id, kept] of this.#hosts.get(session)?.reports ?? []) this.#drop(session, id, kept);
    this.#hosts.delete(session);
  }

  /** Sends the requests that are due for a host, and updates its status. */
  review(session: Session): void {
    const { logs, guests } = this.#deps;
    const state = this.#hosts.get(session);
    const projects = state?.projects;
    if (state === undefined || projects === undefined || !session.presence.isOpen) return;
    if (logs.loading !== "" || !logs.registry.has(session.agent.workload)) return;
    if (state.isSynced) this.#removeWithdrawn(session, state, projects);
    const problems = [agentProblem(session)];
    if (state.dropped !== "") problems.push(`${state.dropped}: the host's reports are too large`);
    let room = CONTAINER_GUESTS_PER_HOST - this.#members(session).size;
    for (const [id, kept] of state.reports) {
      const project = projects.get(kept.report.container?.project ?? "");
      const namespace = project?.namespace ?? "";
      const isOwn = this.#members(session).has(id);
      const member = isOwn ? guests.of(session)?.members.get(id) : undefined;
      if (member !== undefined) this.#update(member, kept, namespace);
      if (isOwn) continue;
      const mayRegister = project !== undefined && !project.isWithdrawn;
      // A guest without containers that was removed, or has no room, stays away.
      const wasRemoved = kept.sent !== undefined && "placement" in kept.sent.as;
      if (kept.report.addresses.length === 0 && (wasRemoved || room <= 1)) {
        this.#drop(session, id, kept);
      } else if (project?.isWithdrawn && kept.report.addresses.length > 0) {
        problems.push(`${id}: no Containers document admits its project any more`);
      } else if (mayRegister && room <= 0) {
        problems.push(
          `${id}: its host has ${CONTAINER_GUESTS_PER_HOST} container guests, which is the limit`,
        );
      } else if (mayRegister) {
        this.#register(session, id, kept, namespace);
        if (kept.refusal === "") room -= 1;
        else problems.push(`${id}: ${kept.refusal}`);
      }
    }
    const problem = projects.size === 0 ? undefined : problems.find((each) => each !== "");
    session.status.setContainerProblem(problem);
  }

  #stateOf(session: Session): HostState {
    const state = this.#hosts.get(session) ?? {
      projects: undefined,
      isSynced: false,
      reports: new Map(),
      hasMissedReports: false,
      dropped: "",
      removeAtMs: 0,
    };
    this.#hosts.set(session, state);
    return state;
  }

  /** Returns the ids of a host's registered container guests. */
  #members({ agent }: Session): ReadonlySet<string> {
    return this.#deps.logs.registry.guests.containersOf(agent.workload);
  }

  #drop(session: Session, id: string, { sent }: KeptReport): void {
    this.#hosts.get(session)?.reports.delete(id);
    if (sent !== undefined) this.#deps.reports.forget(sent.as);
  }

  #update(member: Guest, kept: KeptReport, namespace: string): void {
    if (kept.sent?.as === member && kept.sent.namespace === namespace) return;
    Object.assign(kept, { sent: { as: member, namespace }, refusal: "", retryAtMs: 0 });
    this.#deps.reports.add(member, kept.report, namespace);
  }

  #register(session: Session, id: string, kept: KeptReport, namespace: string): void {
    const { context, reports } = this.#deps;
    if (context.moment().monotonicMs < kept.retryAtMs) return;
    const agent = { ...session.agent, workload: id };
    const applicant = { agent, link: session };
    kept.sent = { as: applicant, namespace };
    kept.retryAtMs = Number.POSITIVE_INFINITY;
    reports.register(applicant, kept.report, namespace, (refusal) => {
      kept.refusal = refusal;
      kept.retryAtMs = context.moment().monotonicMs + RETRY_MS;
      this.review(session);
    });
  }

  #removeWithdrawn(session: Session, state: HostState, projects: AdmittedProjects): void {
    const { context, logs, guests } = this.#deps;
    const { monotonicMs } = context.moment();
    if (monotonicMs < state.removeAtMs || logs.held !== "") return;
    // After a restore, only the host may know that a guest is enforced.
    const isOpen = (id: string) => guests.of(session)?.members.get(id)?.sync.enforces === false;
    const ids = [...this.#members(session)].filter(
      (id) => !projects.has(logs.registry.guests.get(id)?.project ?? "") && isOpen(id),
    );
    if (ids.length > 0) state.removeAtMs = monotonicMs + RETRY_MS;
    for (const id of ids) context.tasks.start(this.#remove(id, session.agent.workload));
  }

  /** A gateway may not deregister workloads, so it reports that the guest is withdrawn. */
  *#remove(id: string, host: string): Task<void> {
    const { names } = this.#deps.context;
    const request = { id, host, isWithdrawn: true };
    yield* attempt(callService(names, "workload.report", request, { partition: partitionOf(id) }));
  }
}

/** Returns why an agent cannot protect containers at all, or "". */
function agentProblem({ agent }: Session): string {
  const { notEnforcing, knowsContainers } = readHostFacts(agent.profile.facts);
  if (notEnforcing !== undefined)
    return "the agent filters no packets; start it with --backend nftables";
  return knowsContainers ? "" : "the agent does not support containers; upgrade it";
}
