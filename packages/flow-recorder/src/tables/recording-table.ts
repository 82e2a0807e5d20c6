import { networkInterfaces } from "node:os";
import { interfaceAddresses } from "@ringwall/addresses";
import { AgentError, listFlows, runNft } from "@ringwall/nftables";
import type { OpenFlow } from "../journal/flow-journal.ts";
import {
  flowTableScript,
  nearScript,
  removeFlowTableScript,
  sinceName,
  type TableLayout,
} from "./inbound-layout.ts";
import type { ReadProc } from "./listening-ports.ts";
import type { FlowTableReading } from "./parse-flow-table.ts";

export interface KernelFlowTableOptions {
  /** Command that runs nft, such as `["nft"]`. */
  readonly nft: readonly string[];
  /** Command that runs conntrack; default `["conntrack"]`. */
  readonly conntrack?: readonly string[];
  /**
   * CIDRs whose addresses are recorded individually, in addition to private ranges and the host's
   * subnets. Default: none.
   */
  readonly exact?: readonly string[];
  /** Returns this host's addresses with prefix length. Default: those of its interfaces. */
  readonly localAddresses?: () => readonly string[];
  /**
   * Reads a file under /proc in the host's network namespace. Default: this process's namespace.
   */
  readonly readProc?: ReadProc;
}

/** Creates, repairs and reads an nftables table in which the kernel records flows. */
export abstract class RecordingTable<Reading = FlowTableReading, Open = OpenFlow> {
  protected readonly options: KernelFlowTableOptions;
  protected readonly layout: TableLayout;
  /** The last `addressScript` that was loaded. Empty until this process has loaded one. */
  #near = "";

  protected constructor(options: KernelFlowTableOptions, layout: TableLayout) {
    this.options = options;
    this.layout = layout;
  }

  /** Reads the flow table without repairing it. Returns undefined if it is missing or modified. */
  abstract list(): Promise<Reading | undefined>;

  /** Returns the open TCP and UDP connections of the kind that the table records. */
  abstract listOpenFlows(): Promise<readonly Open[]>;

  /**
   * Reads the flow table. The reading is complete up to `atS`; traffic that arrives during the read
   * may be missing. A table from an earlier release is upgraded first, and a missing or modified
   * one is recreated. Rejects with `backend-unavailable` on a host failure.
   */
  async read(nowS: () => number): Promise<{ readonly reading: Reading; readonly atS: number }> {
    const beforeS = nowS();
    const found = await this.list();
    const near = this.addressScript();
    let sinceS = 0;
    if (found === undefined) {
      if (!(await this.upgrade(nowS))) sinceS = await this.recreate(nowS);
    } else if (this.#near === near) return { reading: found, atS: beforeS };
    else await this.load(near);
    this.#near = near;
    const atS = Math.max(sinceS, nowS());
    const reading = await this.list();
    if (reading === undefined) {
      const message = `another process is modifying table ${this.layout.table}`;
      throw new AgentError("backend-unavailable", message);
    }
    return { reading, atS };
  }

  /**
   * Recreates the table and returns the Unix second from which it is complete. The `since_…` chain
   * that claims this is added last, once the table is counting.
   */
  async recreate(nowS: () => number): Promise<number> {
    const { layout } = this;
    const addresses = this.addressScript();
    await this.load(flowTableScript(this.exact(), layout, addresses));
    await this.loadOptionalRules();
    const random = Math.floor(Math.random() * 0xffff_ffff).toString(16);
    const sinceS = nowS() + 1;
    await this.load(`add chain ${layout.table} ${sinceName(sinceS, random, layout)}\n`);
    this.#near = addresses;
    return sinceS;
  }

  /** Deletes the table if it exists. */
  async remove(): Promise<void> {
    await this.load(removeFlowTableScript(this.layout));
  }

  /** Updates the rules of an earlier release's table, keeping its flows. Returns false if it cannot. */
  protected async upgrade(_nowS: () => number): Promise<boolean> {
    return false;
  }

  /** Returns the script that fills the sets of addresses. It is loaded whenever it changes. */
  protected addressScript(): string {
    return nearScript(this.exact(), this.layout);
  }

  /** Adds the rules that not every kernel supports. */
  protected async loadOptionalRules(): Promise<void> {}

  /** Returns the table as JSON, or undefined if there is none. */
  protected async listing(): Promise<string | undefined> {
    const { table } = this.layout;
    const args = ["-n", "-j", "list", "table", ...table.split(" ")];
    const { ok, output, errorText } = await runNft(this.options.nft, args);
    if (ok) return output;
    if (/No such file or directory/.test(errorText)) return undefined;
    throw new AgentError("backend-unavailable", `table ${table} can't be listed: ${errorText}`);
  }

  protected async load(script: string): Promise<void> {
    const { ok, errorText } = await runNft(this.options.nft, ["-f", "-"], script);
    if (ok) return;
    throw new AgentError(
      "backend-unavailable",
      `${this.layout.table} can't be loaded: ${errorText}`,
    );
  }

  /** Returns conntrack's lines for established TCP connections and answered UDP exchanges. */
  protected async openConnections(): Promise<string> {
    const { conntrack = ["conntrack"] } = this.options;
    const tcp = await listFlows(conntrack, ["-p", "tcp", "--state", "ESTABLISHED"]);
    const udp = await listFlows(conntrack, ["-p", "udp"]);
    return `${tcp}\n${udp.replace(/^.*\[UNREPLIED\].*$/gm, "")}`;
  }

  /** Returns the CIDRs that are recorded individually, besides the private ranges. */
  protected exact(): readonly string[] {
    return [...(this.options.exact ?? []), ...this.#local()];
  }

  /** Returns this host's addresses, without prefix lengths. */
  protected localAddresses(): ReadonlySet<string> {
    return new Set(this.#local().map((address) => address.split("/")[0] ?? ""));
  }

  #local(): readonly string[] {
    return this.options.localAddresses?.() ?? interfaceAddresses(networkInterfaces());
  }
}
