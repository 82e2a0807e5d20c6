import type { SeenPacket } from "@ringwall/nftables/queue";
import { LOG_PREFIXES } from "../kernel/commands.ts";
import type { CommandSender } from "./command-sender.ts";
import type { PacketQueue } from "./packet-queue.ts";

/** No client can have these addresses. */
const PROBE_ADDRESSES = { IPv4: "0.0.0.53", IPv6: "100::53" } as const;

/** Adds an address to a set, and expects a packet for it back from the log group and from the queue. */
export class SelfTest {
  readonly #commands: CommandSender;
  #seen: Set<string> | undefined;

  constructor(commands: CommandSender) {
    this.#commands = commands;
  }

  /** Rejects with the reason if the path does not work. */
  async run(queue: PacketQueue): Promise<void> {
    await this.#probe(queue, "IPv4");
    if (this.#commands.hasIpv6) await this.#probe(queue, "IPv6");
  }

  /** True if the packet belongs to the test. */
  take(packet: SeenPacket): boolean {
    if (this.#seen === undefined || !packet.bytes.includes(this.#commands.secret)) return false;
    this.#seen.add(packet.kind === "held" ? packet.kind : packet.prefix);
    return true;
  }

  async #probe(queue: PacketQueue, family: keyof typeof PROBE_ADDRESSES): Promise<void> {
    const seen = new Set<string>();
    this.#seen = seen;
    for (const operation of ["addClient", "probe", "removeClient"] as const) {
      this.#commands.send(operation, PROBE_ADDRESSES[family]);
    }
    await queue.drain();
    this.#seen = undefined;
    if (seen.has(LOG_PREFIXES.refused)) {
      throw new Error(
        "the kernel does not let rules write packet headers: run the agent outside a user namespace",
      );
    }
    if (!seen.has(LOG_PREFIXES.probe)) {
      throw new Error(
        `an ${family} test packet on loopback did not reach the DNS table: check other firewalls`,
      );
    }
    if (!seen.has("held")) throw new Error(`the kernel did not queue an ${family} test packet`);
  }
}
