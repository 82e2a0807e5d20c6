import { networkInterfaces } from "node:os";
import { listFlows, readFlows } from "../backend/nftables-cut.ts";
import { runNft } from "../backend/run-nft.ts";
import { AgentError } from "../errors.ts";
import { interfaceAddresses } from "../inventory.ts";
import { L4 } from "../nftables/l4-protocol.ts";
import type { OpenFlow } from "./flow-journal.ts";
import {
  FLOW_TABLE,
  flowTableScript,
  nearScript,
  removeFlowTableScript,
  sinceName,
  socketScript,
  upgradedName,
  upgradeScript,
} from "./flow-table-script.ts";
import { isUpgradable } from "./flow-table-upgrade.ts";
import {
  balancedUdpPorts,
  FIRST_EPHEMERAL_PORT,
  listeningPorts,
  type ReadProc,
} from "./listening-ports.ts";
import {
  type FlowKey,
  type FlowTableReading,
  formatFlowKey,
  formatPortKey,
  parseFlowTable,
} from "./parse-flow-table.ts";
import { createSourceAggregator } from "./source-aggregation.ts";

/** Keeps the time of an upgrade later than any flow from before it, whose times are only accurate to seconds. */
const UPGRADE_MARGIN_S = 5;

export interface KernelFlowTableOptions {
  /** Command that runs nft, such as `["nft"]`. */
  readonly nft: readonly string[];
  /** Command that runs conntrack; default `["conntrack"]`. */
  readonly conntrack?: readonly string[];
  /**
   * CIDRs whose sources are recorded individually, in addition to private ranges and the host's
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

/** Creates and reads the kernel's table of inbound flows, and lists open connections. */
export class KernelFlowTable {
  readonly #options: KernelFlowTableOptions;
  /** The last script loaded for the near sets. Empty until this process has loaded one. */
  #near = "";

  constructor(options: KernelFlowTableOptions) {
    this.#options = options;
  }

  /**
   * Reads the flow table. The reading is complete up to `atS`; traffic that arrives during the read
   * may be missing. A table from an earlier release is upgraded first, and a missing or modified
   * one is recreated. Rejects with `backend-unavailable` on a host failure.
   */
  async read(
    nowS: () => number,
  ): Promise<{ readonly reading: FlowTableReading; readonly atS: number }> {
    const beforeS = nowS();
    const found = await this.list();
    let sinceS = 0;
    if (found === undefined) {
      if (!(await this.#upgrade(nowS))) sinceS = await this.recreate(nowS);
    } else if (this.#near === nearScript(this.#exact())) return { reading: found, atS: beforeS };
    else await this.#loadNearSets();
    const atS = Math.max(sinceS, nowS());
    const reading = await this.list();
    if (reading === undefined) {
      throw new AgentError(
        "backend-unavailable",
        `another process is modifying table ${FLOW_TABLE}`,
      );
    }
    return { reading, atS };
  }

  /** Reads the flow table without repairing it. Returns undefined if it is missing or modified. */
  async list(): Promise<FlowTableReading | undefined> {
    const json = await this.#listing();
    const reading = json === undefined ? undefined : parseFlowTable(json);
    return reading && (await this.#withSockets(reading));
  }

  /** The table as JSON; undefined if there is none. */
  async #listing(): Promise<string | undefined> {
    const args = ["-n", "-j", "list", "table", ...FLOW_TABLE.split(" ")];
    const { ok, output, words } = await runNft(this.#options.nft, args);
    if (ok) return output;
    if (/No such file or directory/.test(words)) return undefined;
    throw new AgentError("backend-unavailable", `table ${FLOW_TABLE} can't be listed: ${words}`);
  }

  /** Gives an earlier release's table the current rules and keeps its flows. Returns false if that is not possible. */
  async #upgrade(nowS: () => number): Promise<boolean> {
    const json = await this.#listing();
    if (json === undefined || !isUpgradable(json)) return false;
    const exact = this.#exact();
    if (!(await runNft(this.#options.nft, ["-f", "-"], upgradeScript(exact))).ok) return false;
    // May fail, as in `recreate`.
    await runNft(this.#options.nft, ["-f", "-"], socketScript());
    await this.#load(`add chain ${FLOW_TABLE} ${upgradedName(nowS() + UPGRADE_MARGIN_S)}\n`);
    this.#near = nearScript(exact);
    return true;
  }

  /**
   * Recreates the table and returns the Unix second from which it is complete. The `since_…` chain
   * that claims this is added last, once the table is counting.
   */
  async recreate(nowS: () => number): Promise<number> {
    const exact = this.#exact();
    await this.#load(flowTableScript(exact));
    // Fails on a kernel without nft_socket. Readings then have no `openUdp`, and all UDP counts as real traffic.
    await runNft(this.#options.nft, ["-f", "-"], socketScript());
    const random = Math.floor(Math.random() * 0xffff_ffff).toString(16);
    const sinceS = nowS() + 1;
    await this.#load(`add chain ${FLOW_TABLE} ${sinceName(sinceS, random)}\n`);
    this.#near = nearScript(exact);
    return sinceS;
  }

  /**
   * Returns the open inbound connections. One that predates tracking looks outbound if this host
   * sent the first tracked packet, so listening ports are used to determine its direction.
   */
  async listOpenFlows(): Promise<readonly OpenFlow[]> {
    const { conntrack = ["conntrack"] } = this.#options;
    const local = this.#local();
    const texts = [
      await listFlows(conntrack, ["-p", "tcp", "--state", "ESTABLISHED"]),
      (await listFlows(conntrack, ["-p", "udp"])).replace(/^.*\[UNREPLIED\].*$/gm, ""),
    ];
    const addresses = new Set(local.map((address) => address.split("/")[0] ?? ""));
    const shorten = createSourceAggregator(this.#exact());
    const found = new Map<string, OpenFlow>();
    const listening = await listeningPorts(this.#options.readProc);
    for (const { source, protocol, port } of readFlows(
      texts.join("\n"),
      addresses,
      listening.tcp,
    )) {
      if (port >= FIRST_EPHEMERAL_PORT && !listening[protocol].has(port)) continue;
      const key = { ...shorten(source), protocol: L4[protocol], port };
      const text = formatFlowKey(key);
      found.set(text, { ...key, count: (found.get(text)?.count ?? 0) + 1 });
    }
    return [...found.values()];
  }

  /** Deletes the table if it exists. */
  async remove(): Promise<void> {
    await this.#load(removeFlowTableScript());
  }

  /** Adds what only /proc knows. Listing sockets is slow on a busy host, so it is done only when a flow needs it. */
  async #withSockets(reading: FlowTableReading): Promise<FlowTableReading> {
    const { readProc } = this.#options;
    const texts = (protocol: number, ports: Iterable<number>) =>
      Array.from(ports, (port) => formatPortKey({ protocol, port }));
    const balanced = texts(L4.udp, await balancedUdpPorts(readProc));
    const published = new Set([...(reading.published ?? []), ...balanced]);
    const isEphemeral = (member: FlowKey) =>
      member.port >= FIRST_EPHEMERAL_PORT &&
      (reading.answered.has(formatFlowKey(member)) ||
        reading.openUdp?.has(formatPortKey(member)) === true);
    if (!reading.members.some(isEphemeral)) return { ...reading, published };
    const { tcp, udp } = await listeningPorts(readProc);
    const listening = new Set([...texts(L4.tcp, tcp), ...texts(L4.udp, udp)]);
    return { ...reading, published, listening };
  }

  async #loadNearSets(): Promise<void> {
    const script = nearScript(this.#exact());
    await this.#load(script);
    this.#near = script;
  }

  async #load(script: string): Promise<void> {
    const { ok, words } = await runNft(this.#options.nft, ["-f", "-"], script);
    if (!ok) throw new AgentError("backend-unavailable", `${FLOW_TABLE} can't be loaded: ${words}`);
  }

  #exact(): readonly string[] {
    return [...(this.#options.exact ?? []), ...this.#local()];
  }

  #local(): readonly string[] {
    return this.#options.localAddresses?.() ?? interfaceAddresses(networkInterfaces());
  }
}
