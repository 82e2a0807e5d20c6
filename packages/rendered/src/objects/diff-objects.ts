import {
  fromHex,
  type GuestPush,
  type NamedBody,
  type NamedRule,
  type SetChange,
  SetKind,
  type WorkloadPolicy,
} from "@ringwall/wire";
import type { ContentSet } from "../content.ts";
import { setDifference } from "../set-difference.ts";
import { type Part, partsOf } from "./parts.ts";

/** Names the sets and rules of some bodies, so that they differ little from those before. */

/** A set to send. The receiver holds `base`. */
export interface SetToSend {
  readonly name: string;
  readonly set: ContentSet;
  readonly base: ContentSet | undefined;
}

/** The objects that differ. */
export interface ObjectDiff extends Pick<GuestPush, "rules" | "bodies" | "dropped"> {
  readonly sets: readonly SetToSend[];
}

interface SentRule {
  readonly name: string;
  readonly part: Part;
  readonly sets: readonly string[];
}

/** The objects that a receiver has. */
export interface SentObjects {
  /** By digest. */
  readonly sets: ReadonlyMap<string, Omit<SetToSend, "base">>;
  /** By `Part.key`. */
  readonly rules: ReadonlyMap<string, SentRule>;
  /** By name. */
  readonly bodies: ReadonlyMap<string, NamedBody>;
}

export const NO_OBJECTS: SentObjects = { sets: new Map(), rules: new Map(), bodies: new Map() };

/** What the receiver is to have. */
export interface WantedObjects {
  /** Canonical policies, by the names of their bodies. */
  readonly bodies: ReadonlyMap<string, WorkloadPolicy>;
  /** Canonical policies whose sets the receiver holds without a name. */
  readonly held: readonly WorkloadPolicy[];
  /** Returns a name that no object has had. */
  readonly newName: () => string;
}

/**
 * Returns the objects of `wanted`, and how they differ from `before`. Equal content has one object. A
 * rule that changes keeps its name, and so do its sets, unless another body still needs the old content.
 */
export function diffObjects(
  before: SentObjects,
  wanted: WantedObjects,
): { readonly after: SentObjects; readonly diff: ObjectDiff } {
  const parts = new Map<string, Part>();
  for (const policy of wanted.bodies.values())
    for (const part of partsOf(policy)) parts.set(part.key, part);
  const sets = new SetNames(before, parts, wanted);
  const free = Map.groupBy(
    before.rules.values().filter(({ part }) => !parts.has(part.key)),
    ({ part }) => part.role,
  );
  const rules = new Map<string, SentRule>();
  const changedRules: NamedRule[] = [];
  for (const [key, part] of parts) {
    const same = before.rules.get(key);
    if (same !== undefined) {
      rules.set(key, same);
      continue;
    }
    const former = takeFormer(free.get(part.role) ?? [], part);
    const name = former?.name ?? wanted.newName();
    const names = part.sets.map((set, at) => sets.nameOf(set, part.role, at, former?.part));
    rules.set(key, { name, part, sets: names });
    if (former?.part.shape !== part.shape || !isSameList(former.sets, names))
      changedRules.push({ $typeName: "ringwall.v1.NamedRule", name, rule: part.rule, sets: names });
  }
  const bodies = new Map<string, NamedBody>();
  for (const [name, policy] of wanted.bodies) {
    const names = partsOf(policy).map(({ key }) => rules.get(key)?.name ?? "");
    const { mode } = policy;
    const former = before.bodies.get(name);
    const isSame = former?.mode === mode && isSameList(former.rules, names);
    bodies.set(
      name,
      isSame ? former : { $typeName: "ringwall.v1.NamedBody", name, mode, rules: names },
    );
  }
  const gone = [
    ...sets.free.values(),
    ...[...free.values()].flat(),
    ...before.bodies.values().filter(({ name }) => !bodies.has(name)),
  ];
  const diff = {
    sets: sets.changed,
    rules: changedRules,
    bodies: [...bodies.values()].filter((body) => body !== before.bodies.get(body.name)),
    dropped: gone.map(({ name }) => name),
  };
  return { after: { sets: sets.named, rules, bodies }, diff };
}

/** Removes and returns the version of a rule that `part` replaces. Bodies can have several. */
function takeFormer(versions: SentRule[], { shape }: Part): SentRule | undefined {
  const alike = versions.findIndex(({ part }) => part.shape === shape);
  return versions.splice(Math.max(0, alike), 1)[0];
}

/** Names the sets of one diff. */
class SetNames {
  readonly named = new Map<string, Omit<SetToSend, "base">>();
  /** The sets that are no longer needed, and whose names no other has taken. By digest. */
  readonly free = new Map<string, Omit<SetToSend, "base">>();
  readonly changed: SetToSend[] = [];
  readonly #before: SentObjects;
  readonly #wanted: WantedObjects;
  /** The sets that the receiver holds: by digest, and by role and position. */
  #bases: Map<string, ContentSet> | undefined;

  constructor(before: SentObjects, parts: ReadonlyMap<string, Part>, wanted: WantedObjects) {
    this.#before = before;
    this.#wanted = wanted;
    const needed = new Set<string>();
    for (const { sets } of parts.values()) for (const { digest } of sets) needed.add(digest);
    for (const [digest, each] of before.sets)
      (needed.has(digest) ? this.named : this.free).set(digest, each);
  }

  /** `former` is the version of the rule whose place this one takes. */
  nameOf(set: ContentSet, role: string, at: number, former: Part | undefined): string {
    const known = this.named.get(set.digest);
    if (known !== undefined) return known.name;
    const replaced = this.free.get(former?.sets[at]?.digest ?? "");
    if (replaced !== undefined) this.free.delete(replaced.set.digest);
    const name = replaced?.name ?? this.#wanted.newName();
    const base = former?.sets[at] ?? this.#findBase(set, `${at} ${role}`);
    this.named.set(set.digest, { name, set });
    this.changed.push({ name, set, base });
    return name;
  }

  #findBase({ digest }: ContentSet, place: string): ContentSet | undefined {
    if (this.#bases === undefined) {
      this.#bases = new Map();
      const sent = Array.from(this.#before.rules.values(), ({ part }) => part);
      for (const { role, sets } of new Set([...this.#wanted.held.flatMap(partsOf), ...sent])) {
        for (const [at, set] of sets.entries())
          this.#bases.set(set.digest, set).set(`${at} ${role}`, set);
      }
    }
    return this.#bases.get(digest) ?? this.#bases.get(place);
  }
}

/** Describes a set by its difference from its base, or whole if that is shorter. */
export function describeSet({ name, set, base }: SetToSend): SetChange {
  const whole: SetChange = {
    $typeName: "ringwall.v1.SetChange",
    name,
    kind: set.kind === "peers" ? SetKind.PEERS : SetKind.ENDPOINTS,
    from: new Uint8Array(),
    to: fromHex(set.digest),
    added: set.members,
    removed: [],
  };
  if (base === undefined) return whole;
  const { added = [], removed = [] } = setDifference(base.members, set.members, set.kind) ?? {};
  const isShorter = added.length + removed.length < set.members.length;
  return isShorter ? { ...whole, added, removed, from: fromHex(base.digest) } : whole;
}

function isSameList(one: readonly string[], other: readonly string[]): boolean {
  return one.length === other.length && one.every((name, at) => name === other[at]);
}
