import { isIpv6 } from "@ringwall/addresses";
import { LabelIndex } from "@ringwall/engine";
import type { Configuration, SelectorSpec, WorkloadSpec } from "@ringwall/policy";
import { append, workloadRoles } from "@ringwall/policy";
import { stableLabels } from "../flows/replicas.ts";
import { bareAddress, routesOf } from "./address-classes.ts";
import { exactSelector } from "./exact-selector.ts";

/** A human-readable description of a set of workloads or of their addresses. */
export interface SetName {
  /**
   * A selector that matches exactly the set, `every` for all workloads, or undefined if the set can
   * only be listed in `members`.
   */
  readonly selector: SelectorSpec | "every" | undefined;
  /** Workload ids, or addresses if the set has only some of a workload's addresses. */
  readonly members: readonly string[];
  /** Present if the set covers only one address family. */
  readonly family?: "IPv4" | "IPv6";
}

type Labels = Readonly<Record<string, string>>;

/** Counts the workloads that have addresses in one family, or in any if `family` is undefined. */
class FamilyCounts {
  readonly family: SetName["family"];
  /** Number of matching addresses, by workload index. */
  readonly addresses = new Map<number, number>();
  /** Number of matching workloads, by label set id. */
  readonly sets = new Map<number, number>();

  constructor(family?: SetName["family"]) {
    this.family = family;
  }

  add(at: number, set: number): void {
    if (!this.addresses.has(at)) countIn(this.sets, set);
    countIn(this.addresses, at);
  }
}

/** Finds short descriptions for sets of workloads, using their effective labels. */
export class SetNames {
  readonly #ids: readonly string[];
  /** The distinct label sets by id. `#labelsOf` holds the label set id of each workload. */
  readonly #labels = new Map<number, Labels>();
  readonly #labelsOf: readonly number[];
  readonly #positions: ReadonlyMap<string, number>;
  /** Positions of the workloads that have an address. */
  readonly #holders = new Map<string, number[]>();
  readonly #callers = [
    new FamilyCounts(),
    new FamilyCounts("IPv4"),
    new FamilyCounts("IPv6"),
  ] as const;
  /** Number of workloads, by their set of labels. */
  readonly #sets = new Map<number, number>();

  constructor(configuration: Configuration, workloads: readonly WorkloadSpec[]) {
    this.#ids = workloads.map(({ id }) => id);
    this.#positions = new Map(this.#ids.map((id, at) => [id, at]));
    const index = new LabelIndex();
    this.#labelsOf = workloadRoles(configuration, workloads).map(({ labels }) => {
      const set = index.holdSet(labels);
      this.#labels.set(set, labels);
      return set;
    });
    for (const set of this.#labelsOf) countIn(this.#sets, set);
    for (const [at, workload] of workloads.entries()) {
      for (const address of new Set(routesOf(workload).map(bareAddress))) {
        append(this.#holders, address, at);
        for (const callers of this.#callers) {
          const isOne = callers.family === undefined || callers.family === familyOf(address);
          if (isOne) callers.add(at, this.#labelsOf[at] ?? 0);
        }
      }
    }
  }

  /** Returns the ids of these workloads with a selector that matches exactly them, if one exists. */
  ofWorkloads(ids: readonly string[]): SetName {
    const members = new Set(ids.flatMap((id) => this.#positions.get(id) ?? []));
    return this.#name(members, this.#sets);
  }

  /**
   * Returns these source addresses as workload ids where possible, with a selector that matches
   * exactly them if one exists. Workloads without addresses cannot connect and are ignored.
   */
  ofAddresses(addresses: readonly string[]): SetName {
    const wanted = new Map<number, number>();
    for (const address of addresses) {
      for (const holder of this.#holders.get(address) ?? []) countIn(wanted, holder);
    }
    for (const { family, addresses: counts, sets } of this.#callers) {
      if (family !== undefined && addresses.some((each) => familyOf(each) !== family)) continue;
      const isWhole = ([at, count]: [number, number]) => counts.get(at) === count;
      const members = new Set([...wanted].filter(isWhole).map(([at]) => at));
      const isCovered = (each: string) => this.#holders.get(each)?.some((at) => members.has(at));
      if (addresses.every(isCovered)) {
        const name = this.#name(members, sets);
        return { ...name, ...(family === undefined ? {} : { family }) };
      }
    }
    return { selector: undefined, members: addresses };
  }

  /** Describes the workloads at the indexes `some`. `sets` counts all candidates by label set. */
  #name(some: ReadonlySet<number>, sets: ReadonlyMap<number, number>): SetName {
    const inside = new Map<number, number>();
    for (const at of some) countIn(inside, this.#labelsOf[at] ?? 0);
    const members = [...some].sort((a, b) => a - b).map((at) => this.#ids[at] ?? "");
    const labelsOf = (set: number) => this.#labels.get(set) ?? {};
    const others = [...sets.keys()].filter((set) => !inside.has(set));
    // No selector can separate a member from a non-member with identical labels.
    const isWhole = [...inside].every(([set, count]) => sets.get(set) === count);
    if (!isWhole) return { selector: undefined, members };
    // A label such as `pod-template-hash` tells a reader less than the pods' ids do.
    const readable = [...inside.keys()].map((set) => stableLabels(labelsOf(set)));
    const selector = others.length === 0 ? "every" : exactSelector(readable, others.map(labelsOf));
    return { selector, members };
  }
}

function countIn(counts: Map<number, number>, key: number): void {
  counts.set(key, (counts.get(key) ?? 0) + 1);
}

function familyOf(address: string): "IPv4" | "IPv6" {
  return isIpv6(address) ? "IPv6" : "IPv4";
}
