import { planUpdate, type Table, TableDriver } from "@ringwall/nftables";
import type { Channel } from "../kernel/commands.ts";
import { DNS_TABLE, dnsTable, HOLD_CHAIN, withoutQueueRule } from "../kernel/dns-table.ts";
import type { WorkerThread } from "./worker-thread.ts";

/** Deletes the DNS table if it exists. */
export function removeDnsTable(nft?: readonly string[]): Promise<void> {
  return new TableDriver({ table: DNS_TABLE, nft }).removeIfPresent();
}

/** The DNS table together with a worker's queue. Calls must not overlap. */
export class DnsPath {
  readonly #driver: TableDriver;
  readonly #worker: WorkerThread;
  readonly #onChange: () => void;
  #open: { readonly channel: Channel; readonly resolvers: readonly string[] } | undefined;

  /** Calls `onChange` when another process changes the table. */
  constructor(nft: readonly string[], worker: WorkerThread, onChange: () => void) {
    this.#driver = new TableDriver({ table: DNS_TABLE, nft });
    this.#worker = worker;
    this.#onChange = onChange;
  }

  /** Makes the path work for these resolvers. Returns false if it did so already. */
  async ensure(resolvers: readonly string[]): Promise<boolean> {
    if (this.#open?.resolvers === resolvers) return false;
    if (resolvers.length === 0) throw new Error("no resolver is trusted: set --dns-resolvers");
    if (await this.#update(resolvers)) return true;
    this.#open = undefined;
    const channel = await this.#worker.call("open");
    await this.#load(layout(channel, resolvers));
    await this.#worker.call("verify");
    await this.#worker.call("rewrite");
    this.#open = { channel, resolvers };
    return true;
  }

  /** Returns what is wrong with an open path. The next `ensure` then builds it again. */
  async check(): Promise<string | undefined> {
    if (this.#open === undefined) return undefined;
    const live = await this.#driver.lister.listTerse();
    const [difference] = await this.#driver.differences(live, "structure");
    const fault =
      difference ??
      (await this.#worker.call("verify").then(
        () => undefined,
        (error: Error) => error.message,
      ));
    if (fault !== undefined) this.#open = undefined;
    return fault;
  }

  /** Empties the queue first, because the kernel drops queued packets when a base chain is deleted. */
  async close(): Promise<void> {
    this.#open = undefined;
    // The relay of a failed worker empties the queue by itself.
    await this.#worker.call("close").catch(() => this.#worker.terminate());
    this.#driver.close();
    await this.#driver.removeIfPresent();
  }

  /** Changes the resolvers in place. */
  async #update(resolvers: readonly string[]): Promise<boolean> {
    const { installed } = this.#driver;
    if (this.#open === undefined || installed === undefined) return false;
    const table = layout(this.#open.channel, resolvers);
    const update = planUpdate(installed, table);
    this.#open = { ...this.#open, resolvers };
    return update !== undefined && (await this.#driver.load(table, update)).ok;
  }

  /** A kernel without nft's `queue` statement may still have the target of iptables. */
  async #load(table: Table): Promise<void> {
    this.#driver.watch(this.#onChange);
    if ((await this.#driver.load(table)).ok) return;
    const { ok, errorText } = await this.#driver.load(withoutQueueRule(table));
    // The other lines quote the rule, which may contain the secret.
    if (!ok) throw new Error(`nft refused the table ${DNS_TABLE}: ${errorText.split("\n")[0]}`);
    await this.#worker.call("appendQueueTarget", DNS_TABLE, HOLD_CHAIN);
    const live = await this.#driver.lister.listTerse();
    if (live === undefined || !this.#driver.adopt(table, live)) {
      throw new Error(`another process changed the table ${DNS_TABLE}`);
    }
  }
}

function layout(channel: Channel, resolvers: readonly string[]): Table {
  return dnsTable(channel, resolvers, process.geteuid?.() ?? 0);
}
