import { type Task, yieldToMailbox } from "@ringwall/actor";
import { partitionOf } from "@ringwall/streams";
import type { Registry, RegistryChange } from "../registry/registry.ts";
import type { Job } from "../writes/job.ts";
import type { HostDirectory } from "./host-directory.ts";
import { reconcile } from "./node-rules.ts";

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
 * they were reported. Each instance does so for the partitions that it writes.
 */
export class GuestReconciler {
  readonly #deps: ReconcilerDeps;
  readonly #inFlight = new Set<string>();
  #isSweeping = false;

  constructor(deps: ReconcilerDeps) {
    this.#deps = deps;
  }

  /** Call for each change of the registry. */
  changed({ id, before, after }: RegistryChange): void {
    const { hosts, addresses } = this.#deps.registry.indexes;
    const [was, is] = [before?.record, after?.record];
    if (is !== undefined && (is.host !== "" || is.node !== "")) this.#check(id);
    for (const address of is?.addresses ?? []) {
      // A pod loses a provisional address as soon as that gets a second holder.
      if (!addresses.shared.has(address) || addresses.of(address).size > 2) continue;
      for (const holder of addresses.of(address)) this.#check(holder);
    }
    if (was?.nodeRole === is?.nodeRole && was?.presence === is?.presence) return;
    for (const guest of hosts.of(id)) this.#check(guest);
  }

  /** Checks every host and guest. Run periodically, to retry failed writes and after takeovers. */
  *sweep(): Task<void> {
    if (this.#isSweeping) return;
    this.#isSweeping = true;
    try {
      const { hosts } = this.#deps.registry.indexes;
      let checks = 0;
      for (const host of [...hosts.terms()]) {
        for (const id of [host, ...hosts.of(host)]) {
          this.#check(id);
          checks += 1;
          if (checks % CHECKS_PER_STEP === 0) yield* yieldToMailbox();
        }
      }
    } finally {
      this.#isSweeping = false;
    }
  }

  #check(id: string): void {
    const { registry, hosts, isServing, submit } = this.#deps;
    const record = registry.get(id)?.record;
    if (record === undefined || this.#inFlight.has(id) || reconcile(record, hosts) === record) {
      return;
    }
    const partition = partitionOf(id);
    if (!isServing(partition)) return;
    this.#inFlight.add(id);
    submit(partition, {
      id,
      operation: { kind: "reconcile" },
      settle: () => this.#inFlight.delete(id),
    });
  }
}
