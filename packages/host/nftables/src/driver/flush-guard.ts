import { AgentError, messageOf, Semaphore } from "@ringwall/basics";
import {
  encodeAttribute,
  encodeNumbers,
  FLAG,
  netnsOf,
  RequestSocket,
  withSocket,
} from "@ringwall/netlink";
import { OWNER_OPTION } from "../kernel/kernel-options.ts";
import type { KernelSupport } from "../kernel/kernel-support.ts";
import { encodeBatch } from "../netlink/batch.ts";
import { copyTable } from "../netlink/copy-table.ts";
import {
  asTransaction,
  CHAIN,
  ELEMENT_LIST,
  encodeTableMessage,
  isAboutTable,
  MESSAGE,
  parseTableId,
  SET_NAME,
  type TableId,
} from "../netlink/messages.ts";
import { dumpsOn } from "../netlink/requests.ts";
import type { Command } from "../table/commands.ts";
import { GUARD_TABLES } from "../table/guard.ts";
import { checkScript, tableScript } from "../table/script.ts";
import { type Chain, setNames, type Table } from "../table/table.ts";
import { runNft } from "./run-nft.ts";

export interface FlushGuardOptions {
  /** Family and name. */
  readonly table: string;
  /** Command that runs nft; default `["nft"]`. The socket is opened in its network namespace. */
  readonly nft?: readonly string[] | undefined;
  /** That of the guarded table's driver. */
  readonly kernel: KernelSupport;
  readonly warn?: ((message: string) => void) | undefined;
}

/** A guard in the kernel. */
interface Held {
  /** The kernel deletes the table when this socket closes. */
  readonly socket: RequestSocket;
  readonly table: Table;
  /** The table's script without elements. */
  readonly structure: string;
}

const TABLE_FLAGS = 2;
/** NFT_TABLE_F_OWNER. */
const OWNER_FLAG = 0x2;

/**
 * Holds a small table that `flush ruleset` skips, that no other process can change, and that ends with this
 * process. Its layout must drop nothing new while the guarded table is loaded (ADR 52).
 *
 * Only the owning socket can write to it, and only nft can compile rules. So nft loads a dormant draft, and
 * the socket copies that. Changes of bare addresses and of pairs of addresses need no draft. A set of prefixes
 * must get a new name when its elements change, and a binding set can have only pairs of addresses.
 *
 * No method rejects. A failure becomes `pending`, because the guarded table works without a guard.
 */
export class FlushGuard {
  readonly #options: FlushGuardOptions;
  readonly #nft: readonly string[];
  readonly #id: TableId;
  readonly #draft: string;
  readonly #mutex = new Semaphore(1);
  #wanted: Table | undefined;
  #held: Held | undefined;
  #isActive = false;
  #failure: string | undefined;

  constructor(options: FlushGuardOptions) {
    this.#options = options;
    this.#nft = options.nft ?? ["nft"];
    this.#id = ownedId(options.table);
    this.#draft = `${options.table}_draft`;
  }

  /** Why the kernel does not have the wanted guard. Undefined if it has, or if it lacks owned tables. */
  get pending(): string | undefined {
    return this.#failure;
  }

  /**
   * Lets the guard be held while something repairs the guarded table. Loads it in the background, and calls
   * `failed` if that leaves it `pending`. Returns a function that ends the guard.
   */
  activate(failed: () => void): () => void {
    this.#isActive = true;
    if (this.#wanted !== undefined) void this.retry().then(() => this.pending && failed());
    return () => this.close();
  }

  /** Makes the guard `table`, or ends it. Call it after a load of the guarded table. */
  follow(table: Table | undefined): Promise<void> {
    this.#wanted = table;
    return this.retry();
  }

  /** Like `follow`, after a load that has failed. It starts no guard, because the kernel's table may be an old one. */
  async followIfHeld(table: Table | undefined): Promise<void> {
    await this.follow(this.#held && table);
  }

  retry(): Promise<void> {
    return this.#attempt(async () => {
      const wanted = this.#isActive ? this.#wanted : undefined;
      if (wanted === undefined) await this.#remove();
      else if (await this.#options.kernel.has(OWNER_OPTION)) await this.#update(wanted);
      this.#failure = undefined;
    });
  }

  /**
   * Removes the base chains that `next` lacks. Call it before the guarded table loses the chains that these
   * rely on. It needs no nft, so it also frees a host whose table cannot be loaded.
   */
  shrinkTo(next: Table | undefined): Promise<void> {
    return this.#attempt(async () => {
      const held = this.#held;
      const gone = held?.table.chains.filter((chain) => chain.hook && !hasChain(next, chain)) ?? [];
      // A retry must not bring back what the guarded table is about to lose.
      this.#wanted = next && this.#wanted && withBaseChainsOf(next, this.#wanted);
      if (next === undefined) return this.#remove();
      if (held === undefined || gone.length === 0) return;
      const deletions = gone.map((chain) => this.#deleteChain(chain));
      await this.#commit(held.socket, deletions).catch(() => this.#remove());
      this.#held &&= { ...held, table: withBaseChainsOf(next, held.table), structure: "" };
    });
  }

  /** Empties the guard's dynamic sets. Call it when the guarded table is back. */
  reset(): Promise<void> {
    return this.#attempt(async () => {
      const held = this.#held;
      if (!held?.table.dynamicSets.length) return;
      const flushes = held.table.dynamicSets.map(({ name }) =>
        encodeTableMessage(this.#id, MESSAGE.deleteElements, [
          encodeAttribute(ELEMENT_LIST.set, name),
        ]),
      );
      await this.#commit(held.socket, flushes).catch((thrown: unknown) => {
        this.#held &&= { ...held, structure: "" };
        throw thrown;
      });
    });
  }

  /** Ends the guard. */
  close(): void {
    this.#isActive = false;
    this.#failure = undefined;
    this.#release();
  }

  async #update(table: Table): Promise<void> {
    // A socket that has failed takes no more requests.
    if (this.#held?.socket.isUsable === false) this.#release();
    const held = this.#held;
    const { kernel } = this.#options;
    if (held?.table === table && held.structure !== "" && !kernel.namesAddresses) return;
    const structure = kernel.adapt(structureOf(table));
    if (held?.structure !== structure) return this.#rewrite(table, structure);
    const batch = encodeBatch(this.#id, elementChanges(held.table, table)) ?? [];
    const messages = batch.map(({ message }) => message);
    if (messages.length > 0) await this.#commit(held.socket, messages);
    this.#held &&= { ...held, table };
  }

  async #rewrite(table: Table, structure: string): Promise<void> {
    const script = checkScript({ ...table, name: this.#draft }, Number.POSITIVE_INFINITY);
    const { ok, errorText } = await this.#options.kernel.run(script, (adapted) =>
      runNft(this.#nft, ["-f", "-"], adapted),
    );
    if (!ok) throw new AgentError("backend-unavailable", errorText);
    const held = this.#held;
    const socket = held?.socket ?? new RequestSocket("netfilter", netnsOf(this.#nft));
    const draft = parseTableId(this.#draft);
    const deleteDraft = (): Buffer => encodeTableMessage(draft, MESSAGE.deleteTable);
    try {
      const contents = await copyTable(dumpsOn(socket), draft, this.#id);
      const start = held ? this.#clear(held.table, table) : [this.#createTable()];
      // If a flush has cut the copy short, the draft is gone, and the kernel refuses the whole transaction.
      await this.#commit(socket, [deleteDraft(), ...start, ...contents]);
    } catch (thrown) {
      await this.#commit(socket, [deleteDraft()]).catch(() => undefined);
      if (held === undefined) socket.close();
      throw thrown;
    }
    this.#held = { socket, table, structure };
    if (!this.#isActive) this.#release();
  }

  #createTable(): Buffer {
    const flags = encodeAttribute(TABLE_FLAGS, encodeNumbers(OWNER_FLAG));
    return encodeTableMessage(this.#id, MESSAGE.newTable, [flags], FLAG.create | FLAG.exclusive);
  }

  /** Keeps the chains that stay, because removing a hook drops the packets in every queue. */
  #clear(from: Table, to: Table): Buffer[] {
    return [
      encodeTableMessage(this.#id, MESSAGE.deleteRules),
      ...setNames(from).map((name) =>
        encodeTableMessage(this.#id, MESSAGE.deleteSet, [encodeAttribute(SET_NAME, name)]),
      ),
      ...from.chains.filter((chain) => !hasChain(to, chain)).map((c) => this.#deleteChain(c)),
    ];
  }

  #deleteChain({ name }: Chain): Buffer {
    return encodeTableMessage(this.#id, MESSAGE.deleteChain, [encodeAttribute(CHAIN.name, name)]);
  }

  async #commit(socket: RequestSocket, commands: readonly Buffer[]): Promise<void> {
    const [failure] = (await socket.send(asTransaction(commands))).failures;
    if (failure !== undefined) throw failure.error;
  }

  /** Unlike `#release`, returns only once the table is gone. */
  async #remove(): Promise<void> {
    if (this.#held === undefined) return;
    const deletion = encodeTableMessage(this.#id, MESSAGE.deleteTable);
    await this.#commit(this.#held.socket, [deletion]).catch(() => undefined);
    this.#release();
  }

  #release(): void {
    this.#held?.socket.close();
    this.#held = undefined;
  }

  #attempt(work: () => Promise<void>): Promise<void> {
    return this.#mutex.run(work).catch((thrown: unknown) => {
      if (!this.#isActive) return;
      const [reason] = messageOf(thrown).split("\n");
      const failure = `cannot load the table ${this.#options.table}, which guards against a flush: ${reason}`;
      if (failure !== this.#failure) this.#options.warn?.(failure);
      this.#failure = failure;
    });
  }
}

/** True if a process holds a guard in the network namespace of `nft`. */
export async function isGuardHeld(nft: readonly string[]): Promise<boolean> {
  const tables = await withSocket("netfilter", netnsOf(nft), (socket) =>
    dumpsOn(socket)(MESSAGE.getTables, 0, []),
  );
  const guards = Object.values(GUARD_TABLES).map(ownedId);
  return tables.some((table) => guards.some((guard) => isAboutTable(table, guard)));
}

/**
 * Adds a space to the name. `nft list ruleset` prints names without quotes, so a saved ruleset names another
 * table. With the same name, the kernel would refuse the whole file while the guard is held.
 */
function ownedId(table: string): TableId {
  const { family, name } = parseTableId(table);
  return { family, name: `${name} ` };
}

function hasChain(table: Table | undefined, { name, hook }: Chain): boolean {
  return table?.chains.some((chain) => chain.name === name && chain.hook === hook) === true;
}

function withBaseChainsOf(other: Table, table: Table): Table {
  const chains = table.chains.filter((chain) => chain.hook === "" || hasChain(other, chain));
  return chains.length === table.chains.length ? table : { ...table, chains };
}

function structureOf(table: Table): string {
  const bindingSets = (table.bindingSets ?? []).map((set) => ({ ...set, entries: new Map() }));
  return tableScript({ ...table, bindingSets }, 0);
}

/** Both tables have the same sets. */
function elementChanges(from: Table, to: Table): Command[] {
  const before = elementsBySet(from);
  return [...elementsBySet(to)].flatMap(([set, now]) => {
    const former = before.get(set) ?? new Set<string>();
    const changes = { delete: former.difference(now), add: now.difference(former) };
    return (["delete", "add"] as const)
      .filter((verb) => changes[verb].size > 0)
      .map((verb): Command => {
        return { kind: "elements", verb, set, elements: [...changes[verb]], areAddresses: true };
      });
  });
}

function elementsBySet({ addressSets, bindingSets = [] }: Table): Map<string, Set<string>> {
  return new Map([
    ...addressSets
      .filter(({ interval }) => !interval)
      .map(({ name, elements }) => [name, new Set(elements)] as const),
    ...bindingSets.map(({ name, entries }) => [name, new Set(entries.keys())] as const),
  ]);
}
