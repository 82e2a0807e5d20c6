import { partitionOf } from "@ringwall/streams";
import type { Registry, RegistryChange } from "../registry/registry.ts";
import type { Job } from "../writes/job.ts";
import type { HostDirectory } from "./host-directory.ts";
import { reconcile } from "./node-rules.ts";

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

  constructor(deps: ReconcilerDeps) {
    this.#deps = deps;
  }

  /** Call for each change of the registry. */
  changed({ id, before, after }: RegistryChange): void {
    const { hosts } = this.#deps.registry.indexes;
    const [was, is] = [before?.record, after?.record];
    if (is !== undefined && (is.host !== "" || is.node !== "")) this.#check(id);
    if (was?.nodeRole === is?.nodeRole && was?.presence === is?.presence) return;
    for (const guest of hosts.of(id)) this.#check(guest);
  }

  /** Checks every host and guest. Call periodically, to retry failed writes and after takeovers. */
  sweep(): void {
    const { hosts } = this.#deps.registry.indexes;
    for (const host of hosts.terms()) {
      this.#check(host);
      for (const guest of hosts.of(host)) this.#check(guest);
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
