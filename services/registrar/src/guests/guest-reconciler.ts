import { type Task, yieldToMailbox } from "@ringwall/actor";
import { partitionOf } from "@ringwall/streams";
import type { WorkloadRecord } from "@ringwall/wire";
import { InvertedIndex } from "../registry/inverted-index.ts";
import type { Registry, RegistryChange } from "../registry/registry.ts";
import type { Job } from "../writes/job.ts";
import { isObsolete, surplusGuests } from "./container-rules.ts";
import type { HostDirectory } from "./host-directory.ts";
import { reconcile } from "./node-rules.ts";
import { isProvisional } from "./pod-addresses.ts";

/** A sweep lets other messages through after this many checks, so that it delays no report. */
const CHECKS_PER_STEP = 1000;

interface ReconcilerDeps {
  readonly registry: Registry;
  readonly hosts: HostDirectory;
  /** True while this instance writes the partition. */
  readonly isServing: (partition: number) => boolean;
  readonly submit: (partition: number, job: Omit<Job, "sinceMs">) => void;
}

/**
 * Rewrites guests when their host's record changes, such as the pods of a node that joins after
 * they were reported, and removes obsolete container guests. Each instance does so for the partitions that it writes. No periodic pass
 * covers the fleet, so a change of any input of `reconcile` must lead to a check here.
 */
export class GuestReconciler {
  readonly #deps: ReconcilerDeps;
  readonly #inFlight = new Set<string>();
  /** The workloads for the next sweep. */
  readonly #due = new Set<string>();
  /** Pods by their provisional addresses. */
  readonly #provisional = new InvertedIndex();
  #areHostsDue = false;
  #isSweeping = false;

  constructor(deps: ReconcilerDeps) {
    this.#deps = deps;
  }

  /** Call for each change of the registry. */
  changed({ id, before, after }: RegistryChange): void {
    const [was, is] = [before?.record, after?.record];
    this.#provisional.move(id, provisionalAddresses(was), provisionalAddresses(is));
    this.#check(id);
    // A pod can prove that its host is a node.
    if (is !== undefined && is.node !== "") this.#due.add(is.node);
    // A pod loses a provisional address as soon as that gets a second holder.
    for (const address of is?.addresses ?? []) {
      for (const pod of this.#provisional.of(address)) this.#check(pod);
    }
    if (was === undefined && is?.container !== undefined) {
      for (const guest of surplusGuests(is.host, this.#deps.hosts)) this.#check(guest);
    }
    if (isSameHost(was, is)) return;
    for (const guest of this.#deps.registry.indexes.hosts.of(id)) this.#check(guest);
  }

  /** Call when this instance starts to write a partition. */
  tookOver(partition: number): void {
    for (const id of this.#deps.registry.idsOf(partition)) this.#due.add(id);
  }

  /** Call when a join token changes, because tokens say into which namespaces nodes join. */
  tokensChanged(): void {
    this.#areHostsDue = true;
  }

  /** Call when the registry is reset. */
  lost(): void {
    this.#provisional.clear();
  }

  /** Checks the workloads that have become due since the last sweep. Run periodically. */
  *sweep(): Task<void> {
    if (this.#isSweeping) return;
    this.#isSweeping = true;
    try {
      const hosts = this.#areHostsDue ? this.#deps.registry.indexes.hosts.terms() : [];
      const ids = [...hosts, ...this.#due];
      this.#areHostsDue = false;
      this.#due.clear();
      for (const [index, id] of ids.entries()) {
        this.#check(id);
        if ((index + 1) % CHECKS_PER_STEP === 0) yield* yieldToMailbox();
      }
    } finally {
      this.#isSweeping = false;
    }
  }

  #check(id: string): void {
    const { registry, hosts, isServing, submit } = this.#deps;
    const record = registry.get(id)?.record;
    if (record === undefined || this.#inFlight.has(id)) return;
    if (reconcile(record, hosts) === record && !isObsolete(record, hosts)) return;
    const partition = partitionOf(id);
    if (!isServing(partition)) return;
    this.#inFlight.add(id);
    submit(partition, {
      id,
      operation: { kind: "reconcile" },
      settle: () => {
        this.#inFlight.delete(id);
        // The write may have failed, or its inputs may have changed while it was in flight.
        this.#due.add(id);
      },
    });
  }
}

function provisionalAddresses(record: WorkloadRecord | undefined): readonly string[] {
  return record !== undefined && isProvisional(record) ? record.addresses : [];
}

/** Compares the fields of a host that its guests' records depend on. */
function isSameHost(a: WorkloadRecord | undefined, b: WorkloadRecord | undefined): boolean {
  return (
    a?.nodeRole === b?.nodeRole &&
    a?.presence === b?.presence &&
    a?.silence === b?.silence &&
    a?.allowedServices?.patterns.join() === b?.allowedServices?.patterns.join() &&
    a?.keys.length === b?.keys.length
  );
}
