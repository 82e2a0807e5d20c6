import {
  AgentState,
  type ContainerNote,
  encodeReason,
  type GuestGap,
  type Heartbeat,
  type Inputs,
  isSameContainerNotes,
  isSameGuestGaps,
  isSameSourceDrops,
  leavesPolicyIncomplete,
  PROBLEM_REASONS,
  ProblemKind,
  type ReasonFields,
  type SourceDrops,
  StatusReason,
  shortenContainerNotes,
} from "@ringwall/wire";

/** States that say less about a workload than the fact that its rules may not be in force. */
const REPLACEABLE_STATES: ReadonlySet<AgentState> = new Set([
  AgentState.SYNCED,
  AgentState.PENDING,
  AgentState.DEGRADED,
]);

/** How far a guest's rules are in force. */
export interface GuestCoverage {
  /** Why they may not be in force; empty if they are. */
  readonly cause: string;
  /** False if the guest's own host gives a cause. Only that may hold up a rollout. */
  readonly isEnforceable: boolean;
  readonly gaps: readonly GuestGap[];
}

const COVERED: GuestCoverage = { cause: "", isEnforceable: true, gaps: [] };

const NO_DROPS: readonly SourceDrops[] = [];
const NO_NOTES: readonly ContainerNote[] = [];
const NO_PROBLEMS: ReadonlyMap<ProblemKind, string> = new Map();

/** The part of STATUS that lists a member. */
export interface Listing {
  /** Notes that a member's row has changed. */
  touch(workload: string): void;
}

type FlowPosition = Pick<Heartbeat, "flowsId" | "flowsUntilUnixS">;

/** A member's state as shown in STATUS. Visible changes are reported to its listing. */
export class SessionStatus {
  #state: AgentState = AgentState.PENDING;
  #reason: StatusReason = StatusReason.OTHER;
  #text = "";
  /** Addresses of a second live agent with the same identity; undefined if there is none. */
  #duplicate: string | undefined;
  #coverage = COVERED;
  #sourceDrops = NO_DROPS;
  #containerNotes = NO_NOTES;
  /** The cause of each problem that the agent reports for this member. */
  #problems = NO_PROBLEMS;
  /** Why the gateway cannot deliver policies for the containers that a host's policy admits. */
  #containerProblem: string | undefined;
  /** True for a node whose pods wait for the agent without a boot gate. */
  #requiresPlugin = false;
  /** The guests of other hosts that a host lists, by id. */
  #foreignGuests: Map<string, GuestGap> | undefined;
  /** See `WorkloadStatus.closingInputs`. */
  closingInputs: Inputs | undefined;
  /** True if the policy that the host has for a guest belongs to an earlier instance. */
  hasOutdatedInstance = false;
  driftCount = 0n;
  /**
   * The id of the host's newest page of flows, and the time up to which it covers all new flows.
   */
  flowsId = 0n;
  flowsUntilUnixS = 0n;
  /** For a guest: true if `flowsUntilUnixS` advances with its host's `guestFlowsUntilUnixS`. */
  sharesFlowsUntil = false;
  guestFlowsUntilUnixS = 0n;
  #nextGuestFlows: { readonly untilUnixS: bigint; readonly reportedMs: number } | undefined;
  /** Why the registrar refused the last report; empty if it did not. */
  reportProblem = "";
  #listing: Listing | undefined;
  #workload = "";
  /** A host's position across this gateway's STATUS pages; -1 if it has none. */
  place = -1;
  /** The number under which a guest's host acknowledges for it; 0 if it does not. See `GuestMarkTracker`. */
  ticket = 0;

  /** A workload that is otherwise synced is DEGRADED by a duplicate, a lack of enforcement or a problem. */
  get state(): AgentState {
    const isDegraded = this.#showsDuplicate || this.#showsNotEnforced || this.#showsProblem;
    return isDegraded ? AgentState.DEGRADED : this.#state;
  }

  get reasonFields(): ReasonFields {
    const { cause } = this.#coverage;
    if (this.#showsNotEnforced) return encodeReason(StatusReason.NOT_ENFORCED, cause);
    const own = encodeReason(this.#reason, this.#text);
    // Whatever the state, clients and other gateways must learn that a guest is not enforced.
    if (cause !== "" && this.#state !== AgentState.OFFLINE) {
      return encodeReason(StatusReason.NOT_ENFORCED, `${cause}; ${own.detail}`);
    }
    if (this.#showsDuplicate && !this.#showsUnverified)
      return encodeReason(StatusReason.DUPLICATE, this.#duplicate ?? "");
    if (!this.#showsProblem) return own;
    for (const [kind, reason] of PROBLEM_REASONS) {
      const problem = this.#allProblems.get(kind);
      if (problem !== undefined) return encodeReason(reason, problem);
    }
    return own;
  }

  /** True if the state is SYNCED, or would be without the problems that the agent reports. */
  get enforcesLatestPolicy(): boolean {
    return this.#state === AgentState.SYNCED && !this.#showsDuplicate && !this.#showsNotEnforced;
  }

  get #showsProblem(): boolean {
    return this.#showsUnverified || (this.#allProblems.size > 0 && this.enforcesLatestPolicy);
  }

  get #showsUnverified(): boolean {
    const isUnverified = this.#problems.has(ProblemKind.RULES_NOT_VERIFIED);
    return isUnverified && REPLACEABLE_STATES.has(this.#state);
  }

  get #allProblems(): ReadonlyMap<ProblemKind, string> {
    const found = this.#containerProblem;
    if (found === undefined && !this.#requiresPlugin) return this.#problems;
    const all = new Map(this.#problems);
    if (found !== undefined) all.set(ProblemKind.CONTAINERS_NOT_FOLLOWED, found);
    if (this.#requiresPlugin) all.delete(ProblemKind.PODS_OPEN_AT_BOOT);
    return all;
  }

  get problems(): ProblemKind[] {
    return [...this.#allProblems.keys()];
  }

  /** False if the acknowledged policy is not wholly in force, so that no rollout may count it. */
  get isWhollyInForce(): boolean {
    return this.isEnforceable && !this.problems.some(leavesPolicyIncomplete);
  }

  get hasDuplicate(): boolean {
    return this.#duplicate !== undefined;
  }

  get #showsDuplicate(): boolean {
    return this.hasDuplicate && this.#state === AgentState.SYNCED;
  }

  get isEnforceable(): boolean {
    return this.#coverage.isEnforceable;
  }

  get #showsNotEnforced(): boolean {
    return this.#coverage.cause !== "" && REPLACEABLE_STATES.has(this.#state);
  }

  get guestGaps(): readonly GuestGap[] {
    return this.#coverage.gaps;
  }

  get foreignGuests(): GuestGap[] {
    return [...(this.#foreignGuests?.values() ?? [])];
  }

  get sourceDrops(): readonly SourceDrops[] {
    return this.#sourceDrops;
  }

  setSourceDrops(next = NO_DROPS): void {
    if (isSameSourceDrops(this.#sourceDrops, next)) return;
    this.#sourceDrops = next;
    this.touch();
  }

  get containerNotes(): readonly ContainerNote[] {
    return this.#containerNotes;
  }

  /** Takes an agent's notes, of any size. */
  setContainerNotes(reported: readonly ContainerNote[]): void {
    const next = shortenContainerNotes(reported);
    if (isSameContainerNotes(this.#containerNotes, next)) return;
    this.#containerNotes = next;
    this.touch();
  }

  setCoverage(next: GuestCoverage): void {
    const { cause, isEnforceable, gaps } = this.#coverage;
    const isSame = cause === next.cause && isEnforceable === next.isEnforceable;
    if (isSame && isSameGuestGaps(gaps, next.gaps)) return;
    this.#coverage = next;
    this.touch();
  }

  /** Sets or clears a host's listing of another host's guest. Returns true if that is a change. */
  setForeignGuest(guest: string, listing: GuestGap | undefined): boolean {
    if (this.#foreignGuests?.get(guest) === listing) return false;
    this.#foreignGuests ??= new Map();
    if (listing === undefined) this.#foreignGuests.delete(guest);
    else this.#foreignGuests.set(guest, listing);
    this.touch();
    return true;
  }

  setClosingInputs(inputs: Inputs | undefined): void {
    if (this.closingInputs === inputs) return;
    this.closingInputs = inputs;
    this.touch();
  }

  setOutdatedInstance(isOutdated: boolean): void {
    if (this.hasOutdatedInstance !== isOutdated) {
      this.hasOutdatedInstance = isOutdated;
      this.touch();
    }
  }

  /** Sets the addresses of the duplicate agent, or clears them. */
  setDuplicate(addresses: string | undefined): void {
    if (this.#duplicate !== addresses) {
      this.#duplicate = addresses;
      this.touch();
    }
  }

  /** Sets the cause of a problem, or clears the problem. */
  setProblem(kind: ProblemKind, cause: string | undefined): void {
    if (this.#problems.get(kind) === cause) return;
    const problems = new Map(this.#problems);
    if (cause === undefined) problems.delete(kind);
    else problems.set(kind, cause);
    this.#problems = problems;
    this.touch();
  }

  setRequiresPlugin(requires: boolean): void {
    if (this.#requiresPlugin === requires) return;
    this.#requiresPlugin = requires;
    this.touch();
  }

  setContainerProblem(cause: string | undefined): void {
    if (this.#containerProblem === cause) return;
    this.#containerProblem = cause;
    this.touch();
  }

  /** Sets the agent's state, and why it is in that state. */
  setState(state: AgentState, text: string, reason: StatusReason = StatusReason.OTHER): void {
    if (this.#state !== state || this.#text !== text || this.#reason !== reason) {
      this.#state = state;
      this.#text = text;
      this.#reason = reason;
      this.touch();
    }
  }

  setTicket(ticket: number): void {
    this.ticket = ticket;
  }

  endTicket(): void {
    if (this.ticket > 0) this.touch();
  }

  /** Moves a guest with a ticket between SYNCED and PENDING. Its row stays as it is. */
  setProgress(state: typeof AgentState.SYNCED | typeof AgentState.PENDING): void {
    this.#state = state;
  }

  /** Sets the number of times that the host's rules had drifted and were repaired. */
  setDriftCount(count: bigint): void {
    if (this.driftCount !== count) {
      this.driftCount = count;
      this.touch();
    }
  }

  /** Stores the heartbeat's flow position. It is published with the page's ten-second refresh. */
  setFlowPosition({ flowsId, flowsUntilUnixS }: FlowPosition): void {
    this.flowsId = flowsId;
    this.flowsUntilUnixS = flowsUntilUnixS;
  }

  /** Stores a guest's flow position. Its row stays as it is if its host's row implies the change. */
  setGuestFlowPosition(position: FlowPosition, isShared: boolean): void {
    const advance = position.flowsUntilUnixS - this.flowsUntilUnixS;
    const isSamePage = position.flowsId === this.flowsId && isShared === this.sharesFlowsUntil;
    const isImplied = isSamePage && (isShared ? advance >= 0n : advance === 0n);
    this.setFlowPosition(position);
    this.sharesFlowsUntil = isShared;
    if (!isImplied) this.touch();
  }

  /** Stores the watermark that a host's guests share. A later time waits for its release. */
  setGuestFlowsUntil(untilUnixS: bigint, reportedMs: number): void {
    if (untilUnixS < this.guestFlowsUntilUnixS) this.guestFlowsUntilUnixS = untilUnixS;
    if (untilUnixS === this.#nextGuestFlows?.untilUnixS) return;
    this.#nextGuestFlows = { untilUnixS, reportedMs };
  }

  /**
   * Shows the shared watermark once STATUS has the guests' rows from the same report. Before that,
   * readers would apply it to guests whose new flows they do not know of.
   */
  releaseGuestFlowsUntil(storedBeforeMs: number): void {
    const next = this.#nextGuestFlows;
    if (next && next.reportedMs < storedBeforeMs) this.guestFlowsUntilUnixS = next.untilUnixS;
  }

  /** Sets the registrar's reason for refusing a report, or "". It is shown only while synced. */
  setReportProblem(problem: string): void {
    this.reportProblem = problem;
  }

  /** Marks the row as changed, for changes outside this object such as a new version. Ends the ticket. */
  touch(): void {
    this.ticket = 0;
    this.#listing?.touch(this.#workload);
  }

  list(listing: Listing, workload: string, place = -1): void {
    this.#listing = listing;
    this.#workload = workload;
    this.place = place;
    this.touch();
  }

  unlist(): void {
    this.touch();
    this.#listing = undefined;
    this.place = -1;
  }
}
