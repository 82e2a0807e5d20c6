import { equals } from "@bufbuild/protobuf";
import {
  commitsNewestFirst,
  convergenceOf,
  type LiveConfiguration,
  latestServerReport,
  listServices,
  liveConfiguration,
  type Operator,
  readClusterStatus,
  unwrapResponse,
} from "@ringwall/client";
import {
  clusterHoldReason,
  expiringRules,
  followsCluster,
  isEnded,
  readsCluster,
} from "@ringwall/policy";
import { adviceForHold, type ClusterStatus } from "@ringwall/problems";
import {
  type CommitSummary,
  type ConvergenceResponse,
  ConvergenceResponseSchema,
  type GetLeasesResponse,
  type RefusedRow,
  type ServiceStatusResponse,
  serverProblemLines,
  toHex,
} from "@ringwall/wire";
import { CachedValue, problemOf } from "./cached-value.ts";
import { ConfigurationReader } from "./live-configuration.ts";
import { ServiceTracker } from "./live-services.ts";
import { StateReader, type States } from "./live-states.ts";
import { followWorkloads, type Records } from "./live-workloads.ts";

/** Delay before retrying a failed request. */
const RETRY_MS = 700;
/** Retry delay after a denial. Permissions rarely change, and the server logs every denial. */
const DENIED_MS = 30_000;
const COMMIT_MS = 400;
const SERVICES_MS = 2_000;
const SLOW_MS = 5_000;

/** A commit's rollout progress. */
export interface CommitRollout {
  /** The commit's sequence number. 0 until a commit is known. */
  readonly sequence: bigint;
  readonly answer: ConvergenceResponse;
}

/** A live cache of control plane state, kept current while the page is open. */
export class LiveFleet {
  readonly workloads: CachedValue<Records>;
  readonly states: CachedValue<States>;
  readonly configuration: CachedValue<LiveConfiguration>;
  readonly services: CachedValue<readonly ServiceStatusResponse[]>;
  readonly convergence: CachedValue<CommitRollout>;
  readonly leases: CachedValue<GetLeasesResponse>;
  readonly refused: CachedValue<readonly RefusedRow[]>;
  /** `status` is undefined unless the configuration follows a Kubernetes cluster. */
  readonly cluster: CachedValue<{ readonly status: ClusterStatus | undefined }>;
  readonly serviceTracker = new ServiceTracker();
  /** Unix milliseconds of the newest answer. */
  heardUnixMs = 0;
  #head: CommitSummary | undefined;
  /** True if the Kubernetes policies may have changed since the configuration was read. */
  #hasClusterChanged = false;
  #hasFollowedRoutes = false;
  /** Current delay between polls of the rollout progress. */
  #rolloutPollMs = COMMIT_MS;
  /**
   * Number of stored commits, counted only while the control plane is held. Undefined if unknown.
   */
  #commits: number | undefined;
  readonly #operator: Operator;
  readonly #signal: AbortSignal;

  constructor(operator: Operator, changed: () => void, signal: AbortSignal) {
    this.#operator = operator;
    this.#signal = signal;
    const fact = <Value>() => new CachedValue<Value>(changed);
    this.workloads = fact();
    this.states = fact();
    this.configuration = fact();
    this.services = fact();
    this.convergence = fact();
    this.leases = fact();
    this.refused = fact();
    this.cluster = fact();
  }

  /** Services with no responding instance. Undefined if unknown. */
  get downServices(): readonly string[] | undefined {
    return this.services.value && this.serviceTracker.down;
  }

  /** Sentences about faulty NATS servers and the quorum. */
  get serverProblems(): readonly string[] {
    const report = latestServerReport(this.services.value ?? []);
    return report === undefined ? [] : serverProblemLines(report);
  }

  /** What to do about a hold while a server is faulty; otherwise empty. */
  get holdAdvice(): string {
    return adviceForHold(latestServerReport(this.services.value ?? [])) ?? "";
  }

  /**
   * The reason the control plane gives for being held. Empty if it is not held or that is unknown.
   */
  get held(): string {
    return this.convergence.value?.answer.heldReason ?? "";
  }

  /** CLI arguments, without `ringwall`, that accept a held control plane's current state. */
  get acceptCommand(): string {
    return `accept-state --expect-commits ${this.#commits ?? "N"}`;
  }

  /** The newest commit; undefined before the first. */
  get head(): CommitSummary | undefined {
    return this.#head;
  }

  /** True until each part of the initial load has completed or failed. */
  get isReading(): boolean {
    const { workloads, states, configuration, convergence } = this;
    const isWhole = workloads.value?.isWhole !== false;
    return (
      !isWhole ||
      [workloads, states, configuration, convergence].some(
        ({ value, problem }) => value === undefined && problem === undefined,
      )
    );
  }

  /** A cache key that changes whenever any fact changes. */
  get stamp(): string {
    return this.#facts.map(({ stamp }) => stamp).join("/");
  }

  get #facts(): readonly CachedValue<unknown>[] {
    const { workloads, states, configuration, services, convergence, leases, refused } = this;
    return [workloads, states, configuration, services, convergence, leases, refused, this.cluster];
  }

  /** Restarts the grace period of all unreachable services. Call it after a reconnect. */
  resetGracePeriods(): void {
    this.serviceTracker.resetGracePeriod();
    for (const fact of this.#facts) fact.resetGracePeriod();
  }

  /** Starts all polling loops and watches. */
  start(): void {
    const reader = new ConfigurationReader();
    const states = new StateReader(this.#operator, this.states, this.#signal);
    void this.#poll(this.workloads, async () => {
      const take = (records: Records) => this.workloads.set(records);
      await followWorkloads(
        this.#operator,
        this.workloads.value,
        take,
        this.#signal,
        (hasRoutes) => {
          this.#hasClusterChanged = true;
          this.#hasFollowedRoutes = hasRoutes ?? this.#hasFollowedRoutes;
        },
      );
      return 0;
    });
    void this.#poll(this.states, () => states.read());
    // Watch errors go to a throwaway fact: a role that may not watch can still poll.
    void this.#poll(new CachedValue(() => undefined), async () => {
      await states.follow();
      return 0;
    });
    void this.#poll(this.configuration, async () => {
      const { value } = this.configuration;
      const isOutdated =
        this.#hasClusterChanged &&
        value !== undefined &&
        (this.#hasFollowedRoutes || readsCluster(value.configuration));
      // The commit at a deadline is late while no version-keeper runs.
      const isPastDeadline =
        value !== undefined &&
        expiringRules(value.configuration).some(
          ({ rule, expiresUnixS }) => !isEnded(rule) && expiresUnixS * 1000 <= Date.now(),
        );
      if ((await this.#hasNewCommit()) || isOutdated || isPastDeadline) {
        this.#hasClusterChanged = false;
        const authored = await reader.read(this.#operator);
        const workloads = [...(this.workloads.value?.byId.values() ?? [])];
        this.configuration.set(await liveConfiguration(this.#operator, authored, { workloads }));
      }
      return COMMIT_MS;
    });
    void this.#poll(this.convergence, () => this.#pollRollout());
    void this.#poll(this.services, async () => {
      const answers = await listServices(this.#operator);
      this.serviceTracker.record(answers);
      this.services.set(answers);
      return SERVICES_MS;
    });
    void this.#poll(this.cluster, () => this.#pollCluster());
    void this.#poll(this.leases, async () => {
      const verb = "lease.get";
      const answer = await this.#operator.call(verb, {});
      this.leases.set(unwrapResponse(verb, answer));
      return SLOW_MS;
    });
    void this.#poll(this.refused, async () => {
      this.refused.set(await this.#refusedRows());
      return SLOW_MS;
    });
  }

  /** Calls `read` in a loop until aborted. `read` returns the next delay in milliseconds. */
  async #poll(fact: CachedValue<unknown>, read: () => Promise<number>): Promise<void> {
    while (!this.#signal.aborted) {
      let pauseMs = RETRY_MS;
      try {
        pauseMs = await read();
        // These two succeed even if no service responds, so they do not count as a response.
        if (fact !== this.services && fact !== this.cluster) this.heardUnixMs = Date.now();
      } catch (error) {
        fact.fail(error);
        if (problemOf(error).kind === "denied") pauseMs = DENIED_MS;
      }
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
    }
  }

  /**
   * Polls the latest commit's rollout. Returns the next delay, backing off while nothing changes.
   */
  async #pollRollout(): Promise<number> {
    const sequence = this.head?.inputs?.configSequence ?? 0n;
    const answer = await convergenceOf(this.#operator, sequence);
    const commits = answer.heldReason === "" ? undefined : await this.#countCommits();
    // Discard the response if a newer commit arrived during the request.
    if (sequence !== (this.head?.inputs?.configSequence ?? 0n)) return 0;
    const before = this.convergence.value;
    const isNews =
      commits !== this.#commits ||
      before?.sequence !== sequence ||
      !equals(ConvergenceResponseSchema, before.answer, answer);
    this.#commits = commits;
    this.convergence.set({ sequence, answer }, isNews);
    this.#rolloutPollMs = isNews ? COMMIT_MS : Math.min(2 * this.#rolloutPollMs, SERVICES_MS);
    return this.#rolloutPollMs;
  }

  /** Counts the commits. Returns undefined on failure, because the hold must still be reported. */
  async #countCommits(): Promise<number | undefined> {
    let commits = 0;
    try {
      for await (const _commit of commitsNewestFirst(this.#operator)) commits += 1;
    } catch {
      return undefined;
    }
    return commits;
  }

  async #hasNewCommit(): Promise<boolean> {
    const verb = "config.tree";
    const answer = unwrapResponse(verb, await this.#operator.call(verb, { limit: 1 }));
    const { value, problem } = this.configuration;
    const id = (commit: typeof answer.commit) =>
      toHex(commit?.inputs?.commitId ?? new Uint8Array());
    if (id(answer.commit) !== id(this.#head)) {
      this.#head = answer.commit;
      // Fetch the rollout progress at once; it does not depend on the commit's documents.
      void this.#pollRollout().catch((error: unknown) => this.convergence.fail(error));
    }
    const isWaiting = answer.waiting?.problem ?? "-";
    return (
      value === undefined ||
      problem !== undefined ||
      id(answer.commit) !== id(value.tree.head) ||
      isWaiting !== (value.tree.waiting?.problem ?? "-")
    );
  }

  /** Reads the state of the Kubernetes policies. Returns the next delay. */
  async #pollCluster(): Promise<number> {
    const configuration = this.configuration.value?.configuration;
    if (configuration === undefined) return COMMIT_MS;
    const fleet = {
      followsCluster: followsCluster(configuration),
      clusterHoldReason: clusterHoldReason(configuration) ?? "",
    };
    const status = await readClusterStatus(this.#operator, fleet, configuration);
    const isNews = JSON.stringify(status) !== JSON.stringify(this.cluster.value?.status);
    this.cluster.set({ status }, isNews);
    return SERVICES_MS;
  }

  async #refusedRows(): Promise<readonly RefusedRow[]> {
    const verb = "workload.list";
    const rows: RefusedRow[] = [];
    for (let after = ""; ;) {
      const answer = unwrapResponse(
        verb,
        await this.#operator.call(verb, {
          onlyRefused: true,
          after,
        }),
      );
      rows.push(...answer.refused);
      const last = answer.workloads.at(-1);
      if (!answer.more || last === undefined) return rows;
      after = last.id;
    }
  }
}
