import { type BitSet, EMPTY } from "./bit-set.ts";
import type { AllowedRange, InboundAccess, LaterReach, Reachability } from "./reachability.ts";

/** A port range with the number of source and destination pairs for which it is allowed. */
export interface PortShare extends AllowedRange {
  readonly pairs: number;
  /** How many of those pairs are allowed from only some of the source's addresses. */
  readonly partly: number;
}

/** The connections that rules allow from one source group to one destination group. */
export interface MatrixCell {
  /** Total pairs of distinct workloads. An address row has one pair per destination workload. */
  readonly of: number;
  /** Number of pairs with at least one allowed port. */
  readonly pairs: number;
  /** How many of those pairs are allowed from only some of the source's addresses. */
  readonly partly: number;
  /** Each pair's ports are counted once. Ranges of different pairs may overlap. */
  readonly ports: readonly PortShare[];
  /** Present if the end of a rule changes the cell: when, and to what. Unless `isExact`, it may be earlier. */
  readonly later?: MatrixCell & Omit<LaterReach, "reach">;
}

type Cells = readonly (readonly MatrixCell[])[];

/** Computes some cells, each with the first change that a deadline brings. */
export function withLaterCells(
  reach: Reachability,
  compute: (reach: Reachability) => Cells,
): Cells {
  const periods = reach
    .later()
    .map(({ reach: later, ...time }) => ({ time, cells: compute(later) }));
  return compute(reach).map((cells, row) =>
    cells.map((cell, column) => {
      for (const { time, cells: all } of periods) {
        const later = all[row]?.[column] ?? cell;
        if (JSON.stringify(later) !== JSON.stringify(cell))
          return { ...cell, later: { ...later, ...time } };
      }
      return cell;
    }),
  );
}

class CellCounter {
  pairs = 0;
  partly = 0;
  readonly ports = new Map<
    number | string,
    { range: AllowedRange; pairs: number; partly: number }
  >();

  addRanges(ranges: readonly AllowedRange[], pairs: number, partly = 0): void {
    if (pairs === 0) return;
    for (const range of ranges) {
      const span = (range.protocol * 65_536 + range.start) * 65_536 + range.end;
      const key = range.interfaces ? `${span} ${range.interfaces.join()}` : span;
      const known = this.ports.get(key);
      if (known === undefined) {
        this.ports.set(key, { range, pairs, partly });
      } else {
        known.pairs += pairs;
        known.partly += partly;
      }
    }
  }

  cell(of: number): MatrixCell {
    const ports = Array.from(this.ports.values())
      .filter(({ pairs }) => pairs > 0)
      .map(({ range, pairs, partly }) => ({ ...range, pairs, partly }))
      .sort((a, b) => a.protocol - b.protocol || a.start - b.start || a.end - b.end);
    return { of, pairs: this.pairs, partly: this.partly, ports };
  }
}

type Members = readonly number[];

/** The source workloads in a set of addresses, counted by source group. */
interface Callers {
  /** Number of workloads per group. Groups with none are omitted. */
  readonly counts: ReadonlyMap<number, number>;
  readonly positions: ReadonlySet<number>;
}

/**
 * Counts, for each source group and destination group, the pairs that the rules allow and their
 * ports. A workload may be in one source group and one destination group, and is never paired with
 * itself.
 */
export function connectionMatrix(
  reach: Reachability,
  callers: readonly Members[],
  called: readonly Members[],
): readonly (readonly MatrixCell[])[] {
  const groupOf = new Map(callers.flatMap((group, row) => group.map((at) => [at, row])));
  const countByGroup = (positions: Members): Callers => {
    const counts = new Map<number, number>();
    for (const at of positions) {
      const row = groupOf.get(at) ?? 0;
      counts.set(row, (counts.get(row) ?? 0) + 1);
    }
    return { counts, positions: new Set(positions) };
  };
  const known = new Map<BitSet, { readonly any: Callers; readonly partly: Callers }>();
  const callersIn = (set: BitSet) => {
    const found = known.get(set);
    if (found !== undefined) return found;
    const positions = reach.workloadsIn(set).filter((at) => groupOf.has(at));
    const partly = countByGroup(reach.partlyIn(set, positions));
    const result = { any: countByGroup(positions), partly };
    known.set(set, result);
    return result;
  };
  const columns = called.map((group) => {
    const counters = callers.map(() => new CellCounter());
    for (const [entrance, members] of Map.groupBy(group, (at) => reach.into(at))) {
      const pairsByRow = ({ counts, positions }: Callers) => {
        const pairs = new Map(Array.from(counts, ([row, count]) => [row, count * members.length]));
        if (positions.size === 0) return pairs;
        // A workload is not paired with itself.
        for (const at of members) {
          const row = positions.has(at) ? groupOf.get(at) : undefined;
          if (row !== undefined) pairs.set(row, (pairs.get(row) ?? 0) - 1);
        }
        return pairs;
      };
      const pairsOf = (set: BitSet) => {
        const found = callersIn(set);
        const partly = pairsByRow(found.partly);
        return Array.from(pairsByRow(found.any), ([row, pairs]) => {
          return { counter: counters[row], pairs, partly: partly.get(row) ?? 0 };
        });
      };
      for (const { counter, pairs, partly } of pairsOf(entrance.anybody)) {
        if (counter === undefined) continue;
        counter.pairs += pairs;
        counter.partly += partly;
      }
      for (const { callers: set, ports } of entrance.passing) {
        for (const { counter, pairs, partly } of pairsOf(set))
          counter?.addRanges(ports, pairs, partly);
      }
    }
    const inside = new Set(group);
    return counters.map((counter, row) => {
      const members = callers[row] ?? [];
      const same = members.reduce((sum, at) => sum + Number(inside.has(at)), 0);
      return counter.cell(members.length * group.length - same);
    });
  });
  return callers.map((_group, row) => columns.flatMap((column) => column[row] ?? []));
}

/** Counts the pairs of distinct workloads from two groups whose source has an address in `set`. */
export function workloadPairs(
  reach: Reachability,
  set: BitSet,
  callers: Members,
  called: Members,
): number {
  const inside = new Set(callers);
  const passing = reach.workloadsIn(set).filter((at) => inside.has(at));
  const same = new Set(called);
  return passing.reduce((sum, at) => sum + called.length - Number(same.has(at)), 0);
}

/**
 * Computes a matrix row for the non-workload addresses in `cidrs`, treated as a single source. The
 * prefixes must occur in the rules.
 */
export function addressRow(
  reach: Reachability,
  cidrs: readonly string[],
  called: readonly Members[],
): readonly MatrixCell[] {
  return addressCells(reach.outside(cidrs), called, (at) => reach.into(at));
}

/**
 * Computes a matrix column for the non-workload addresses in `cidrs`, treated as a single
 * destination that accepts everything. The prefixes must occur in the rules.
 */
export function addressColumn(
  reach: Reachability,
  cidrs: readonly string[],
  callers: readonly Members[],
): readonly MatrixCell[] {
  return addressCells(reach.outside(cidrs), callers, (at) => reach.outOf(at));
}

/** Computes a matrix column for a domain name, at a public address that no rule singles out. */
export function nameColumn(
  reach: Reachability,
  name: string,
  callers: readonly Members[],
): readonly MatrixCell[] {
  return addressCells(reach.typicalAddresses, callers, (at) => reach.outOf(at, name));
}

function addressCells(
  addresses: BitSet,
  groups: readonly Members[],
  accessOf: (at: number) => InboundAccess,
): MatrixCell[] {
  return groups.map((group) => {
    const counter = new CellCounter();
    for (const [{ anybody, passing }, members] of Map.groupBy(group, accessOf)) {
      const found = anybody & addresses;
      if (found === EMPTY) continue;
      counter.pairs += members.length;
      if (found !== addresses) counter.partly += members.length;
      for (const { callers, ports } of passing) {
        const some = callers & addresses;
        const partly = some === addresses ? 0 : members.length;
        if (some !== EMPTY) counter.addRanges(ports, members.length, partly);
      }
    }
    return counter.cell(group.length);
  });
}
