import type { BoundGuests } from "@ringwall/flow-recorder";
import { AgentError } from "@ringwall/nftables";
import type { BodyDigest } from "@ringwall/wire";
import { Semaphore } from "../runtime/semaphore.ts";
import {
  type Bindings,
  bindGuests,
  isEnforced,
  type LocalGuest,
  listedBody,
  lostAddresses,
} from "./bindings.ts";
import type { TableEnforcerOptions } from "./enforcer-options.ts";
import { ForeignNetworks } from "./foreign-networks.ts";
import { GapMonitor } from "./gaps/gap-monitor.ts";
import type {
  Guest,
  GuestCheck,
  GuestEnforcer,
  GuestList,
  GuestStatus,
  HostState,
} from "./guest.ts";
import { isSameStatus } from "./guest.ts";
import { OpenPods } from "./open-pods.ts";

/** Where the addresses come from. `guests` is undefined until the local source has listed them. */
type Source =
  | { readonly kind: "registry" }
  | { readonly kind: "local"; readonly guests: ReadonlyMap<string, LocalGuest> | undefined };

/** How far a running guest's rules are. */
export interface GuestProgress {
  readonly hasPolicy: boolean;
  /** True if the kernel's table was built with this guest in it. */
  readonly isInstalled: boolean;
  /** True if the guest is enforced or closed, or may be, so that it must not run without its rules. */
  readonly needsRules: boolean;
}

/** How long a table that was found stays in place of policies that the store has lost. */
const LOST_POLICIES_WAIT_MS = 30_000;

const NO_REFUSALS: ReadonlyMap<BodyDigest, string> = new Map();
const NO_GUESTS: GuestList = { guests: new Map(), networks: [] };

/**
 * Keeps a host's guest table current. One install runs at a time, and the next one takes all changes
 * that arrived meanwhile. The session's `ApplyQueue` decides when to check and retry.
 */
export class TableEnforcer implements GuestEnforcer {
  readonly #options: TableEnforcerOptions;
  readonly #mutex = new Semaphore(1);
  readonly #listeners = new Set<() => void>();
  readonly #refused = new Set<BodyDigest>();
  readonly #restored = new WeakSet<Guest>();
  readonly #foreign: ForeignNetworks;
  readonly #gaps: GapMonitor;
  readonly #openPods: OpenPods | undefined;
  #source: Source;
  #list: GuestList | undefined;
  #installed: (Bindings & { readonly source: Source }) | undefined;
  #isStale = false;
  #isFlushQueued = false;
  #hasHeardGateway = false;
  /** True from the start on an enforcing table until every running guest has a policy again. */
  #inheritsClosing: boolean;
  /** True while the table that was found is better than one built from a lost store. */
  #awaitsLostPolicies: boolean;
  /** The addresses that an enforcing table filtered, and for whose holders the store had no policy. */
  #lost: ReadonlyMap<string, string> = new Map();
  readonly #problems = { source: "", backend: "" };
  #status: GuestStatus = { unbound: [], problem: "" };
  #needsCheck: ((error?: string) => void) | undefined;
  readonly #cancelTimer: (() => void) | undefined;
  #isStopped = false;

  constructor(options: TableEnforcerOptions) {
    this.#options = options;
    this.#foreign = new ForeignNetworks(options.backend);
    this.#gaps = new GapMonitor({ ...options, changed: () => this.#publishLater() });
    this.#source =
      options.source === "local" ? { kind: "local", guests: undefined } : { kind: "registry" };
    const { clock, found, followsDecision } = options;
    const changed = () => this.#reviewOpenPods();
    this.#openPods = followsDecision ? new OpenPods({ clock, found, changed }) : undefined;
    this.#inheritsClosing = options.found?.isEnforcing ?? false;
    this.#awaitsLostPolicies = this.#inheritsClosing;
    this.#cancelTimer = options.clock?.after(LOST_POLICIES_WAIT_MS, () => this.#stopWaiting());
  }

  apply(list: GuestList): Promise<ReadonlyMap<BodyDigest, string>> {
    return this.#mutex.run(async () => {
      if (list.isRestored) for (const guest of list.guests.values()) this.#restored.add(guest);
      if (this.#list === undefined && list.isRestored) {
        // There is no earlier list to return to, so this one counts even if its install fails.
        this.#list = list;
        this.#isStale = true;
        this.#lost = lostAddresses(list, this.#options.found);
      }
      this.#hasHeardGateway ||= !list.isRestored;
      if (this.#hasHeardGateway || list.guests.size > 0) this.#awaitsLostPolicies = false;
      await this.#foreign.follow(list);
      return this.#install(list);
    });
  }

  isRunning(workload: string): boolean {
    if (this.#source.kind === "registry") return false;
    const { guests } = this.#source;
    if (guests === undefined) return true;
    const instance = this.#list?.guests.get(workload)?.instance;
    return [...guests.values()].some(
      (guest) => guest.workload === workload && guest.instance === (instance ?? guest.instance),
    );
  }

  followHost(state: HostState): void {
    if (!this.#isStopped) this.#openPods?.followHost(state);
  }

  /** The namespaces whose pods are opened if their policies are overdue. */
  get openNamespaces(): readonly string[] {
    return this.source === "local" ? [...(this.#openPods?.decision.openNamespaces ?? [])] : [];
  }

  status(): GuestStatus {
    return this.#status;
  }

  /** The guests that hold an address in the table. Undefined until their source has listed them. */
  bound(): BoundGuests | undefined {
    return this.#waitingReason() === "" ? this.#installed?.bound : undefined;
  }

  watch(changed: () => void): () => void {
    this.#listeners.add(changed);
    return () => this.#listeners.delete(changed);
  }

  /** Where the addresses come from now. */
  get source(): Source["kind"] {
    return this.#source.kind;
  }

  /** The table in the kernel. Undefined until this enforcer has installed one. */
  get table(): Bindings["table"] | undefined {
    return this.#installed?.table;
  }

  /** True if the registry has guest networks that are left out, because no guest is in them. */
  get ignoresNetworks(): boolean {
    return this.table?.networks.length === 0 && Boolean(this.#list?.networks.length);
  }

  /** Why the table may be out of date. Unlike `status`, it ignores packets that skip the table. */
  get outdatedReason(): string {
    return this.#problems.source || this.#problems.backend || this.#waitingReason();
  }

  /** Sets all guests that run on this host. The registry's addresses no longer count. */
  replace(guests: readonly LocalGuest[]): void {
    this.#setSource({ kind: "local", guests: new Map(guests.map((each) => [each.key, each])) });
  }

  /** Adds a guest that is starting. A former holder of one of its addresses has stopped. */
  add(guest: LocalGuest): void {
    const running = this.#running;
    if (running === undefined || running.has(guest.key)) return;
    this.#awaitsLostPolicies = false;
    const others = [...running.values()].filter(
      ({ addresses }) => !addresses.some((address) => guest.addresses.includes(address)),
    );
    this.replace([...others, guest]);
  }

  /** Removes a guest that has stopped. */
  delete(key: string): void {
    const running = this.#running;
    if (running?.has(key)) this.replace([...running.values()].filter((each) => each.key !== key));
  }

  /** Returns to the addresses in the registry. */
  useRegistry(): void {
    if (this.#source.kind !== "registry") this.#setSource({ kind: "registry" });
  }

  /** Reports why the local source is out of date, or with an empty text, that it works. */
  setSourceProblem(problem: string): void {
    this.#problems.source = problem;
    this.#publishLater();
  }

  /** Returns how far a running guest's rules are, or undefined for an unknown key. */
  progress(key: string): GuestProgress | undefined {
    const guest = this.#running?.get(key);
    if (guest === undefined) return undefined;
    const source = this.#installed?.source;
    const isInstalled = source?.kind === "local" && source.guests?.has(key) === true;
    const { bodies, table } = this.#bind(this.#list ?? NO_GUESTS);
    const body = bodies.get(key);
    // Until the store has been read, any guest may be enforced.
    const mayClose = this.#list === undefined || table.closesUnbound;
    const startsOpen = guest.isExempt || this.#openPods?.has(guest);
    return {
      hasPolicy: body !== undefined,
      isInstalled,
      needsRules: body === undefined ? mayClose && !startsOpen : isEnforced(body),
    };
  }

  /** Resolves once every change so far has been installed, or has failed. */
  settled(): Promise<void> {
    return this.#mutex.run(() => Promise.resolve());
  }

  check(retriesRefused = false): Promise<GuestCheck> {
    const { backend } = this.#options;
    return this.#mutex.run(async () => {
      if (retriesRefused) this.#refused.clear();
      if ((await this.#foreign.refresh()) || retriesRefused) this.#isStale = true;
      let drift = { repaired: 0, detail: "" };
      let error = await this.#flush();
      // Even an outdated table is repaired, because guests without one are open.
      if (this.#installed !== undefined && !this.#isStopped) {
        try {
          drift = await backend.repairDrift();
          await this.#gaps.search();
        } catch (thrown) {
          error = this.#fail(thrown).message;
        }
        this.#publish();
      }
      return { ...drift, error, hasRefused: this.#refused.size > 0 };
    });
  }

  async validatorVersion(): Promise<string | undefined> {
    return this.#options.backend.validatorVersion?.().catch(() => undefined);
  }

  watchTable(needsCheck: (error?: string) => void): () => void {
    this.#needsCheck = needsCheck;
    const unwatch = this.#options.backend.watch?.(() => {
      this.#stopWaiting();
      needsCheck();
    });
    return () => {
      this.#needsCheck = undefined;
      unwatch?.();
    };
  }

  /** Stops following the source, and waits for a running install. The rules stay. */
  stop(): Promise<void> {
    this.#isStopped = true;
    this.#cancelTimer?.();
    this.#openPods?.stop();
    return this.settled();
  }

  get #running(): ReadonlyMap<string, LocalGuest> | undefined {
    return this.#source.kind === "local" ? this.#source.guests : undefined;
  }

  #stopWaiting(): void {
    if (!this.#awaitsLostPolicies) return;
    this.#awaitsLostPolicies = false;
    this.#setSource(this.#source);
  }

  /** Rebuilds the table, unless every pod has its policy and unknown addresses stay closed. */
  #reviewOpenPods(): void {
    const installed = this.#installed;
    const isUnaffected =
      installed?.source === this.#source &&
      installed.bodies.size === this.#running?.size &&
      installed.table.closesUnbound &&
      this.#openPods?.decision.enforcesPods &&
      !this.#isStale;
    // The copy makes an install that is running count as outdated.
    if (!isUnaffected && this.source === "local") this.#setSource({ ...this.#source });
  }

  #setSource(source: Source): void {
    this.#source = source;
    if (!this.#isStopped) this.#openPods?.followPods(this.#running ?? new Map());
    this.#isStale = true;
    if (this.#isFlushQueued) return;
    this.#isFlushQueued = true;
    void this.#mutex.run(async () => {
      this.#isFlushQueued = false;
      const error = await this.#flush();
      if (error !== undefined) this.#needsCheck?.(error);
    });
  }

  /** Installs the current list if the table is out of date. Returns the error if that fails. */
  async #flush(): Promise<string | undefined> {
    if (!this.#isStale || this.#list === undefined || this.#isStopped) return undefined;
    try {
      const refused = await this.#install(this.#list);
      return refused.size === 0 ? undefined : this.#fail([...refused.values()].join("; ")).message;
    } catch (thrown) {
      return AgentError.from(thrown, "backend-unavailable").message;
    } finally {
      this.#publish();
    }
  }

  /** Says what is missing to build a table that binds the running guests. Empty if nothing is. */
  #waitingReason(): string {
    if (this.#source.kind === "registry") {
      return this.#hasHeardGateway || !this.#list?.guests.size
        ? ""
        : "waiting for the guests' addresses from the registry";
    }
    if (this.#source.guests === undefined) return "waiting for the list of running guests";
    // A node without pods has lost no policy, and the decision keeps its networks closed.
    if (this.#source.guests.size === 0 && this.#openPods?.decision.enforcesPods) return "";
    return this.#awaitsLostPolicies ? "waiting for the guests' policies" : "";
  }

  /** True while the table of an earlier process knows more about the running guests than this one. */
  #keepsFoundTable(): boolean {
    if (this.#options.found === undefined || this.#installed !== undefined) return false;
    return this.#source.kind === "registry" ? !this.#hasHeardGateway : this.#waitingReason() !== "";
  }

  #bind(list: GuestList): Bindings {
    const { networks = [], alwaysCloses = false } = this.#options;
    const isLocal = this.#source.kind === "local";
    const running = isLocal ? [...(this.#running?.values() ?? [])] : undefined;
    const lacksPolicy = running?.some((each) => !each.isExempt && !listedBody(list, each));
    const enforcesPods = isLocal && this.#openPods?.decision.enforcesPods === true;
    return bindGuests({
      list: this.#foreign.removeFrom(list),
      running,
      previous: this.#installed?.source.kind === "local" ? this.#installed.bodies : new Map(),
      refused: this.#refused,
      networks,
      found: this.#options.found,
      restored: this.#restored,
      lost: this.#lost,
      open: this.#openPods,
      alwaysCloses: alwaysCloses || enforcesPods || (this.#inheritsClosing && lacksPolicy === true),
    });
  }

  /** Installs the table for `list`, and makes `list` the current one unless the host refuses it. */
  async #install(list: GuestList): Promise<ReadonlyMap<BodyDigest, string>> {
    try {
      if (this.#keepsFoundTable()) {
        this.#list = list;
        return NO_REFUSALS;
      }
      for (;;) {
        const source = this.#source;
        const next = this.#bind(list);
        const refused = await this.#options.backend.install(next.table);
        if (refused.size === 0) {
          await this.#commit(list, { ...next, source });
          return NO_REFUSALS;
        }
        if (!this.#setAside(refused)) return refused;
      }
    } catch (thrown) {
      throw this.#fail(thrown);
    } finally {
      this.#publish();
    }
  }

  /**
   * Leaves refused bodies of the current list out of the table, which closes their enforced guests.
   * Such a body was stored, or accepted while the found table was kept. Returns false if there is none.
   */
  #setAside(refused: ReadonlyMap<BodyDigest, string>): boolean {
    const before = this.#refused.size;
    for (const { workload, body } of this.#list?.guests.values() ?? []) {
      const detail = refused.get(body.digest);
      if (detail === undefined || this.#refused.has(body.digest)) continue;
      this.#refused.add(body.digest);
      this.#options.log?.("error", "the host refused a guest's policy", {
        guest: workload,
        detail,
      });
    }
    return this.#refused.size > before;
  }

  async #commit(list: GuestList, next: Bindings & { readonly source: Source }): Promise<void> {
    this.#list = list;
    this.#installed = next;
    this.#lost = next.lost;
    this.#isStale = next.source !== this.#source;
    this.#problems.backend = "";
    const running = next.source.kind === "local" ? next.source.guests : undefined;
    if (running && [...running.values()].every((each) => each.isExempt || listedBody(list, each))) {
      this.#inheritsClosing = false;
    }
    const used = new Set([...list.guests.values()].map(({ body }) => body.digest));
    for (const { digest } of next.bodies.values()) used.add(digest);
    for (const digest of this.#refused) if (!used.has(digest)) this.#refused.delete(digest);
    // A starting pod waits for this call. The status follows once the bypass check has run.
    this.#notify();
    await this.#gaps.follow(next.table).catch((thrown: unknown) => {
      this.#needsCheck?.(AgentError.from(thrown, "backend-unavailable").message);
    });
  }

  #fail(thrown: unknown): AgentError {
    const error = AgentError.from(thrown, "backend-unavailable");
    this.#problems.backend = `cannot install the guests' rules: ${error.message}`;
    this.#isStale = true;
    return error;
  }

  #publishLater(): void {
    void this.#mutex.run(async () => this.#publish());
  }

  #publish(): void {
    if (this.#list === undefined) return;
    const unbound = this.#installed?.unbound ?? [...this.#list.guests.keys()].sort();
    const isListed = this.#options.listsStopped && this.#waitingReason() === "";
    const unlisted = isListed ? (this.#installed?.unlisted ?? []) : [];
    const status = this.#gaps.report(unbound, unlisted, this.outdatedReason);
    if (isSameStatus(status, this.#status)) return;
    this.#status = status;
    this.#notify();
  }

  #notify(): void {
    for (const changed of [...this.#listeners]) changed();
  }
}
