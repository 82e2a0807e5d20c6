/**
 * The two tables that queue the packets of a closed bridge's new ports. Only the bridge family sees ports, and
 * on some kernels only `inet` can queue. They merely delay a packet, and the other tables decide afterwards. So
 * a packet can go on if the queue is full or has no agent.
 */
import { AgentError } from "@ringwall/basics";
import { netnsOf, withSocket } from "@ringwall/netlink";
import { familyOf, NftLister, runNft } from "@ringwall/nftables";
import { appendQueueTarget } from "@ringwall/nftables/queue";
import { HELD_MARK } from "../table/marks.ts";

const MARKING = "bridge ringwall_hold";
const QUEUEING = "inet ringwall_hold";

/** The next after those of the DNS table. */
export const HOLD_QUEUE = 21_087;

/** Loads the tables. Calls must not overlap, and reject with `backend-unavailable`. */
export class HoldTables {
  readonly #nft: readonly string[];
  readonly #listers: ReadonlyMap<string, NftLister>;
  /** The script that has filled the kernel's table. Undefined if that is not known. */
  #filled: string | undefined;

  constructor(nft: readonly string[]) {
    this.#nft = nft;
    this.#listers = new Map(
      [MARKING, QUEUEING].map((table) => [table, new NftLister(netnsOf(nft), table)]),
    );
  }

  /** Queues the packets from `subnets`, except at the ports in `started`. */
  async follow(subnets: readonly string[], started: readonly number[]): Promise<void> {
    const rules = [
      "iif @started accept",
      'meta iifkind != "veth" accept',
      // A container must find its neighbours meanwhile.
      "icmpv6 type 133-137 accept",
      ...subnets.map((subnet) => `${familyOf(subnet)} saddr ${subnet} meta mark set ${HELD_MARK}`),
    ];
    const script = [
      `flush chain ${MARKING} prerouting`,
      `flush set ${MARKING} started`,
      ...(started.length > 0 ? [`add element ${MARKING} started { ${started.join(", ")} }`] : []),
      ...rules.map((rule) => `add rule ${MARKING} prerouting ${rule}`),
    ].join("\n");
    const before = this.#filled;
    if (script === before) return;
    this.#filled = undefined;
    if (before === undefined) await this.#create();
    await this.#run(script);
    this.#filled = script;
  }

  /** Makes `follow` load the tables again if another program has deleted one. */
  async check(): Promise<void> {
    if (this.#filled !== undefined && (await this.#existing()).length < 2) this.#filled = undefined;
  }

  async remove(): Promise<void> {
    this.#filled = undefined;
    for (const table of await this.#existing()) await this.#run(`delete table ${table}`);
  }

  async #existing(): Promise<string[]> {
    const existing: string[] = [];
    for (const [table, lister] of this.#listers) if (await lister.listTerse()) existing.push(table);
    return existing;
  }

  /** Keeps existing base chains, because deleting one drops the packets in every queue. */
  async #create(): Promise<void> {
    // Each chain runs before all others of its family, and so before the port table and conntrack.
    await this.#run(`table ${MARKING} {
      set started { typeof iif; }
      chain prerouting { type filter hook prerouting priority -300; }
    }
    table ${QUEUEING} {
      chain hold {}
      chain prerouting { type filter hook prerouting priority -450; }
    }
    flush table ${QUEUEING}
    add rule ${QUEUEING} prerouting meta mark ${HELD_MARK} meta mark set 0 goto hold`);
    // A kernel without nft's `queue` statement may still have the target of iptables.
    await this.#run(`add rule ${QUEUEING} hold queue num ${HOLD_QUEUE} bypass`).catch(async () => {
      const { failures } = await withSocket("netfilter", netnsOf(this.#nft), (socket) =>
        socket.send(appendQueueTarget(QUEUEING, "hold", HOLD_QUEUE)),
      );
      if (failures.length > 0)
        throw new AgentError("backend-unavailable", "load the kernel module nft_queue");
    });
  }

  async #run(script: string): Promise<void> {
    const { ok, errorText } = await runNft(this.#nft, ["-f", "-"], `${script}\n`);
    if (!ok) throw new AgentError("backend-unavailable", errorText);
  }
}
