import {
  type EnforcementMode,
  fromHex,
  type GuestPush,
  type NamedRule,
  type SetChange,
  SetKind,
  type WorkloadPolicy,
} from "@ringwall/wire";
import type { ContentSet } from "../content.ts";
import { setDifference } from "../set-difference.ts";
import { type Part, partsOf } from "./parts.ts";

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

/** An object that the receiver has, or is about to get. It has no name until then. */
interface Shared {
  name: string;
  /** The number of references from bodies to a rule, or from rules to a set. */
  users: number;
}

interface SentSet extends Shared {
  readonly set: ContentSet;
}

interface SentRule extends Shared {
  readonly part: Part;
  sets: readonly SentSet[];
}

interface SentBody {
  readonly mode: EnforcementMode;
  readonly rules: readonly SentRule[];
}

/**
 * The objects that a receiver has. Equal content has one object. A rule that changes keeps its name, and
 * so do its sets, unless another body still needs the old content.
 */
export class SentObjects {
  /** By digest. */
  readonly #sets = new Map<string, SentSet>();
  /** By `Part.key`. */
  readonly #rules = new Map<string, SentRule>();
  /** By name. */
  readonly #bodies = new Map<string, SentBody>();
  #names = 0;

  /** Returns a name that no object has had. */
  newName(): string {
    return (this.#names++).toString(36);
  }

  hasSet(digest: string): boolean {
    return this.#sets.has(digest);
  }

  /**
   * Gives some bodies a canonical policy, or removes them, and returns what the receiver must be told. It
   * visits no other body. `held` are policies whose sets the receiver has without a name.
   */
  update(
    changes: ReadonlyMap<string, WorkloadPolicy | undefined>,
    held: readonly WorkloadPolicy[],
  ): ObjectDiff {
    const [added, released] = [new Set<SentRule>(), new Set<SentRule>()];
    const former = new Map<string, SentBody | undefined>();
    for (const [name, policy] of changes) {
      const before = this.#bodies.get(name);
      former.set(name, before);
      for (const rule of before?.rules ?? []) if (--rule.users === 0) released.add(rule);
      if (policy === undefined) this.#bodies.delete(name);
      else this.#bodies.set(name, { mode: policy.mode, rules: this.#hold(partsOf(policy), added) });
    }
    const free = [...released].filter(({ users }) => users === 0);
    const diff = this.#replaceRules([...added], free, held);
    for (const [name, before] of former) {
      const after = this.#bodies.get(name);
      if (after === undefined) diff.dropped.push(name);
      else if (before?.mode !== after.mode || !haveSameNames(before.rules, after.rules)) {
        const [mode, rules] = [after.mode, after.rules.map((rule) => rule.name)];
        diff.bodies.push({ $typeName: "ringwall.v1.NamedBody", name, mode, rules });
      }
    }
    return diff;
  }

  #hold(parts: readonly Part[], added: Set<SentRule>): SentRule[] {
    return parts.map((part) => {
      let rule = this.#rules.get(part.key);
      if (rule === undefined) {
        rule = { name: "", users: 0, part, sets: [] };
        this.#rules.set(part.key, rule);
        added.add(rule);
      }
      rule.users += 1;
      return rule;
    });
  }

  /** Names the `added` rules and their sets, and drops what only the `free` rules needed. */
  #replaceRules(
    added: readonly SentRule[],
    free: readonly SentRule[],
    held: readonly WorkloadPolicy[],
  ): ObjectDiff {
    for (const rule of added) {
      rule.sets = rule.part.sets.map((set) => {
        const sent = this.#sets.get(set.digest) ?? { name: "", users: 0, set };
        this.#sets.set(set.digest, sent);
        sent.users += 1;
        return sent;
      });
    }
    const freeSets = new Set<SentSet>();
    for (const { sets } of free) for (const set of sets) if (--set.users === 0) freeSets.add(set);
    const unusedSets = [...freeSets];
    const freeRules = Map.groupBy(free, ({ part }) => part.role);
    const replaced = added.map(({ part }) => takeFormer(freeRules.get(part.role) ?? [], part));
    const lacksBase = added.some(
      ({ sets }, index) => sets.length > (replaced[index]?.sets.length ?? 0),
    );
    const bases = lacksBase ? this.#bases(held) : undefined;
    const sets: SetToSend[] = [];
    const rules: NamedRule[] = [];
    for (const [index, rule] of added.entries()) {
      const [{ part }, former] = [rule, replaced[index]];
      for (const [at, sent] of rule.sets.entries()) {
        if (sent.name !== "") continue;
        const before = former?.sets[at];
        sent.name = before && freeSets.delete(before) ? before.name : this.newName();
        const { name, set } = sent;
        sets.push({
          name,
          set,
          base: before?.set ?? bases?.get(set.digest) ?? bases?.get(`${at} ${part.role}`),
        });
      }
      rule.name = former?.name ?? this.newName();
      if (former?.part.shape === part.shape && haveSameNames(former.sets, rule.sets)) continue;
      const names = rule.sets.map(({ name }) => name);
      rules.push({
        $typeName: "ringwall.v1.NamedRule",
        name: rule.name,
        rule: part.rule,
        sets: names,
      });
    }
    for (const { part } of free) this.#rules.delete(part.key);
    for (const { set } of unusedSets) this.#sets.delete(set.digest);
    const dropped = [...freeSets, ...[...freeRules.values()].flat()].map(({ name }) => name);
    return { sets, rules, bodies: [], dropped };
  }

  /** Returns the sets that the receiver has: by digest, and by position and role. */
  #bases(held: readonly WorkloadPolicy[]): Map<string, ContentSet> {
    const sent = [...this.#rules.values()].flatMap(({ name, part }) => (name === "" ? [] : [part]));
    const bases = new Map<string, ContentSet>();
    for (const { role, sets } of new Set([...[...new Set(held)].flatMap(partsOf), ...sent])) {
      for (const [at, set] of sets.entries()) bases.set(set.digest, set).set(`${at} ${role}`, set);
    }
    return bases;
  }
}

/** Removes and returns the version of a rule that `part` replaces. Bodies can have several. */
function takeFormer(versions: SentRule[], { shape }: Part): SentRule | undefined {
  const alike = versions.findIndex(({ part }) => part.shape === shape);
  return versions.splice(Math.max(0, alike), 1)[0];
}

function haveSameNames(one: readonly Shared[], other: readonly Shared[]): boolean {
  return one.length === other.length && one.every(({ name }, at) => name === other[at]?.name);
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
