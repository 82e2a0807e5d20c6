import { setTimeout as sleep } from "node:timers/promises";
import { AgentError, messageOf } from "@ringwall/basics";
import type { NameLearner } from "@ringwall/domain-names";
import { type Conntrack, DIRECTIONS, type Direction, isOpenTcp } from "@ringwall/nftables";
import type { DeferredOperation } from "../backend/deferred-operation.ts";
import { ConnectionResetter } from "../resets/connection-resetter.ts";
import { type Ending, MAX_ENDINGS, type ResetKind, tupleText } from "../resets/reset-table.ts";
import type { ConnectionRules } from "./connection-rules.ts";
import { type Denial, findDenied, type Search } from "./find-denied.ts";
import { type ListSockets, OpenConnections } from "./open-connections.ts";
import { stopConnections } from "./stop-connections.ts";

/** Maximum number of earlier rules that are kept for a search. The oldest are dropped first. */
const MAX_EARLIER = 8;

/** With more connections than this, a search takes so long that no policy waits for it. */
const MAX_AWAITED = 20_000;

export interface EnderOptions {
  readonly conntrack: Conntrack;
  /** Command that runs nft; default `["nft"]`. */
  readonly nft?: readonly string[] | undefined;
  readonly resets: Readonly<Record<Direction, ResetKind>>;
  readonly localAddresses: () => readonly string[];
  readonly sockets?: ListSockets | undefined;
  readonly names?: NameLearner | undefined;
  /** If false, a connection that was admitted stays open, unless a quarantine has cut it. Default: true. */
  readonly cutEstablished?: boolean | undefined;
  readonly warn?: ((message: string) => void) | undefined;
}

/** What has happened to a table. `reloaded` means that it may have been missing or altered. */
export type TableChange = "widened" | "narrowed" | "reloaded";

/** The changes that no search has followed yet. */
interface Backlog {
  readonly earlier: readonly ConnectionRules[];
  /** Resolves once their connections carry no more data, or the search has failed. */
  readonly stopped: PromiseWithResolvers<void>;
}

/**
 * Ends the open connections that one table's rules deny. A failure becomes `pending`, because the rules are in
 * force all the same. The README explains the steps.
 */
export class ConnectionEnder implements DeferredOperation {
  readonly #options: EnderOptions;
  readonly #open: OpenConnections;
  readonly #resetters: Readonly<Record<Direction, ConnectionResetter>>;
  readonly #watchers = new Set<() => void>();
  /** The rules in force. */
  #rules: ConnectionRules | undefined;
  #backlog: Backlog | undefined;
  /** Set while searches run. */
  #running: Promise<void> | undefined;
  #isBusyHost = false;
  /** The denied connections that have had their reset, and need no second. */
  #tried: ReadonlySet<string> = new Set();
  /** The last search, if it has failed. */
  #failed: { readonly cause: string; readonly earlier: Backlog["earlier"] } | undefined;
  /** The same for the last release. `earlier` has the rules with a quarantine. */
  #failedRelease: { readonly cause: string; readonly earlier: Backlog["earlier"] } | undefined;

  constructor(options: EnderOptions) {
    this.#options = options;
    this.#open = new OpenConnections(options.conntrack, options.sockets);
    const resetter = (kind: ResetKind) => new ConnectionResetter(kind, { nft: options.nft });
    const { inbound, outbound } = options.resets;
    this.#resetters = { inbound: resetter(inbound), outbound: resetter(outbound) };
  }

  /** Why denied connections may still be open. */
  get pending(): string | undefined {
    return (this.#failedRelease ?? this.#failed)?.cause;
  }

  async retry(): Promise<void> {
    if (this.#rules && this.#failedRelease) await this.#release(this.#rules, []);
    if (this.#failed) void this.#request([]);
    await this.settle();
  }

  /**
   * Call it before `next` lifts a quarantine of `previous`. A quarantine only drops packets, so the connections
   * that `next` denies would resume. They end without a reset.
   */
  release(next: ConnectionRules, previous: ConnectionRules): Promise<void> {
    return this.#release(next, [previous]);
  }

  /**
   * Call it after each load, and when a rule ends. Unless the host is busy, it resolves once the denied connections
   * carry no data. `untimed` also has the rules that have ended, which may have admitted connections before a start.
   */
  async follow(
    rules: ConnectionRules,
    change: TableChange,
    untimed?: ConnectionRules,
  ): Promise<void> {
    const previous = this.#rules;
    this.#rules = rules;
    if (change === "reloaded") this.#open.forgetSockets();
    const endsAll = this.#options.cutEstablished !== false;
    const isWanted = change === "reloaded" || (change === "narrowed" && endsAll);
    if (!isWanted || !rules.isEnforcing) return;
    const stopped = this.#request([untimed, previous].filter((each) => each !== undefined));
    if (!this.#isBusyHost) await stopped;
  }

  /** Calls `changed` when a search changes `pending`. Returns a function that stops this. */
  watch(changed: () => void): () => void {
    this.#watchers.add(changed);
    return () => this.#watchers.delete(changed);
  }

  /** Resolves once no search or reset is under way. */
  async settle(): Promise<void> {
    await this.#running;
  }

  /** Forgets the rules, and starts no further search. */
  stop(): Promise<void> {
    this.#rules = undefined;
    this.#failed = undefined;
    this.#failedRelease = undefined;
    return this.settle();
  }

  async #release(next: ConnectionRules, lifted: readonly ConnectionRules[]): Promise<void> {
    const earlier = [...(this.#failedRelease?.earlier ?? []), ...lifted].slice(-MAX_EARLIER);
    try {
      const search = this.#search(() => next, earlier, "released");
      const { denials } = await findDenied(search);
      await stopConnections(this.#options.conntrack, denials, search.rules());
      this.#failedRelease = undefined;
    } catch (thrown) {
      const cause = `denied connections may resume after the quarantine: ${describe(thrown)}`;
      this.#failedRelease = { cause, earlier };
    }
  }

  #request(earlier: readonly ConnectionRules[]): Promise<void> {
    const { earlier: before = [], stopped = Promise.withResolvers<void>() } = this.#backlog ?? {};
    this.#backlog = { earlier: [...before, ...earlier].slice(-MAX_EARLIER), stopped };
    this.#running ??= this.#run();
    return stopped.promise;
  }

  /** Never rejects. */
  async #run(): Promise<void> {
    for (let backlog = this.#backlog; backlog !== undefined; backlog = this.#backlog) {
      this.#backlog = undefined;
      const [before, startedMs] = [this.pending, performance.now()];
      const earlier = [...(this.#failed?.earlier ?? []), ...backlog.earlier].slice(-MAX_EARLIER);
      let searchMs = 0;
      const stopped = () => {
        searchMs ||= performance.now() - startedMs;
        backlog.stopped.resolve();
      };
      try {
        await this.#end(earlier, stopped);
        this.#failed = undefined;
      } catch (thrown) {
        const cause = `denied connections may still be open: ${describe(thrown)}`;
        this.#failed = this.#rules && { cause, earlier };
      }
      stopped();
      if (this.pending !== before) for (const changed of this.#watchers) changed();
      // Peers can leave all the time, and the searches must not take a whole core.
      if (this.#isBusyHost && this.#backlog)
        await sleep(Math.max(0, startedMs + 2 * searchMs - performance.now()));
    }
    this.#running = undefined;
  }

  async #end(earlier: readonly ConnectionRules[], stopped: () => void): Promise<void> {
    const first = this.#rules;
    if (!first?.isEnforcing) return;
    const scope = this.#options.cutEstablished === false ? "reversed" : "all";
    const search = this.#search(() => this.#rules ?? first, earlier, scope);
    const { denials, total } = await findDenied(search);
    this.#isBusyHost = total > MAX_AWAITED;
    const stop = (some: readonly Denial[], isClosed?: (denial: Denial) => boolean) =>
      stopConnections(this.#options.conntrack, some, search.rules(), isClosed);
    const endings = this.#chooseResets(denials);
    await stop(denials.filter(({ connection }) => !endings.has(connection)));
    await this.#reset([...endings.values()], stopped);
    const isClosed = ({ connection }: Denial) => {
      const reset = endings.get(connection);
      return reset !== undefined && this.#resetters[reset.direction].isClosed(reset);
    };
    await stop(
      denials.filter(({ connection }) => endings.has(connection)),
      isClosed,
    );
    for (const direction of DIRECTIONS) await this.#resetters[direction].clear();
    const left = denials.filter((each) => each.isSure && !isClosed(each));
    // Only a reset ends a reversed connection to one of the host's own sockets, so that is tried again.
    const staysOpen = ({ connection }: Denial) =>
      connection.isReversed &&
      isResettable(connection) &&
      search.local.has(connection.reply.source);
    this.#tried = new Set(left.filter((each) => !staysOpen(each)).map(keyOf));
    for (const each of denials.filter(isClosed)) this.#open.noteClosed(each.connection);
    const open = left.find(staysOpen);
    if (open !== undefined) {
      const { source, sourcePort } = open.connection.original;
      throw new AgentError(
        "backend-unavailable",
        `the one from ${source} port ${sourcePort} could not be reset`,
      );
    }
  }

  /** Returns the resets to try, one for each connection. */
  #chooseResets(denials: readonly Denial[]): Map<Denial["connection"], Reset> {
    const resets = new Map<Denial["connection"], Reset>();
    for (const denial of denials) {
      const { connection, filter, isSure } = denial;
      if (resets.size >= MAX_ENDINGS) break;
      if (!isSure || !isResettable(connection) || this.#tried.has(keyOf(denial))) continue;
      const { original, reply } = connection;
      const { direction } = filter;
      const ends =
        direction === "inbound" ? { near: reply, far: original } : { near: original, far: reply };
      resets.set(connection, { ...ends, direction });
    }
    return resets;
  }

  /** A failure is only logged, because the connections are stopped all the same. */
  async #reset(resets: readonly Reset[], stopped: () => void): Promise<void> {
    const groups = Map.groupBy(resets, ({ direction }) => direction);
    let waiting = groups.size;
    const blocked = () => {
      waiting -= 1;
      if (waiting === 0) stopped();
    };
    const attempts = [...groups].map(([direction, endings]) =>
      this.#resetters[direction].attempt(endings, blocked).catch((thrown: unknown) => {
        if (this.#rules === undefined) return;
        this.#options.warn?.(
          `denied connections are stopped without a reset: ${messageOf(thrown)}`,
        );
      }),
    );
    await Promise.all(attempts);
  }

  #search(
    rules: () => ConnectionRules,
    earlier: readonly ConnectionRules[],
    scope: Search["scope"],
  ): Search {
    const local = new Set(this.#options.localAddresses());
    return {
      open: this.#open,
      local,
      rules: () => rules().checker(local),
      earlier: earlier.map((each) => each.checker(local)),
      names: this.#options.names,
      scope,
    };
  }
}

interface Reset extends Ending {
  readonly direction: Direction;
}

function isResettable({ entry }: Denial["connection"]): boolean {
  return entry === undefined || isOpenTcp(entry);
}

function keyOf({ connection }: Denial): string {
  return `${connection.entry?.id} ${tupleText(connection.original)}`;
}

function describe(thrown: unknown): string {
  return AgentError.from(thrown, "backend-unavailable").message;
}
