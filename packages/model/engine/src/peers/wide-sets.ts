import { hash } from "node:crypto";
import { create, toBinary } from "@bufbuild/protobuf";
import { compareBytes } from "@ringwall/byte-order";
import { manifestDigest, WIDE_SET_PREFIX, wideSetEntry } from "@ringwall/rendered";
import {
  BodyManifestSchema,
  EnforcementMode,
  fromHex,
  memoize,
  PeerSetSchema,
  RuleAction,
} from "@ringwall/wire";
import type { PolicyClass } from "../bodies/policy-class.ts";
import type { ContentObject } from "../body-source.ts";
import type { RuleList } from "../rules/rule-lists.ts";
import type { CompiledRule } from "../rules/ruleset.ts";
import { Column } from "../store/column.ts";
import type { FlushPhase } from "../store/string-sets.ts";
import { PEER_SET_TYPE, type PeerSets } from "./peer-sets.ts";
import type { PeerSources } from "./peer-sources.ts";
import type { PeerView } from "./site-peers.ts";

/** The list is stored again with each change, and a row of STATUS has 8 bytes for each set. */
const MAX_WIDE_SETS = 128;

/** Hex digits of a name: too many for a tenant to find the selector of another set with that name. */
const NAME_DIGITS = 24;

/** What stands for a wide set in the bodies. */
interface SetName extends ContentObject {
  readonly name: string;
}

/** The body that lists the wide sets. */
interface SetList {
  readonly digest: string;
  readonly manifest: Uint8Array;
  /** The digest of each set, by source. */
  readonly sets: ReadonlyMap<number, string>;
}

interface WideSetsDeps {
  /** The number of guests from which a set is wide. */
  readonly wideGuests: number;
  readonly peers: PeerSets;
  readonly sources: PeerSources;
}

/**
 * Decides which peer sets are wide, and lists them. A set becomes wide once `wideGuests` guests allow
 * it, and stays so while half as many do, so that no steady churn switches their bodies back and forth.
 */
export class WideSets {
  readonly #deps: WideSetsDeps;
  /** The number of guests that may name each source. */
  readonly #users = new Column();
  /** By how much the classes have grown in this flush. */
  readonly #growth = new Map<PolicyClass, number>();
  /** The sources with enough users for which the list had no room. */
  readonly #waiting = new Set<number>();
  readonly #names: Record<FlushPhase, ReadonlyMap<number, SetName>> = {
    before: new Map(),
    now: new Map(),
  };
  readonly #lists: Record<FlushPhase, SetList | undefined> = { before: undefined, now: undefined };
  readonly #sourcesOf = memoize(({ rules }: RuleList) => [
    ...new Set(
      rules.flatMap((rule) =>
        allows(rule) && this.#deps.sources.hasSelector(rule.source) ? rule.source : [],
      ),
    ),
  ]);

  /** The peer sets of the classes that name wide sets. */
  readonly view: PeerView = {
    size: (source) => this.#deps.peers.sets.size(source),
    bytes: (source) => this.#deps.peers.sets.bytes(source),
    digest: (source, moment = "now") =>
      this.#names[moment].get(source)?.digest ?? this.#deps.peers.sets.digest(source, moment),
    object: (source, moment) =>
      this.#names[moment].get(source) ?? this.#deps.peers.sets.object(source, moment),
  };

  constructor(deps: WideSetsDeps) {
    this.#deps = deps;
  }

  /** Returns the digest of the list of wide sets; undefined if there are none. */
  digest(moment: FlushPhase): string | undefined {
    return this.#lists[moment]?.digest;
  }

  /** The sets that were wide before this flush, and have other members now. */
  get changed(): number[] {
    const { before, now } = this.#lists;
    return [...(now?.sets ?? [])].flatMap(([source, digest]) =>
      (before?.sets.get(source) ?? digest) === digest ? [] : source,
    );
  }

  has(source: number): boolean {
    return this.#names.now.has(source);
  }

  /** True if a class's body names a wide set. */
  isNamedBy({ takesWideSets, list }: PolicyClass): boolean {
    return takesWideSets && this.#sourcesOf(list).some((source) => this.has(source));
  }

  /** Notes that a workload has joined (`by` = 1) or left (-1) a class. */
  count(policyClass: PolicyClass | undefined, by: 1 | -1): void {
    if (policyClass?.takesWideSets)
      this.#growth.set(policyClass, (this.#growth.get(policyClass) ?? 0) + by);
  }

  /** Call it after the peer sets were updated. Returns the sources that have become wide, or ceased to be. */
  update(): readonly number[] {
    const toggled = this.#chooseSets(this.#countUsers());
    const { sets } = this.#deps.peers;
    const listed = this.#lists.now?.sets ?? [];
    if (toggled.length > 0 || [...listed].some(([set, digest]) => sets.digest(set) !== digest))
      this.#lists.now = this.#buildList();
    return toggled;
  }

  /** Discards the state from before the last flush. */
  discardPrevious(): void {
    this.#names.before = this.#names.now;
    this.#lists.before = this.#lists.now;
  }

  /** Returns the content objects of a list, manifest first. Undefined if the digest is that of no list. */
  objectsOf(digest: string): readonly ContentObject[] | undefined {
    const list = [this.#lists.now, this.#lists.before].find((each) => each?.digest === digest);
    if (list === undefined) return undefined;
    const { sets } = this.#deps.peers;
    // A running flush may have updated a set, and not yet the list.
    const members = [...list.sets].map(([source, wanted]) =>
      sets.object(source, sets.digest(source, "before") === wanted ? "before" : "now"),
    );
    return [{ digest, encode: () => list.manifest }, ...members];
  }

  /** Returns the names whose digests are in `digests`. */
  find(digests: ReadonlySet<string>): ContentObject[] {
    const { before, now } = this.#names;
    return [...before.values(), ...now.values()].filter(({ digest }) => digests.has(digest));
  }

  /** Returns the sources whose number of users has changed. */
  #countUsers(): ReadonlySet<number> {
    const counted = new Set<number>();
    for (const [{ list }, growth] of this.#growth) {
      for (const source of growth === 0 ? [] : this.#sourcesOf(list)) {
        this.#users.add(source, growth);
        counted.add(source);
      }
    }
    this.#growth.clear();
    return counted;
  }

  #chooseSets(counted: ReadonlySet<number>): number[] {
    const { wideGuests } = this.#deps;
    const users = (source: number) => this.#users.at(source);
    const leaving = [...counted].filter((each) => this.has(each) && 2 * users(each) < wideGuests);
    for (const source of counted) {
      if (!this.has(source) && users(source) >= wideGuests) this.#waiting.add(source);
      else this.#waiting.delete(source);
    }
    const room = MAX_WIDE_SETS - this.#names.now.size + leaving.length;
    const joining = (room === 0 ? [] : [...this.#waiting])
      .map((source) => [source, this.#nameOf(source)] as const)
      .sort((a, b) => users(b[0]) - users(a[0]) || compareBytes(a[1].name, b[1].name))
      .slice(0, room);
    if (leaving.length + joining.length === 0) return [];
    const names = new Map([...this.#names.now, ...joining]);
    for (const source of leaving) names.delete(source);
    for (const [source] of joining) this.#waiting.delete(source);
    this.#names.now = names;
    return [...leaving, ...joining.map(([source]) => source)];
  }

  /** A name follows from the set's selectors, so that all renderers choose the same. */
  #nameOf(source: number): SetName {
    const digits = hash("sha256", this.#deps.sources.describe(source)).slice(0, NAME_DIGITS);
    const name = `${WIDE_SET_PREFIX}${digits}`;
    const bytes = toBinary(PeerSetSchema, create(PeerSetSchema, { cidrs: [name] }));
    const digest = hash("sha256", Uint8Array.of(PEER_SET_TYPE, ...bytes));
    return { name, digest, encode: () => bytes };
  }

  #buildList(): SetList | undefined {
    const names = [...this.#names.now].sort(([, a], [, b]) => compareBytes(a.name, b.name));
    if (names.length === 0) return undefined;
    const digestOf = (source: number) => this.#deps.peers.sets.digest(source);
    const rules = names.map(([source, { name }]) => wideSetEntry(name, fromHex(digestOf(source))));
    const body = create(BodyManifestSchema, { mode: EnforcementMode.VISIBILITY, rules });
    const manifest = toBinary(BodyManifestSchema, body);
    const sets = new Map(names.map(([source]) => [source, digestOf(source)]));
    return { digest: manifestDigest(manifest), manifest, sets };
  }
}

/**
 * False for the rules of a quarantined workload. Its allow rules could share a source with others, and a
 * quarantine keeps its peers. Deny and pass rules never share a source with an allow rule that has selectors.
 */
export const mayNameWideSets: (list: RuleList) => boolean = memoize(
  ({ rules }: RuleList) => !rules.some((rule) => rule.isQuarantine && allows(rule)),
);

export function allows({ ordering }: CompiledRule): boolean {
  return ordering === undefined || ordering.action === RuleAction.ALLOW;
}
