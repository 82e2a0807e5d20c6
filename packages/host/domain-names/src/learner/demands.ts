import type { NameDemand } from "../contract.ts";

const NOTHING: NameDemand = { patterns: [], clients: [], otherGuests: [] };

/** What all tables need. During a load, a table needs both its former and its next demand. */
export class Demands {
  readonly #observe: boolean;
  readonly #tables = new Map<string, { readonly inForce: NameDemand; readonly next: NameDemand }>();

  constructor(observe: boolean) {
    this.#observe = observe;
  }

  get needsWorker(): boolean {
    return this.#observe || this.#all().some(({ patterns }) => patterns.length > 0);
  }

  /** True if this changed anything. */
  prepare(table: string, demand: NameDemand): boolean {
    return this.#set(table, this.#tables.get(table)?.inForce ?? NOTHING, demand);
  }

  /** True if this changed anything. */
  commit(table: string, demand: NameDemand): boolean {
    return this.#set(table, demand, demand);
  }

  patternsByTable(): Map<string, ReadonlySet<string>> {
    return new Map(
      [...this.#tables].map(([table, { inForce, next }]) => [
        table,
        new Set([...inForce.patterns, ...next.patterns]),
      ]),
    );
  }

  patterns(): Set<string> {
    return new Set(this.#all().flatMap(({ patterns }) => patterns));
  }

  patternsInForce(): Set<string> {
    return new Set([...this.#tables.values()].flatMap(({ inForce }) => inForce.patterns));
  }

  omitted(): string[] {
    return [...this.#tables.values()].flatMap(({ inForce }) => inForce.omitted ?? []);
  }

  clients(): Set<string> {
    return new Set(
      this.#all().flatMap(({ clients, otherGuests }) =>
        this.#observe ? [...clients, ...otherGuests] : clients,
      ),
    );
  }

  #all(): NameDemand[] {
    return [...this.#tables.values()].flatMap(({ inForce, next }) => [inForce, next]);
  }

  #set(table: string, inForce: NameDemand, next: NameDemand): boolean {
    const before = this.#tables.get(table);
    this.#tables.set(table, { inForce, next });
    return (
      before === undefined ||
      !this.#isSame(before.inForce, inForce) ||
      !this.#isSame(before.next, next)
    );
  }

  #isSame(one: NameDemand, other: NameDemand): boolean {
    return (
      isSameList(one.patterns, other.patterns) &&
      isSameList(one.clients, other.clients) &&
      (!this.#observe || isSameList(one.otherGuests, other.otherGuests))
    );
  }
}

export function isSameList(one: readonly string[], other: readonly string[]): boolean {
  return (
    one === other || (one.length === other.length && one.every((item, at) => item === other[at]))
  );
}
