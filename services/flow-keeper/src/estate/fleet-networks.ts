import {
  AGGREGATE_PREFIX_LENGTH,
  containsPrefix,
  formatIpNumber,
  isIpv6,
  NON_INTERNET_NETWORKS,
  type Prefix,
  parsePrefix,
  toPrefix,
} from "@ringwall/addresses";
import { DAY_S } from "@ringwall/analysis";
import type { WorkloadRecord } from "@ringwall/wire";

/** Maximum number of prefixes of each family. Every host gets them, and has them in three tables. */
export const MAX_FLEET_NETWORKS = 4096;

/** The lengths to which prefixes are widened, in turn, until they are few enough. */
const WIDENING = {
  4: [32, AGGREGATE_PREFIX_LENGTH[4]],
  6: [64, 56, AGGREGATE_PREFIX_LENGTH[6]],
} as const;

/** A node can choose its own pod CIDR, so a wider one than this is not believed. */
const WIDEST_GUEST_NETWORK = { 4: 16, 6: 48 } as const;

const NONE: readonly string[] = [];

const NON_INTERNET = parsePrefixes(NON_INTERNET_NETWORKS);

/** The prefixes that hosts are told. */
export interface NetworkList {
  readonly cidrs: readonly string[];
  /** The number of prefixes that did not fit. */
  readonly omitted: number;
}

/**
 * Returns the public prefixes that stand for a workload. Guests come and go, so each stands for its
 * /24, and a new one rarely changes the list. An IPv6 address stands for its link, the /64. A host's
 * IPv4 address stands only for itself, because its neighbours may be the internet.
 */
export function publicPrefixesOf(
  record: Pick<WorkloadRecord, "addresses" | "guestNetworks" | "host" | "node">,
): readonly string[] {
  const v4Length = record.host === "" && record.node === "" ? 32 : 24;
  const networks = parsePrefixes(record.guestNetworks).filter(
    (each) => each.length >= WIDEST_GUEST_NETWORK[familyOf(each)],
  );
  const found = [...parsePrefixes(record.addresses), ...networks]
    .filter((each) => !NON_INTERNET.some((network) => containsPrefix(network, each)))
    .map((each) => formatPrefix(widen(each, familyOf(each) === 6 ? 64 : v4Length)));
  return found.length === 0 ? NONE : [...new Set(found)];
}

/**
 * The public prefixes in which workloads live. A prefix stays until the end of the day after its last
 * workload left, so that a job that runs again finds it on the hosts.
 */
export class FleetNetworks {
  /** The number of workloads in each prefix, and when one last left it, in Unix seconds. */
  readonly #prefixes = new Map<string, { users: number; leftS: number }>();
  #list: NetworkList | undefined;

  /** It is the same object until a prefix is added or forgotten. */
  get list(): NetworkList {
    if (this.#list === undefined) {
      const all = [...this.#prefixes.keys()];
      const v4 = shorten(
        all.filter((each) => !isIpv6(each)),
        WIDENING[4],
      );
      const v6 = shorten(
        all.filter((each) => isIpv6(each)),
        WIDENING[6],
      );
      const kept = [v4, v6].flatMap((each) => each.slice(0, MAX_FLEET_NETWORKS));
      this.#list = { cidrs: kept.map(formatPrefix), omitted: v4.length + v6.length - kept.length };
    }
    return this.#list;
  }

  /** Records that a workload's `publicPrefixesOf` have changed. */
  change(before: readonly string[], after: readonly string[], nowS: number): void {
    for (const prefix of after) {
      const known = this.#prefixes.get(prefix);
      if (known === undefined) this.#list = undefined;
      this.#prefixes.set(prefix, { users: (known?.users ?? 0) + 1, leftS: known?.leftS ?? 0 });
    }
    for (const prefix of before) {
      const known = this.#prefixes.get(prefix);
      if (known !== undefined) this.#prefixes.set(prefix, { users: known.users - 1, leftS: nowS });
    }
  }

  /** Forgets the prefixes that no workload has had since yesterday began. */
  forgetUnused(nowS: number): void {
    const yesterdayS = (Math.floor(nowS / DAY_S) - 1) * DAY_S;
    for (const [prefix, { users, leftS }] of this.#prefixes) {
      if (users > 0 || leftS >= yesterdayS) continue;
      this.#prefixes.delete(prefix);
      this.#list = undefined;
    }
  }
}

/** Returns the narrowest cover of one family's prefixes that is within the limit, or else the widest. Wide ones come first. */
function shorten(texts: readonly string[], lengths: readonly number[]): readonly Prefix[] {
  let cover: readonly Prefix[] = parsePrefixes(texts).sort(compare);
  for (const length of lengths) {
    cover = merge(cover.map((each) => widen(each, length)));
    if (cover.length <= MAX_FLEET_NETWORKS) break;
  }
  return cover.toSorted((a, b) => a.length - b.length);
}

/** Drops the sorted prefixes that another contains, and joins the two halves of a prefix. */
function merge(sorted: readonly Prefix[]): Prefix[] {
  const merged: Prefix[] = [];
  for (let next of sorted) {
    let last = merged.at(-1);
    if (last !== undefined && containsPrefix(last, next)) continue;
    while (last?.length === next.length && containsPrefix(widen(last, last.length - 1), next)) {
      next = widen(last, last.length - 1);
      merged.pop();
      last = merged.at(-1);
    }
    merged.push(next);
  }
  return merged;
}

/** Orders by address, and a prefix before those that it contains. */
function compare(a: Prefix, b: Prefix): number {
  return Number(a.first - b.first) || a.length - b.length;
}

function widen(prefix: Prefix, length: number): Prefix {
  return prefix.length <= length ? prefix : toPrefix(prefix.first, length, prefix.bits);
}

function familyOf({ bits }: Prefix): 4 | 6 {
  return bits === 32 ? 4 : 6;
}

function parsePrefixes(texts: readonly string[]): Prefix[] {
  return texts.flatMap((text) => parsePrefix(text) ?? []);
}

function formatPrefix({ first, bits, length }: Prefix): string {
  return `${formatIpNumber({ value: first, bits })}/${length}`;
}
