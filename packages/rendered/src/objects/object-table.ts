import {
  type GuestPush,
  type NamedBody,
  type NamedRule,
  type SetChange,
  SetKind,
  toHex,
  type WorkloadPolicy,
} from "@ringwall/wire";
import type { Canonical } from "../brand.ts";
import { canonical } from "../canonical.ts";
import { changeSet } from "../change-set.ts";
import type { ContentSet } from "../content.ts";
import { RenderedError } from "../errors.ts";
import { type Entry, joinEntry } from "./parts.ts";

/** Returns a set that the receiver holds outside the table, by its hex digest. */
export type FindSet = (digest: string) => Canonical<string[]> | undefined;

/** An object, and what it came to when it was last read. */
interface Slot<Definition, Value, Source> {
  readonly definition: Definition;
  last?: { readonly value: Value; readonly sources: readonly Source[] };
  /** The number of the change after which `last` was checked. */
  checkedAt?: number;
}

/**
 * A receiver's named objects. Bodies share the objects of their rules, and rules those of their sets. Each
 * stays the same object until its content changes, so callers can compare and cache by identity.
 */
export class ObjectTable {
  readonly #sets = new Map<string, ContentSet | RenderedError>();
  readonly #rules = new Map<string, Slot<NamedRule, Entry, ContentSet>>();
  readonly #bodies = new Map<string, Slot<NamedBody, Canonical<WorkloadPolicy>, Entry>>();
  #changes = 0;

  /** Applies the objects of a push. One that is missing or malformed fails only the bodies that use it. */
  apply(push: Pick<GuestPush, "sets" | "rules" | "bodies" | "dropped">, findSet: FindSet): void {
    this.#changes += 1;
    const sets = push.sets.map((change) => [change.name, this.#change(change, findSet)] as const);
    for (const name of push.dropped)
      for (const objects of [this.#sets, this.#rules, this.#bodies]) objects.delete(name);
    for (const [name, set] of sets) this.#sets.set(name, set);
    for (const definition of push.rules) this.#rules.set(definition.name, { definition });
    for (const definition of push.bodies) this.#bodies.set(definition.name, { definition });
  }

  /** Returns the policy of a body, with version 0, or why it has none. */
  policy(name: string): Canonical<WorkloadPolicy> | RenderedError {
    return caught(() => {
      const slot = found(this.#bodies, "body", name);
      if (slot.last !== undefined && slot.checkedAt === this.#changes) return slot.last.value;
      const entries = slot.definition.rules.map((rule) => this.#entry(rule));
      return this.#renew(slot, entries, assemble);
    });
  }

  #entry(name: string): Entry {
    const slot = found(this.#rules, "rule", name);
    if (slot.last !== undefined && slot.checkedAt === this.#changes) return slot.last.value;
    const sets = slot.definition.sets.map((setName) => {
      const set = found(this.#sets, "set", setName);
      if (set instanceof RenderedError) throw set;
      return set;
    });
    return this.#renew(slot, sets, joinEntry);
  }

  #renew<Definition, Value, Source>(
    slot: Slot<Definition, Value, Source>,
    sources: readonly Source[],
    make: (definition: Definition, sources: readonly Source[]) => Value,
  ): Value {
    if (!slot.last?.sources.every((source, at) => source === sources[at]))
      slot.last = { value: make(slot.definition, sources), sources };
    slot.checkedAt = this.#changes;
    return slot.last.value;
  }

  #change(change: SetChange, findSet: FindSet): ContentSet | RenderedError {
    return caught(() =>
      applySetChange(change, (digest) => {
        const has = (set: unknown): set is ContentSet =>
          (set as ContentSet | undefined)?.digest === digest;
        const own = this.#sets.get(change.name);
        return (has(own) ? own : [...this.#sets.values()].find(has))?.members ?? findSet(digest);
      }),
    );
  }
}

/**
 * Returns the set that a change results in.
 *
 * @throws RenderedError `missing-content`, `corrupt-content` or `malformed-change`
 */
export function applySetChange(change: SetChange, findSet: FindSet): ContentSet {
  const { added, removed } = change;
  const [from, digest] = [toHex(change.from), toHex(change.to)];
  if (change.kind !== SetKind.PEERS && change.kind !== SetKind.ENDPOINTS)
    throw new RenderedError("malformed-change", `set ${digest} is of an unknown kind`);
  const base = from === "" ? undefined : findSet(from);
  if (from !== "" && base === undefined)
    throw new RenderedError("missing-content", `set ${from} is missing`);
  const kind = change.kind === SetKind.PEERS ? "peers" : "endpoints";
  return { kind, digest, members: changeSet(base, { kind, added, removed, digest }) };
}

function assemble({ mode }: NamedBody, entries: readonly Entry[]): Canonical<WorkloadPolicy> {
  return canonical({
    $typeName: "ringwall.v1.WorkloadPolicy",
    version: 0n,
    mode,
    inboundRules: entries.filter((entry) => "ruleId" in entry),
    orderedRules: entries.filter((entry) => "action" in entry),
    outboundRoutes: entries.filter((entry) => "splits" in entry),
  });
}

function found<Value>(objects: ReadonlyMap<string, Value>, kind: string, name: string): Value {
  const value = objects.get(name);
  if (value !== undefined) return value;
  throw new RenderedError("missing-content", `${kind} "${name}" is missing`);
}

function caught<Value>(work: () => Value): Value | RenderedError {
  try {
    return work();
  } catch (thrown) {
    if (thrown instanceof RenderedError) return thrown;
    throw thrown;
  }
}
