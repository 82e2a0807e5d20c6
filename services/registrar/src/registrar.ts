import { create, toBinary } from "@bufbuild/protobuf";
import type { Effect, Message, Reducer, StepClock, StoredRecord } from "@ringwall/actor";
import {
  type Journal,
  type Operations,
  partitionOfSlot,
  Slots,
  serviceContext,
} from "@ringwall/bus";
import {
  ALL_PARTITIONS,
  OwnersNotice,
  RegistryFollower,
  type RegistryKey,
} from "@ringwall/streams";
import {
  type ExpiringTokens,
  ExpiringTokensSchema,
  type FollowedRoutes,
  type Inputs,
  InputsSchema,
  type KeylessWorkloads,
  type LeaseFreeze,
  type MissingPodsStatus,
  MissingPodsStatusSchema,
} from "@ringwall/wire";
import type { RegistrarContext } from "./context.ts";
import { Enrolment } from "./enrolment/enrolment.ts";
import { GuestReconciler } from "./guests/guest-reconciler.ts";
import { hostDirectory } from "./guests/host-directory.ts";
import type { KeptPods } from "./kubernetes/missing-pods.ts";
import { LeaseKeeper } from "./leases/lease-keeper.ts";
import { leaseOperations } from "./leases/lease-operations.ts";
import { EXPIRE_AFTER_MS, type RegistrarEnv, STALE_AFTER_MS } from "./options.ts";
import { Readiness } from "./readiness.ts";
import { summarizeRoutes } from "./reads/cluster-policies.ts";
import { listKeylessWorkloads } from "./reads/keyless-workloads.ts";
import { REGISTRY_ADVANCED, readOperations } from "./reads/read-operations.ts";
import { WorkloadWatches } from "./reads/workload-watches.ts";
import { type LocalRegistry, localRegistry } from "./registry/local-registry.ts";
import { Registry, type RegistryChange } from "./registry/registry.ts";
import { RegistryMetrics } from "./registry/registry-metrics.ts";
import { Scopes } from "./reports/scopes.ts";
import { RevocationKeeper } from "./revocations/revocation-keeper.ts";
import { RevocationList } from "./revocations/revocation-list.ts";
import { TokenUses } from "./revocations/token-uses.ts";
import { WorkloadJournal } from "./revocations/workload-journal.ts";
import { PartitionWriter } from "./writes/partition-writer.ts";
import { SnapshotWriter } from "./writes/snapshot-writer.ts";
import { writeOperations } from "./writes/write-operations.ts";

/** The slot whose holder tracks workload leases. All other slots are partitions. */
export const LEASE_SLOT = "registrar.leases";
const SLOT_NAMES = [...ALL_PARTITIONS.map((each) => `registrar.${each}`), LEASE_SLOT];

/** The writer of this partition also writes the snapshots. */
const SNAPSHOT_PARTITION = 0;

const UPKEEP_MS = 5_000;
const MISSING_PODS_LISTED = 5;

/**
 * The registrar owns workloads and their endpoint rows, is the only writer of REGISTRY, tracks
 * leases and serves reads. Every instance keeps all of REGISTRY in memory. Slots assign each
 * partition to one writer, and the partition's fence enforces that.
 */
export class Registrar implements Reducer {
  readonly localRegistry: LocalRegistry;
  readonly #context: RegistrarContext;
  readonly #slots: Slots;
  readonly #registry: Registry;
  readonly #follower: RegistryFollower;
  readonly #writers: readonly PartitionWriter[];
  readonly #snapshots: SnapshotWriter;
  readonly #writes: readonly Operations[];
  readonly #reads: Operations;
  readonly #watches: WorkloadWatches;
  readonly #leases: LeaseKeeper;
  readonly #leaseOperations: Operations;
  readonly #metrics: RegistryMetrics;
  readonly #readiness: Readiness;
  readonly #enrolment: Enrolment;
  readonly #revocations: RevocationKeeper;
  readonly #journals: readonly Pick<Journal<object>, "save" | "retryNow" | "problem">[];
  readonly #guests: GuestReconciler;
  #moment: StepClock = { wallMs: 0, monotonicMs: 0, random: () => 0 };
  #readState: "reading" | "current" = "reading";
  #slotsStarted = false;
  #unsubscribeLeases: () => void = () => undefined;
  #keptPods: KeptPods = { ids: new Set(), reason: "" };
  #followsCluster = false;

  constructor(env: RegistrarEnv) {
    const { names, instance, options } = env;
    const context = serviceContext(env, options, () => this.#moment);
    const registry = new Registry(names);
    this.#context = context;
    this.#registry = registry;
    this.#follower = new RegistryFollower(context, {
      apply: (record, key) => this.#record(record, key),
      caughtUp: () => this.#caughtUp(),
      lost: (detail) => this.#lost(detail),
    });
    this.#slots = new Slots({ names, instance, service: "registrar", slots: SLOT_NAMES });
    const list = new RevocationList(context, env.journals);
    this.#writes = ALL_PARTITIONS.map((partition) =>
      writeOperations(context, partition, registry, list, (job) =>
        this.#writers[partition]?.submit(job),
      ),
    );
    const hosts = hostDirectory(registry, (each) => this.#enrolment.isNodeNamespace(each));
    this.#guests = new GuestReconciler({
      registry,
      hosts,
      isServing: (partition) => this.#writes[partition]?.isOpen === true,
      submit: (partition, job) => this.#writers[partition]?.submit(job),
    });
    const host = {
      context,
      registry,
      hosts,
      scopes: new Scopes(options.scopes),
      serving: (partition: number, serving: boolean) => {
        const operations = this.#writes[partition];
        if (serving) {
          operations?.open();
          this.#guests.tookOver(partition);
        } else {
          operations?.close();
        }
      },
      vanished: (id: string) => {
        const change = registry.drop(id);
        if (change === undefined) return;
        this.#revocations.changed(change);
        this.#changed(change);
      },
      contradicted: (detail: string) => this.#follower.restart(detail),
      batching: new Set<number>(),
    };
    this.#writers = ALL_PARTITIONS.map((partition) => new PartitionWriter(host, partition));
    this.localRegistry = localRegistry(host, () => this.#follower.isCaughtUp);
    this.#reads = readOperations(context, registry);
    this.#watches = new WorkloadWatches(context, registry);
    this.#leases = new LeaseKeeper({
      context,
      registry,
      staleAfterMs: options.staleAfterMs ?? STALE_AFTER_MS,
      expireAfterMs: options.expireAfterMs ?? EXPIRE_AFTER_MS,
      publishesFreeze: env.publishesFreeze === true,
    });
    this.#leaseOperations = leaseOperations(context, this.#leases);
    this.#metrics = new RegistryMetrics(registry, context.outbox);
    const answers = (slot: string) =>
      slot === LEASE_SLOT || this.#writes[partitionOfSlot(slot)]?.isOpen === true;
    this.#readiness = new Readiness(context, this.#slots, answers);
    const workloads = new WorkloadJournal(context, env.journals);
    const uses = new TokenUses(context, env.journals);
    const expire = (id: string) => this.#leases.expire(id);
    const follower = this.#follower;
    this.#snapshots = new SnapshotWriter({ context, follower, fleetSize: () => registry.size });
    this.#revocations = new RevocationKeeper({
      context,
      registry,
      follower,
      list,
      workloads,
      expire,
    });
    this.#enrolment = new Enrolment(context, registry, env.signers, list, uses);
    this.#journals = [list.journal, workloads.journal, uses.journal];
  }

  /** Changes whenever this instance finds that REGISTRY was replaced, or that it missed a removal. */
  get registryIncarnation(): number {
    return this.#registry.incarnation;
  }

  /** Sets the missing pods that the Kubernetes adapter keeps, for `status`. */
  setKeptPods(kept: KeptPods): void {
    this.#keptPods = kept;
  }

  /** Sets whether the Kubernetes adapter keeps the pods current. Gateways pass that on to the nodes. */
  setFollowingCluster(isFollowing: boolean): void {
    this.#followsCluster = isFollowing;
  }

  /** Returns this instance's fields for `service.status`. */
  status(): {
    readonly slots: readonly string[];
    readonly peers: string[];
    readonly inputs: Inputs;
    readonly missingPods: MissingPodsStatus | undefined;
    readonly followedRoutes: FollowedRoutes | undefined;
    readonly journalProblem: string;
    readonly leaseFreezes: LeaseFreeze[];
    readonly keylessWorkloads: KeylessWorkloads | undefined;
    readonly expiringTokens: ExpiringTokens | undefined;
  } {
    const { monotonicMs, wallMs } = this.#moment;
    const keepsLeases = this.#slots.owned.has(LEASE_SLOT);
    return {
      slots: [...this.#slots.owned].sort(),
      peers: this.#slots.peers,
      inputs: create(InputsSchema, { registryRevision: BigInt(this.#registry.revision) }),
      missingPods: this.#missingPods(),
      leaseFreezes: keepsLeases ? this.#leases.report(monotonicMs, wallMs).frozen : [],
      keylessWorkloads: listKeylessWorkloads(this.#registry),
      expiringTokens: this.#enrolment.expiringTokens,
      followedRoutes: keepsLeases
        ? summarizeRoutes(this.#registry.cluster, this.#followsCluster)
        : undefined,
      journalProblem: this.#journals.find(({ problem }) => problem !== undefined)?.problem ?? "",
    };
  }

  #missingPods(): MissingPodsStatus | undefined {
    const { ids, reason } = this.#keptPods;
    const kept = [...ids].filter((id) => this.#registry.get(id) !== undefined);
    if (kept.length === 0) return undefined;
    const workloads = kept.slice(0, MISSING_PODS_LISTED);
    return create(MissingPodsStatusSchema, { count: kept.length, workloads, reason });
  }

  step(message: Message, moment: StepClock): readonly Effect[] {
    const { outbox, tasks } = this.#context;
    // Records store whole milliseconds, but the clock may return fractions.
    this.#moment = { ...moment, wallMs: Math.floor(moment.wallMs) };
    if (message.kind === "start") {
      this.#start();
    } else if (message.kind === "reconnected") {
      for (const writer of this.#writers) writer.reconnected();
      this.#snapshots.stop();
    } else if (message.kind === "stop") {
      for (const journal of this.#journals) journal.retryNow();
    }
    if (FROM_BUS.has(message.kind)) this.#leases.recordTraffic(moment.monotonicMs);
    if (!tasks.handleMessage(message) && message.kind === "failed") this.#failed(message);
    this.#stepSlots(message);
    this.#readiness.update();
    this.#revocations.save();
    for (const journal of this.#journals) journal.save();
    return outbox.takeEffects();
  }

  #start(): void {
    this.#metrics.begin();
    const notice = new OwnersNotice(this.#context.tasks, this.#context.names.clusterWatch);
    const expiries = new OwnersNotice(this.#context.tasks, this.#context.names.expiringTokens);
    this.#context.tasks.every(UPKEEP_MS, () => {
      if (this.#slots.owned.has(LEASE_SLOT)) {
        const tokens = this.#enrolment.expiringTokens;
        expiries.update(tokens !== undefined, () =>
          toBinary(ExpiringTokensSchema, tokens ?? create(ExpiringTokensSchema)),
        );
      }
      // Gateways go by the notice's age, so one that ends is left to expire.
      if (this.#followsCluster) notice.write(new TextEncoder().encode("following"));
      if (this.#writes[SNAPSHOT_PARTITION]?.isOpen === true) this.#snapshots.review();
      this.#metrics.measure(this.#watches.size);
      this.#context.tasks.start(this.#guests.sweep());
    });
    this.#revocations.start();
    this.#enrolment.start(() => this.#guests.tokensChanged());
    this.#watches.start();
    this.#readiness.markReading("reading the registry");
    this.#registry.beginScan(this.#moment.wallMs);
    this.#follower.start();
  }

  #record(record: StoredRecord, key: RegistryKey | undefined): void {
    const folded = this.#registry.apply(record, key);
    if (folded === undefined) {
      this.#watches.changed();
      this.#context.tasks.signal(REGISTRY_ADVANCED);
      return;
    }
    this.#revocations.record(record, folded.change);
    if (folded.change !== undefined) this.#changed(folded.change);
    this.#writers[folded.partition]?.onRecordApplied(record);
    this.#context.tasks.signal(REGISTRY_ADVANCED);
  }

  #changed(change: RegistryChange): void {
    this.#metrics.changed(change);
    this.#watches.changed();
    this.#guests.changed(change);
    this.#leases.changed(change, this.#moment.monotonicMs);
  }

  #caughtUp(): void {
    this.#registry.endScan(this.#follower.revision);
    this.#context.tasks.signal(REGISTRY_ADVANCED);
    if (this.#readState === "current") return;
    this.#readState = "current";
    this.#revocations.caughtUp();
    this.#reads.open();
    this.#watches.operations.open();
    this.#readiness.markCaughtUp();
    for (const slot of this.#slots.owned) this.#acquireSlot(slot);
  }

  /** Discards all state after REGISTRY was recreated or rolled back. */
  #lost(detail: string): void {
    for (const slot of this.#slots.owned) this.#releaseSlot(slot);
    this.#reads.close();
    this.#watches.operations.close();
    this.#followsCluster = false;
    this.#registry.reset();
    this.#registry.beginScan(this.#moment.wallMs);
    this.#revocations.lost();
    this.#guests.lost();
    this.#watches.changed();
    this.#metrics.publish();
    this.#readState = "reading";
    this.#readiness.markReading(`REGISTRY was lost: ${detail}`);
  }

  #failed({ tag, effect, code, detail }: Extract<Message, { kind: "failed" }>): void {
    if (effect === "follow" || effect === "listen") {
      this.#context.outbox.log("error", `${effect} ${tag} failed: ${code}: ${detail}`);
    }
  }

  /**
   * Runs slot assignment. It starts once the registry is first caught up, and never stops after
   * that.
   */
  #stepSlots(message: Message): void {
    const { outbox } = this.#context;
    if (!this.#slotsStarted) {
      if (this.#readState !== "current") return;
      this.#slotsStarted = true;
      outbox.pass(this.#slots.step({ kind: "start" }, this.#moment));
    }
    outbox.pass(this.#slots.step(message, this.#moment));
    const { gained, lost } = this.#slots.takeChanges();
    for (const slot of lost) this.#releaseSlot(slot);
    if (this.#readState === "current") {
      for (const slot of gained) this.#acquireSlot(slot);
    }
  }

  #acquireSlot(slot: string): void {
    if (slot === LEASE_SLOT) {
      const { names, tasks, outbox } = this.#context;
      this.#leases.acquire(this.#moment.monotonicMs);
      this.#leaseOperations.open();
      this.#unsubscribeLeases();
      this.#unsubscribeLeases = tasks.listen(names.lease, ({ payload }) => {
        if (!this.#leases.handleHeartbeats(payload, this.#moment.monotonicMs)) {
          outbox.count("ringwall_registrar_unreadable_batches_total");
        }
      });
    } else {
      if (partitionOfSlot(slot) === SNAPSHOT_PARTITION) this.#snapshots.stop();
      this.#writers[partitionOfSlot(slot)]?.acquire();
    }
  }

  #releaseSlot(slot: string): void {
    if (slot === LEASE_SLOT) {
      this.#leases.release();
      this.#leaseOperations.close();
      this.#unsubscribeLeases();
    } else {
      if (partitionOfSlot(slot) === SNAPSHOT_PARTITION) this.#snapshots.stop();
      this.#writers[partitionOfSlot(slot)]?.release();
    }
  }
}

/** Message kinds that prove NATS is reachable. */
const FROM_BUS: ReadonlySet<Message["kind"]> = new Set([
  "reconnected",
  "record",
  "delivery",
  "appended",
  "response",
]);

/** Creates a registrar. Throws RangeError if the scopes are invalid. */
export function createRegistrar(env: RegistrarEnv): Registrar {
  return new Registrar(env);
}
