import {
  type FollowCallbacks,
  type FollowOptions,
  pause,
  type StoredRecord,
  type Task,
} from "@ringwall/actor";
import {
  Checkpoints,
  ConfigLog,
  type HistoryVerdict,
  type ReadVersionRecord,
  RegistryFollower,
  type VersionChange,
  VersionReader,
} from "@ringwall/streams";
import type { Inputs } from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import { ClusterProgress } from "./cluster-progress.ts";
import { DeliveryLog } from "./delivery-log.ts";
import { FleetAddresses } from "./fleet-addresses.ts";
import { HoldStatusPoller } from "./hold-status-poller.ts";
import { ReadRecords } from "./read-records.ts";
import { RegistryHistory } from "./registry-history.ts";
import { WorkloadKeyIndex } from "./workload-key-index.ts";

/** Delay before searching again for an epoch's first record. A checkpoint may cover it by then. */
const REREAD_DELAY_MS = 5000;

/** Callbacks for changes in the logs. */
interface LogEvents {
  /** Called when a condition that blocks pushes may have changed. */
  readonly moved: () => void;
  /** Called when a workload was added to or removed from the registry, or its headers changed. */
  readonly registered: (workload: string) => void;
  /** Called when the list of `addresses` has changed. */
  readonly readdressed: () => void;
  /** Called when REGISTRY was recreated or rolled back. */
  readonly registryLost: () => void;
  /** Called when any head may have changed without `recorded`. */
  readonly headsLost: () => void;
  /** Called after a VERSIONS record has been read. `change` is undefined if it was ignored. */
  readonly recorded: (record: StoredRecord, change: VersionChange | undefined) => void;
}

/**
 * The gateway's in-memory view of CONFIG, REGISTRY and VERSIONS, and whether that view is safe to
 * push from. A stream that was recreated or rolled back is read again.
 */
export class Logs {
  readonly registry = new WorkloadKeyIndex();
  readonly versions = new DeliveryLog();
  readonly cluster: ClusterProgress;
  readonly records = new ReadRecords();
  readonly addresses: FleetAddresses;
  readonly #follower: RegistryFollower;
  readonly #history: RegistryHistory;
  #rereadOwners: ((detail: string) => void) | undefined;
  readonly #context: GatewayContext;
  readonly #environment: string;
  readonly #events: LogEvents;
  readonly #keepers: HoldStatusPoller;
  readonly #reader: VersionReader;
  /** Names of the logs that have not been read to the end yet. */
  readonly #unread = new Set(["VERSIONS"]);
  /** The latest epoch whose missing first record has triggered a re-read. */
  #rereadEpoch = 0n;
  /**
   * Cache of positive `hasInputs` results. Cleared on each CONFIG record and REGISTRY owner record.
   */
  #knownInputs = new WeakSet<Inputs>();
  /** The registry revision that the last VERSIONS record is from. */
  #renderedRevision = 0n;
  #isRegistryBehind = false;
  #isRereading = false;
  #discontinuities = 0;
  #config = new ConfigLog("ids");
  /** Evidence that a commit once existed, to distinguish a lost store from a new one. May be empty. */
  #commitEvidence = "";

  /** `environment` is the environment that this gateway is configured to serve. */
  constructor(context: GatewayContext, environment: string, events: LogEvents) {
    this.#context = context;
    this.#environment = environment;
    this.#events = events;
    this.addresses = new FleetAddresses({
      context,
      isComplete: () => this.#follower.isCaughtUp,
      isRegistered: (workload) => this.registry.has(workload),
      changed: events.readdressed,
    });
    this.#follower = new RegistryFollower(context, {
      headersOnly: true,
      apply: (record, key) => {
        if (key?.kind === "workload" && this.registry.apply(key.id, record))
          events.registered(key.id);
        if (key?.kind === "workload") this.addresses.apply(key.id, record);
        if (key?.kind === "workload" || record.subject === context.names.clusterIndex)
          this.cluster.noteChange(record.sequence);
        this.#history.advance();
        this.#reviewRegistryLag();
      },
      caughtUp: () => {
        this.registry.guests.markCaughtUp();
        this.addresses.refresh();
        this.#discontinuities += 1;
        events.moved();
      },
      consistent: () => {
        this.#history.advance();
        this.#reviewRegistryLag();
      },
      lost: (detail) => {
        // The OWNER keys that it has read may be unchanged, so their reader can miss the rollback.
        this.#rereadOwners?.(detail);
        this.registry.clear();
        this.cluster.clear();
        this.addresses.clear();
        this.#isRegistryBehind = true;
        events.registryLost();
      },
    });
    this.cluster = new ClusterProgress(context, this.#follower);
    this.#history = new RegistryHistory(context.names, this.#follower, () => {
      this.#discontinuities += 1;
      events.moved();
    });
    this.#keepers = new HoldStatusPoller(context, events.moved);
    this.#reader = new VersionReader({
      context,
      versions: this.versions,
      checkpoints: new Checkpoints(context.names),
      from: "checkpoints",
      on: {
        version: (record, read) => this.#handleVersionRecord(record, read),
        caughtUp: () => this.#markCaughtUp("VERSIONS"),
        lost: (detail) => this.#versionsLost(detail),
        checkpointsLost: (detail) => this.#checkpointsLost(detail),
      },
    });
  }

  /** Starts following the streams and polling the version-keepers. */
  start(): void {
    const { names } = this.#context;
    this.#keepers.start();
    this.read({ stream: "CONFIG", from: "all" }, "CONFIG", {
      record: (record) => this.#handleConfigRecord(record),
      lost: () => {
        if (this.#config.head !== undefined)
          this.#commitEvidence = "this gateway has read one before";
        this.#config = new ConfigLog("ids");
        this.#knownInputs = new WeakSet();
      },
    });
    this.#follower.start();
    // The follower delivers no payloads. Owner keys need theirs, and are never removed.
    const registry = { stream: "REGISTRY", from: "last-per-subject" } as const;
    this.#rereadOwners = this.read(
      { ...registry, filters: [names.registryOwners] },
      "owners of REGISTRY",
      {
        record: (record) => {
          this.#discontinuities += 1;
          this.#knownInputs = new WeakSet();
          this.#history.addOwner(record);
        },
        lost: () => this.#history.clear(),
      },
    );
    this.#reader.start();
  }

  /** Calls `keepFollowing`. Nothing is pushed until the reader has caught up. */
  read(what: FollowOptions, name: string, follower: FollowCallbacks): (detail: string) => void {
    this.#unread.add(name);
    return this.#context.tasks.keepFollowing(what, {
      ...follower,
      caughtUp: (sequence) => {
        follower.caughtUp?.(sequence);
        this.#markCaughtUp(name);
      },
      lost: (detail) => {
        this.#unread.add(name);
        follower.lost?.(detail);
      },
    });
  }

  /** A message naming the logs that are still being read; empty once all have caught up. */
  get loading(): string {
    const { isCaughtUp } = this.#follower;
    if (isCaughtUp && this.#unread.size === 0) return "";
    return `reading ${[...this.#unread, ...(isCaughtUp ? [] : ["REGISTRY"])].join(", ")}`;
  }

  /** Counts the reads of a whole log and the registrars' takeovers, which can affect any member. */
  get discontinuities(): number {
    return this.#discontinuities;
  }

  /** The REGISTRY sequence read so far. */
  get registryRevision(): number {
    return this.#follower.revision;
  }

  /** True if REGISTRY is read up to a revision without a gap. A skipped record is a gap until its replacement is read. */
  hasReadRegistry(revision: bigint): boolean {
    return revision <= this.#follower.consistentRevision;
  }

  /** Guests wait until the gateway has read the revision that their heads are from. */
  #reviewRegistryLag(): void {
    if (!this.#isRegistryBehind || !this.hasReadRegistry(this.#renderedRevision)) return;
    this.#isRegistryBehind = false;
    this.#events.moved();
  }

  /** Why the control plane is held; empty if it is not. A new installation is not held. */
  get held(): string {
    const { problem } = this.#config;
    return this.wrongEnvironment || problem || this.#lostCommits || this.#keepers.reason;
  }

  /** False until a version-keeper has said whether the control plane is held. */
  get knowsHold(): boolean {
    return this.#keepers.hasAnswer;
  }

  /**
   * The hold reason if CONFIG has no commit although this is not a new installation; else empty.
   */
  get #lostCommits(): string {
    const { head, isEmpty } = this.#config;
    if (head !== undefined) return "";
    if (!isEmpty) return "CONFIG has no commit";
    return this.#commitEvidence && `CONFIG has no commit, but ${this.#commitEvidence}`;
  }

  /** Records that an agent has a policy. After the whole store is wiped, no other evidence is left. */
  noteAgentPolicy(workload: string): void {
    if (this.#commitEvidence !== "") return;
    this.#commitEvidence = `agent ${workload} has a policy`;
    if (this.#config.head === undefined) this.#events.moved();
  }

  /** The hold reason if CONFIG names a different environment than this gateway's; else empty. */
  get wrongEnvironment(): string {
    const { environment } = this.#config;
    return environment === "" || environment === this.#environment
      ? ""
      : `the control plane serves environment "${environment}", this gateway was started with "${this.#environment}"`;
  }

  /** The commits in CONFIG, without their file trees. */
  get config(): ConfigLog {
    return this.#config;
  }

  /**
   * True if CONFIG contains the commit that `inputs` name and REGISTRY does not contradict them.
   * Inputs that fail this check may come from another control plane whose log has replaced ours.
   */
  hasInputs(inputs: Inputs | undefined): boolean {
    if (inputs === undefined || this.#knownInputs.has(inputs)) return true;
    const verdict = this.#config.has(inputs) ? this.verifyRegistry(inputs) : "lost";
    if (verdict === "kept") this.#knownInputs.add(inputs);
    return verdict !== "lost";
  }

  /** True if REGISTRY is not read far enough to confirm or contradict `inputs`. */
  isRegistryUnread(inputs: Inputs): boolean {
    return !this.#knownInputs.has(inputs) && this.verifyRegistry(inputs) === "unread";
  }

  /** Decides whether `inputs` refer to the current history of REGISTRY. Acceptance settles any doubt. */
  verifyRegistry(inputs: Inputs): HistoryVerdict {
    return inputs.generation === this.#config.generation ? this.#history.verify(inputs) : "kept";
  }

  /** True if an operator has accepted the state, starting a new generation, since the last render. */
  get isOverruled(): boolean {
    return (this.versions.inputs?.generation ?? 0n) < this.#config.generation;
  }

  #markCaughtUp(name: string): void {
    this.#unread.delete(name);
    this.#discontinuities += 1;
    this.#events.moved();
  }

  #handleConfigRecord(record: StoredRecord): void {
    this.#config.fold(record);
    this.#knownInputs = new WeakSet();
    if (this.#config.problem !== undefined) {
      this.#context.outbox.count("ringwall_malformed_records_total", { log: "config" });
    }
    this.#events.moved();
  }

  #handleVersionRecord(record: StoredRecord, read: ReadVersionRecord | undefined): void {
    this.records.add(record, read !== undefined);
    if (read === undefined) {
      this.#events.headsLost();
      this.#context.outbox.count("ringwall_malformed_records_total", { log: "versions" });
      return;
    }
    const { unreadEpoch, inputs } = this.versions;
    this.#renderedRevision = inputs?.registryRevision ?? 0n;
    this.#isRegistryBehind = !this.hasReadRegistry(this.#renderedRevision);
    if (unreadEpoch > this.#rereadEpoch) {
      // The record is in an epoch whose start was not read: the log was rolled back and grew again
      // within the range that a checkpoint covers.
      this.#rereadEpoch = unreadEpoch;
      this.#rereadForEpoch(unreadEpoch);
    } else {
      this.#events.recorded(record, read.change);
    }
  }

  #rereadForEpoch(epoch: bigint): void {
    this.#reader.reload(
      `the gateway missed the restart of the policy version log (epoch ${epoch})`,
    );
    if (!this.#isRereading) this.#context.tasks.start(this.#rereadUntilComplete());
  }

  /** Keeps re-reading VERSIONS until the log or a checkpoint contains the start of its epoch. */
  *#rereadUntilComplete(): Task<void> {
    this.#isRereading = true;
    do {
      yield* pause(REREAD_DELAY_MS);
      const { unreadEpoch } = this.versions;
      this.#isRereading = unreadEpoch > 0n || !this.#reader.isCaughtUp;
      if (unreadEpoch > 0n && this.#reader.isCaughtUp) this.#rereadForEpoch(unreadEpoch);
    } while (this.#isRereading);
  }

  #versionsLost(detail: string): void {
    this.#context.outbox.log(
      "warn",
      "VERSIONS was recreated, rolled back or trimmed; re-reading it",
      {
        detail,
      },
    );
    this.#unread.add("VERSIONS");
    this.versions.reset();
    this.records.clear();
    this.#events.headsLost();
  }

  /**
   * Handles a replaced CHECKPOINTS stream. Re-reads VERSIONS if pushes are blocked, because the
   * version-keepers use the new checkpoints and may see nothing to repair.
   */
  #checkpointsLost(detail: string): void {
    const { blocked, inputs } = this.versions;
    const isInDoubt = this.loading !== "" || blocked !== "" || !this.hasInputs(inputs);
    if (isInDoubt) this.#reader.reload(`CHECKPOINTS was recreated or rolled back: ${detail}`);
  }
}
