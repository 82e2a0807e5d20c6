import { isDeepStrictEqual } from "node:util";
import type { Clock } from "@ringwall/actor";
import { messageOf, Semaphore } from "@ringwall/basics";
import type { FoundTable } from "@ringwall/guest-tables";
import { type AdmittedProjects, readAdmittedProjects } from "@ringwall/rendered";
import type { Container, ContainerList, WorkloadPolicy } from "@ringwall/wire";
import {
  type BindingInputs,
  type ContainerPlan,
  canonicalAddress,
  type LocalGuest,
} from "../guests/bindings.ts";
import type { AgentLog } from "../runtime/agent-log.ts";
import { Builds } from "./builds.ts";
import { enforcedNetworks, findNatsNetworks } from "./closed-networks.ts";
import { coveredGuests } from "./container-gaps.ts";
import { problemOf } from "./container-list.ts";
import {
  type ContainerMemory,
  ContainerMemoryFile,
  confirmedByKernel,
  NO_CONTAINERS,
} from "./container-memory.ts";
import { holderOfContainer, planContainers, rememberGuests } from "./container-plan.ts";
import { findClosedByDoubt } from "./doubted-containers.ts";
import { watchContainerList } from "./list-watcher.ts";

export interface ContainersDeps {
  /** The host's workload id. */
  readonly host: string;
  readonly stateDir: string;
  /** Where the follower writes its list. */
  readonly path: string;
  /** The prefixes of `--routed`. Default: none. */
  readonly routedPool?: readonly string[];
  /** Returns the TCP ports on which this agent reaches NATS. Default: none. */
  readonly natsPorts?: () => readonly number[];
  readonly log: AgentLog;
  readonly clock: Pick<Clock, "after">;
}

/**
 * Knows which projects a host admits, and which containers it runs. While there is no current list,
 * the last one counts, and `problem` says so. Nothing is stored until a project is admitted.
 */
export class Containers {
  readonly builds: Builds;
  readonly #deps: ContainersDeps;
  readonly #file: ContainerMemoryFile;
  readonly #saves = new Semaphore(1);
  readonly #listeners = new Set<() => void>();
  #memory = NO_CONTAINERS;
  /** The list of an earlier process, until `confirmWith` has checked it. */
  #unconfirmed: ContainerList | undefined;
  #problem = "";
  /** The runs in the list whose addresses the registry has had. */
  #reportedRuns: ReadonlySet<string> = new Set();
  #isStored = false;
  #hasPolicy = false;
  #saveError = "";
  #unwatch: (() => void) | undefined;

  private constructor(deps: ContainersDeps) {
    this.#deps = deps;
    this.#file = new ContainerMemoryFile(deps.stateDir);
    this.builds = new Builds(deps.path, () => this.#notify());
  }

  /** Reads the stored state and the list, and follows the list from now on. Never rejects. */
  static async start(deps: ContainersDeps): Promise<Containers> {
    const containers = new Containers(deps);
    await containers.#start();
    return containers;
  }

  get projects(): AdmittedProjects {
    return this.#memory.projects;
  }

  /** The last current list. */
  get list(): ContainerList {
    return this.#memory.list;
  }

  /** The guests that have had containers on this host. */
  get known(): ContainerMemory["known"] {
    return this.#memory.known;
  }

  /** Why `list` may be out of date, with the fix. Empty if it is current. */
  get problem(): string {
    return this.#problem;
  }

  /** The containers that are closed, because their labels are in doubt. */
  get closedByDoubt(): readonly Container[] {
    const { list, projects, known } = this.#memory;
    return findClosedByDoubt(list, projects, enforcedNetworks(list, projects, [...known.values()]));
  }

  /** True if this host has admitted a project, and `forget` has not been called since. */
  get isStored(): boolean {
    return this.#isStored;
  }

  /** Calls `changed` whenever anything may have changed. */
  watch(changed: () => void): void {
    this.#listeners.add(changed);
  }

  /** Takes the host's stored policy, and then each one that is installed. */
  followPolicy(policy: WorkloadPolicy): void {
    const before = this.#memory;
    const policyVersion = Number(policy.version);
    // The store falls back on an older policy if the latest is damaged.
    const isOutdated = !this.#hasPolicy && policyVersion < before.policyVersion;
    this.#hasPolicy = true;
    const projects = readAdmittedProjects(policy);
    if (isOutdated && before.projects.size > 0) return;
    if (!isDeepStrictEqual(projects, before.projects)) this.#update({ projects, policyVersion });
  }

  /** Takes the inputs of the installed table, for the addresses that the registry has. */
  followRegistry(
    inputs: Pick<BindingInputs, "list" | "restored" | "containers"> | undefined,
  ): void {
    if (inputs === undefined || inputs.list.isRestored) return;
    const known = new Map(this.#memory.known);
    const covered = coveredGuests(this.#deps.host, this.list);
    let hasChanged = this.#followReportedRuns(inputs);
    for (const [id, guest] of known) {
      const held = inputs.list.guests.get(id);
      if (held !== undefined && inputs.restored.has(held)) continue;
      const isRegistered = held !== undefined && !held.isDeparted;
      if (!isRegistered && covered.has(id)) {
        known.delete(id);
        hasChanged = true;
        continue;
      }
      const addresses = isRegistered ? held.addresses : [];
      const registered = addresses.flatMap((each) => canonicalAddress(each) ?? []).sort();
      if (registered.join() === guest.registered.join()) continue;
      known.set(id, { ...guest, registered });
      hasChanged = true;
    }
    if (hasChanged) this.#update({ known });
  }

  /** Keeps only those containers of an earlier process that the table in the kernel still binds. */
  confirmWith(found: FoundTable | undefined): void {
    const list = this.#unconfirmed;
    this.#unconfirmed = undefined;
    if (list !== undefined) this.#update({ list: confirmedByKernel(list, this.#deps.host, found) });
  }

  /** Returns what the containers add to the table. Undefined while no project is admitted. */
  plan(
    inFile: readonly LocalGuest[],
    { networks, alwaysCloses }: Pick<BindingInputs, "networks" | "alwaysCloses">,
  ): ContainerPlan | undefined {
    if (this.projects.size === 0) return undefined;
    const listed = new Map(
      inFile.flatMap(({ workload, addresses }) => addresses.map((each) => [each, workload])),
    );
    const [host, problem] = [this.#deps.host, this.#problem];
    const settings = {
      listed,
      guestNetworks: networks,
      alwaysCloses,
      routedPool: this.#deps.routedPool,
      reportedRuns: this.#reportedRuns,
    };
    const withBuilds = this.builds.addTo(this.list);
    return planContainers({ ...this.#memory, ...withBuilds, ...settings, host, problem });
  }

  /** Deletes the stored state of a host that admits no project. */
  async forget(): Promise<void> {
    this.#isStored = false;
    this.#memory = { ...this.#memory, known: new Map() };
    await this.#saves.run(() => this.#file.remove());
  }

  /** Stops following the list, and waits for a save in progress. */
  stop(): Promise<void> {
    this.#unwatch?.();
    this.#listeners.clear();
    return this.#saves.run(() => Promise.resolve());
  }

  async #start(): Promise<void> {
    const { path, clock, log } = this.#deps;
    try {
      const stored = await this.#file.load();
      this.#isStored = stored !== undefined;
      this.#unconfirmed = stored?.list;
      this.#memory = stored ?? NO_CONTAINERS;
    } catch (thrown) {
      this.#isStored = true;
      log("error", "error while restoring the stored containers", { fault: messageOf(thrown) });
    }
    this.#unwatch = await watchContainerList(path, clock, {
      loaded: (list) => {
        this.#unconfirmed = undefined;
        this.#problem = problemOf(list);
        this.#update({ list });
        void this.builds.prune();
      },
      failed: (problem) => {
        this.#problem = problem;
        this.#update({});
      },
    });
  }

  /** Returns true if an ended job has now been reported. */
  #followReportedRuns({ list, containers }: Pick<BindingInputs, "list" | "containers">): boolean {
    const before = this.#reportedRuns;
    const isReported = (container: Container): boolean => {
      const held = list.guests.get(holderOfContainer(this.#deps.host, container));
      const registered = held?.addresses.map(canonicalAddress);
      return (
        registered !== undefined &&
        container.addresses.every(
          (each) => registered.includes(each) && containers?.runs.get(each) === container.run,
        )
      );
    };
    const { containers: running, ended } = this.list;
    const reported = [...running, ...ended].filter(
      (each) => before.has(each.run) || isReported(each),
    );
    this.#reportedRuns = new Set(reported.map(({ run }) => run));
    return ended.some(({ run }) => this.#reportedRuns.has(run) && !before.has(run));
  }

  #update(change: Partial<ContainerMemory>): void {
    const next = { ...this.#memory, ...change };
    const known = rememberGuests({ ...next, host: this.#deps.host }, this.#memory.list);
    const natsNetworks =
      findNatsNetworks(next.list, this.#deps.natsPorts?.() ?? []) ?? next.natsNetworks;
    this.#memory = { ...next, known, natsNetworks };
    this.#notify();
    this.#isStored ||= next.projects.size > 0;
    if (next.projects.size > 0 || change.projects) void this.#saves.run(() => this.#save());
  }

  #notify(): void {
    for (const changed of this.#listeners) changed();
  }

  /** The next list repeats a failed save. An outdated file opens nothing, because of `confirmWith`. */
  async #save(): Promise<void> {
    const before = this.#saveError;
    this.#saveError = await this.#file.save(this.#memory).then(() => "", messageOf);
    if (this.#saveError === "" || this.#saveError === before) return;
    this.#deps.log("warn", "cannot store the list of containers", { reason: this.#saveError });
  }
}
