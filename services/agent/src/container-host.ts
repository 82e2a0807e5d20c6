import {
  type AgentDriver,
  type AgentLog,
  Containers,
  type ContainersDeps,
  describeDoubt,
  describeWaiting,
  noteContainers,
  readAdmittedProjects,
} from "@ringwall/agent";
import { messageOf } from "@ringwall/basics";
import {
  type ContainerNote,
  ContainerNoteKind,
  type ContainerNoteView,
  containerNotes,
  containerNoteView,
  ProblemKind,
  type ReportedFacts,
  type WorkloadPolicy,
} from "@ringwall/wire";
import type { Guests } from "./guests.ts";

const ON_A_NODE =
  "an agent with --pods follows no containers; leave this node out of the `hosts` of each Containers document";

/** The containers' part of the agent's `/status`. */
export interface ContainersView {
  /** True while the agent has a current list. */
  readonly followed: boolean;
  readonly projects: readonly string[];
  /** Why admitted containers may lack their rules; empty if they have them. */
  readonly problem: string;
  readonly notes: readonly ContainerNoteView[];
}

type Reporter = Pick<AgentDriver, "reportProblem" | "reportContainerNotes">;

/** Starts a host's guests when it first admits containers, and reports the state of those containers. */
export class ContainerHost {
  /** Undefined on a Kubernetes node. */
  readonly followed: Containers | undefined;
  readonly #log: AgentLog;
  #admitsOnNode = false;
  #agent: Reporter | undefined;
  #guests: Guests | undefined;
  /** Undefined once it has been called, or if the host has guests anyway. */
  #startGuests: (() => Promise<Guests>) | undefined;
  #starting: Promise<void> | undefined;
  #startError: string | undefined;
  #loggedProblem: string | undefined;

  private constructor(followed: Containers | undefined, log: AgentLog) {
    this.followed = followed;
    this.#log = log;
    followed?.watch(() => this.#update());
  }

  /** Without a `path`, the agent follows no containers. */
  static async start(
    deps: Omit<ContainersDeps, "path"> & { readonly path: string | undefined },
  ): Promise<ContainerHost> {
    const { path } = deps;
    const followed = path === undefined ? undefined : await Containers.start({ ...deps, path });
    return new ContainerHost(followed, deps.log);
  }

  /** Why admitted containers are not followed. Undefined if they are, or if none is admitted. */
  get problem(): string | undefined {
    const { followed } = this;
    if (followed === undefined) return this.#admitsOnNode ? ON_A_NODE : undefined;
    return (followed.projects.size > 0 && followed.problem) || undefined;
  }

  /** Takes the host's policy. The problems that follow from it are reported before this returns. */
  followPolicy(policy: WorkloadPolicy): void {
    if (this.followed === undefined) {
      this.#admitsOnNode = readAdmittedProjects(policy).size > 0;
      this.#update();
    } else this.followed.followPolicy(policy);
  }

  /** Keeps the fact `containers` current. `changed` must start a new session. */
  addFactsTo(facts: ReportedFacts, changed: () => void): void {
    const fact = () => (this.followed?.problem === "" ? "followed" : "ready");
    facts.containers = fact();
    this.followed?.watch(() => {
      if (facts.containers === fact()) return;
      facts.containers = fact();
      changed();
    });
  }

  /** Reports to `agent` from now on. Resolves once the stored guests of admitted containers are installed. */
  async attach(
    agent: Reporter,
    guests: Guests | undefined,
    startGuests: () => Promise<Guests>,
  ): Promise<void> {
    this.#agent = agent;
    if (guests === undefined) this.#startGuests = startGuests;
    else this.#follow(guests);
    this.#update();
    await this.#starting;
  }

  /** Reports the notes again, because unlisted neighbours come and go without an event. */
  refresh(): void {
    this.#agent?.reportContainerNotes(this.#notes);
  }

  view(): ContainersView {
    return {
      followed: this.followed?.problem === "",
      projects: [...(this.followed?.projects.keys() ?? [])],
      problem: this.problem ?? this.#waiting ?? "",
      notes: this.#notes.map(containerNoteView),
    };
  }

  async stop(): Promise<void> {
    this.#agent = undefined;
    await this.#starting;
    await this.followed?.stop();
  }

  get #waiting(): string | undefined {
    const { projects } = this.followed ?? {};
    if (!projects?.size) return undefined;
    return this.#startError ?? describeWaiting(projects, this.#guests?.enforcer.installed);
  }

  get #notes(): ContainerNote[] {
    const { followed } = this;
    const neighbours = this.#guests?.unlistedNeighbours ?? [];
    const unlisted = containerNotes(ContainerNoteKind.UNLISTED_NEIGHBOUR, neighbours);
    if (followed === undefined || followed.problem !== "") return unlisted;
    const listed = this.#guests?.fileAddresses ?? new Set();
    const { list, projects, known, closedByDoubt: closed } = followed;
    const containers = list.containers.filter((each) => !closed.includes(each));
    return [
      ...noteContainers({ ...list, containers }, projects, listed, [...known.values()]),
      ...containerNotes(ContainerNoteKind.CLOSED, closed.map(describeDoubt)),
      ...containerNotes(ContainerNoteKind.OPEN_NETWORK, this.#guests?.openNetworks ?? []),
      ...unlisted,
    ];
  }

  #follow(guests: Guests): void {
    this.#guests = guests;
    if (this.followed !== undefined) guests.enforcer.watch(() => this.#update());
  }

  #update(): void {
    const agent = this.#agent;
    if (agent === undefined) return;
    const { problem } = this;
    agent.reportProblem(ProblemKind.CONTAINERS_NOT_FOLLOWED, problem);
    agent.reportProblem(ProblemKind.CONTAINERS_WAITING, this.#waiting);
    agent.reportContainerNotes(this.#notes);
    if (problem !== this.#loggedProblem && problem !== undefined)
      this.#log("warn", "containers are not followed", { reason: problem });
    this.#loggedProblem = problem;
    const start = this.#startGuests;
    if (start === undefined || !this.followed?.projects.size) return;
    this.#startGuests = undefined;
    this.#starting = this.#start(start);
  }

  async #start(startGuests: () => Promise<Guests>): Promise<void> {
    try {
      this.#follow(await startGuests());
    } catch (thrown) {
      this.#startError = `cannot take guests: ${messageOf(thrown)}; restart the agent`;
      this.#log("error", "cannot take guests", { reason: messageOf(thrown) });
    }
    this.#update();
  }
}
