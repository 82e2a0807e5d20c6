import type { BodyDigest } from "@ringwall/wire";
import {
  isEnforced,
  type LocalGuest,
  listedBody,
  loadedBodies,
  lostAddresses,
} from "./bindings.ts";
import type { TableEnforcerOptions } from "./enforcer-options.ts";
import type { ForeignNetworks } from "./foreign-networks.ts";
import type { Guest, GuestList } from "./guest.ts";
import { NO_GUESTS } from "./guest-record.ts";
import { type GuestSource, runningGuests } from "./guest-source.ts";
import type { OpenPods } from "./open-pods.ts";
import { type DerivedBindings, rebind } from "./rebind.ts";

/** Bindings, with the source that their addresses came from. */
export interface SourcedBindings extends DerivedBindings {
  readonly source: GuestSource;
}

/** How far a running guest's rules are. */
export interface GuestProgress {
  readonly hasPolicy: boolean;
  /** True if the kernel's table was built with this guest in it. */
  readonly isInstalled: boolean;
  /** True if the guest is enforced or closed, or may be, so that it must not run without its rules. */
  readonly needsRules: boolean;
}

/** Computes each guest table, and remembers what the next one inherits from those before it. */
export class GuestBinder {
  readonly #options: TableEnforcerOptions;
  readonly #foreign: ForeignNetworks;
  readonly #openPods: OpenPods | undefined;
  readonly #refused = new Set<BodyDigest>();
  readonly #restored = new WeakSet<Guest>();
  #installed: SourcedBindings | undefined;
  /** True from the start on an enforcing table until every running guest has a policy again. */
  #inheritsClosing: boolean;
  /** The addresses that an enforcing table filtered, and for whose holders the store had no policy. */
  #lost: ReadonlyMap<string, string> = new Map();

  constructor(options: TableEnforcerOptions, foreign: ForeignNetworks, openPods?: OpenPods) {
    this.#options = options;
    this.#foreign = foreign;
    this.#openPods = openPods;
    this.#inheritsClosing = options.found?.isEnforcing ?? false;
  }

  /** The bindings in the kernel. Undefined until the first `commit`. */
  get installed(): SourcedBindings | undefined {
    return this.#installed;
  }

  /** True if bodies are left out of the table, because the host refused them. */
  get hasRefused(): boolean {
    return this.#refused.size > 0;
  }

  /** Notes a list that comes from the store alone. */
  restore(list: GuestList, isFirst: boolean): void {
    for (const guest of list.guests.values()) this.#restored.add(guest);
    if (isFirst) this.#lost = lostAddresses(list, this.#options.found);
  }

  bind(list: GuestList, source: GuestSource): SourcedBindings {
    const { networks = [], alwaysCloses = false, found, kind } = this.#options;
    const local = source.kind === "local" ? source : undefined;
    const containers = local?.containers;
    const running = local && [...(local.guests?.values() ?? containers?.guests ?? [])];
    const enforcesPods = running !== undefined && this.#openPods?.decision.enforcesPods === true;
    const next = rebind(this.#installed, {
      // Copied, because the next list is compared with this one, and a caller may reuse its own.
      list: {
        ...this.#foreign.removeFrom(list),
        guests: new Map(list.guests),
        closedForeign: new Set(list.closedForeign),
      },
      running,
      containers,
      hasVms: kind === "vms" && local?.guests !== undefined,
      previous: this.#installed?.source.kind === "local" ? this.#installed.bodies : new Map(),
      refused: new Set(this.#refused),
      networks,
      found,
      restored: this.#restored,
      lost: this.#lost,
      open: new Set(running?.filter((each) => this.#openPods?.has(each)).map(({ key }) => key)),
      alwaysCloses:
        alwaysCloses || enforcesPods || (this.#inheritsClosing && lacksPolicy(list, running ?? [])),
    });
    return { ...next, source };
  }

  /** Notes that the kernel has these bindings. */
  commit(next: SourcedBindings): void {
    const { list } = next.inputs;
    this.#installed = next;
    this.#lost = next.lost;
    if (runningGuests(next.source)) this.#inheritsClosing &&= lacksPolicy(list, next.running);
    if (!this.hasRefused) return;
    const used = new Set(loadedBodies(list, next.bodies).map(({ digest }) => digest));
    for (const digest of this.#refused) if (!used.has(digest)) this.#refused.delete(digest);
  }

  /** Returns how far a running guest's rules are. `list` is undefined until the store has been read. */
  progress(guest: LocalGuest, list: GuestList | undefined, source: GuestSource): GuestProgress {
    const { bodies, table } = this.bind(list ?? NO_GUESTS, source);
    const body = bodies.get(guest.key);
    const mayClose = list === undefined || table.closesUnbound;
    const startsOpen = guest.isExempt || this.#openPods?.has(guest);
    return {
      hasPolicy: body !== undefined,
      isInstalled: runningGuests(this.#installed?.source)?.has(guest.key) === true,
      needsRules: body === undefined ? mayClose && !startsOpen : isEnforced(body),
    };
  }

  /**
   * Leaves refused bodies of the current list out of the table, which closes their enforced guests.
   * Such a body was stored, or accepted while the found table was kept. Returns false if there is none.
   */
  setAside(current: GuestList | undefined, refused: ReadonlyMap<BodyDigest, string>): boolean {
    const before = this.#refused.size;
    for (const { workload: guest, body } of current?.guests.values() ?? []) {
      const detail = refused.get(body.digest);
      if (detail === undefined || this.#refused.has(body.digest)) continue;
      this.#refused.add(body.digest);
      this.#options.log?.("error", "the host refused a guest's policy", { guest, detail });
    }
    return this.#refused.size > before;
  }

  /** Puts the refused bodies into the next table again. */
  retryRefused(): void {
    this.#refused.clear();
  }
}

function lacksPolicy(list: GuestList, running: readonly LocalGuest[]): boolean {
  return running.some((each) => !each.isExempt && !each.withoutPolicy && !listedBody(list, each));
}
