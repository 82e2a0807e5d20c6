import { create, toBinary } from "@bufbuild/protobuf";
import { attempt, EffectFailed, pause, type Task, yieldToMailbox } from "@ringwall/actor";
import { append, purgeHeaders } from "@ringwall/streams";
import {
  AgentState,
  EnforcementMode,
  fromHex,
  StatusPageSchema,
  StatusReason,
  type WorkloadStatus,
  WorkloadStatusSchema,
} from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import { DETAIL_LIMIT, PAGE_SIZE } from "../limits.ts";
import { parkedOf } from "../session/refusals.ts";
import type { Member } from "../session/session.ts";
import { fitGaps } from "./fit-gaps.ts";
import type { HeadLookup, HeadView } from "./head-view.ts";
import type { Listing } from "./session-status.ts";

/** A non-empty page is rewritten at least this often. */
const REFRESH_MS = 10_000;

/** Maximum number of page writes started in one step. */
const PAGES_PER_STEP = 2;

/** Debounce delay: a changed page is written once it has been unchanged for this long. */
const DEBOUNCE_MS = 250;

/** A page that keeps changing is written this long after its first change. */
const MAX_DELAY_MS = 2000;

/** Minimum interval between debounced writes of one page. */
const MIN_WRITE_INTERVAL_MS = 900;

/**
 * Maximum number of changed pages per `DEBOUNCE_MS` that are written before their refresh. In a large
 * fleet, churn keeps every page changed, and writing each at once would take a whole core.
 */
const EARLY_WRITES_PER_ROUND = 8;

/** One STATUS page: up to 256 members, and the timestamps that schedule its next write. */
class Page implements Listing {
  readonly index: number;
  readonly members = new Array<Member | undefined>(PAGE_SIZE).fill(undefined);
  readonly #nowMs: () => number;
  used = 0;
  isWriting = false;
  writtenMs = Number.NEGATIVE_INFINITY;
  /** Monotonic times of the first and the last change since the page was written. */
  #dirtyMs: number | undefined;
  #touchedMs = 0;

  constructor(index: number, nowMs: () => number) {
    this.index = index;
    this.#nowMs = nowMs;
  }

  touch(): void {
    this.#touchedMs = this.#nowMs();
    this.#dirtyMs ??= this.#touchedMs;
  }

  /** Marks the page as written. */
  clean(nowMs: number): void {
    this.#dirtyMs = undefined;
    this.writtenMs = nowMs;
  }

  needsRefresh(nowMs: number): boolean {
    return nowMs - this.writtenMs >= REFRESH_MS;
  }

  isDue(nowMs: number): boolean {
    if (this.#dirtyMs === undefined) return this.used > 0 && this.needsRefresh(nowMs);
    const isAtRest =
      nowMs - this.#touchedMs >= DEBOUNCE_MS && nowMs - this.writtenMs >= MIN_WRITE_INTERVAL_MS;
    return isAtRest || nowMs - this.#dirtyMs >= MAX_DELAY_MS;
  }
}

/**
 * Writes this gateway's members to STATUS, in pages of up to 256 workloads. Writes are debounced,
 * so a fleet-wide change does not rewrite pages while it is being delivered. Each page has at most
 * one write in flight.
 */
export class StatusPageWriter {
  readonly #context: GatewayContext;
  readonly #heads: HeadLookup;
  readonly #pages: Page[] = [];
  readonly #free: number[] = [];

  constructor(context: GatewayContext, heads: HeadLookup) {
    this.#context = context;
    this.#heads = heads;
  }

  /** Starts the write loop. */
  start(): void {
    this.#context.tasks.start(this.#run());
  }

  /** Assigns the member a position on a page. */
  add(member: Member): void {
    const place = this.#free.pop() ?? this.#grow();
    const page = this.#pages[Math.floor(place / PAGE_SIZE)];
    if (page !== undefined) {
      page.members[place % PAGE_SIZE] = member;
      page.used += 1;
      page.touch();
      member.status.setPage(page, place);
    }
  }

  /** Removes the member from its page. */
  remove({ status }: Member): void {
    const page = this.#pages[Math.floor(status.place / PAGE_SIZE)];
    if (page !== undefined) {
      page.members[status.place % PAGE_SIZE] = undefined;
      page.used -= 1;
      page.touch();
      this.#free.push(status.place);
      status.setPage(undefined, -1);
    }
  }

  /** Marks every page as dirty, after STATUS was lost. */
  touchAll(): void {
    for (const page of this.#pages) page.touch();
  }

  *#run(): Task<never> {
    for (;;) {
      yield* pause(DEBOUNCE_MS);
      for (const [index, page] of this.#duePages().entries()) {
        if (index > 0 && index % PAGES_PER_STEP === 0) yield* yieldToMailbox();
        this.#context.tasks.start(this.#write(page));
      }
    }
  }

  /** Returns the pages to write in this round. Those with the oldest stored copy go first. */
  #duePages(): Page[] {
    const { monotonicMs } = this.#context.moment();
    const due = this.#pages.filter((page) => !page.isWriting && page.isDue(monotonicMs));
    const early = due
      .filter((page) => !page.needsRefresh(monotonicMs))
      .sort((a, b) => a.writtenMs - b.writtenMs)
      .slice(0, EARLY_WRITES_PER_ROUND);
    return [...due.filter((page) => page.needsRefresh(monotonicMs)), ...early];
  }

  *#write(page: Page): Task<void> {
    const { names, instance, moment } = this.#context;
    const { monotonicMs, wallMs } = moment();
    const members = page.members.filter((member) => member !== undefined);
    const isEmpty = members.length === 0;
    page.clean(monotonicMs);
    page.isWriting = true;
    const write = append({
      stream: "STATUS",
      subject: names.status(instance, page.index),
      payload: isEmpty ? new Uint8Array() : this.#encodePage(members, wallMs),
      headers: isEmpty ? purgeHeaders() : {},
    });
    if ((yield* attempt(write)) instanceof EffectFailed) page.touch();
    page.isWriting = false;
  }

  #encodePage(members: readonly Member[], wallMs: number): Uint8Array {
    const { instance: gateway } = this.#context;
    const rows = members.map((member) => {
      const { workload, partition } = member.agent;
      return statusOf(member, gateway, this.#heads(workload, partition));
    });
    const workloads = fitGaps(rows);
    const seenUnixMs = BigInt(Math.trunc(wallMs));
    return toBinary(StatusPageSchema, create(StatusPageSchema, { gateway, seenUnixMs, workloads }));
  }

  #grow(): number {
    const first = this.#pages.length * PAGE_SIZE;
    const nowMs = () => this.#context.moment().monotonicMs;
    this.#pages.push(new Page(this.#pages.length, nowMs));
    for (let place = first + PAGE_SIZE - 1; place > first; place -= 1) this.#free.push(place);
    return first;
  }
}

const NO_POLICY = { version: 0, digest: "" };

/** Returns the policy that the agent has for a member. A guest's new instance starts without one. */
export function ackedOf({ sync, status }: Member): { version: number; digest: string } {
  return status.hasOutdatedInstance ? NO_POLICY : sync.has;
}

/** Builds a member's STATUS entry. */
export function statusOf(member: Member, gateway: string, head: HeadView): WorkloadStatus {
  const { agent, sync, presence, status, link } = member;
  const acked = ackedOf(member);
  const { reason, cause, detail } = status.reasonFields;
  // A plain literal is faster than `create`, which looks up each field by name. This runs for every
  // member after every change.
  return {
    $typeName: "ringwall.v1.WorkloadStatus",
    workload: agent.workload,
    state: status.state,
    reason,
    cause: cause.slice(0, DETAIL_LIMIT),
    detail: detail.slice(0, DETAIL_LIMIT),
    epoch: head.epoch,
    headVersion: BigInt(head.version),
    ackedVersion: BigInt(acked.version),
    ackedDigest: fromHex(acked.digest),
    parkedDigests: parkedOf(sync.refusals).map(fromHex),
    seenUnixMs: BigInt(Math.trunc(presence.seenUnixMs)),
    gateway,
    session: BigInt(agent.session),
    agentVersion: agent.profile.version,
    facts: link === undefined ? agent.profile.facts : {},
    driftCount: status.driftCount,
    mode: status.isEnforceable ? head.mode : EnforcementMode.UNSPECIFIED,
    ackedUnixMs: BigInt(Math.trunc(sync.ackedUnixMs)),
    flowsId: status.flowsId,
    flowsUntilUnixS: status.flowsUntilUnixS,
    schemaLevel: agent.profile.schemaLevel,
    host: link?.agent.workload ?? "",
    inputs: sync.inputs,
    guestGaps: [...status.guestGaps],
    foreignGuests: status.foreignGuests,
  };
}

/** Builds the status of a workload that has no session on any gateway. */
export function offlineStatus(workload: string, host: string, head: HeadView): WorkloadStatus {
  return create(WorkloadStatusSchema, {
    workload,
    host,
    state: AgentState.OFFLINE,
    reason: StatusReason.OTHER,
    detail: host === "" ? "no session" : `its host ${host} has no session`,
    epoch: head.epoch,
    headVersion: BigInt(head.version),
    mode: head.mode,
  });
}
