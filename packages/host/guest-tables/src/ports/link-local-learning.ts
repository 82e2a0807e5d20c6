import { ignoreLinkLocal, type Link, type Netns } from "@ringwall/host-network";
import type { Placement } from "./placements.ts";

/**
 * A bridge learns MAC addresses from link-local frames, such as LLDP, which never reach the port table.
 * With its neighbour's MAC address in such a frame, a guest would get that neighbour's traffic. This
 * turns that learning off on each bridge that has a bound port.
 */
export class LinkLocalLearning {
  readonly #netns: Netns;
  #remaining: readonly string[] = [];

  constructor(netns: Netns) {
    this.#netns = netns;
  }

  /** The bridges with a bound port on which it could not be turned off. */
  get remaining(): readonly string[] {
    return this.#remaining;
  }

  /** Never rejects. */
  async turnOff(links: readonly Link[], placements: readonly Placement[]): Promise<void> {
    const ports = new Set(placements.map(({ port }) => port));
    const bridges = new Set(links.flatMap(({ index, master }) => (ports.has(index) ? master : [])));
    const remaining: string[] = [];
    for (const { name, index, ignoresLinkLocal } of links) {
      if (!bridges.has(name) || ignoresLinkLocal) continue;
      await ignoreLinkLocal(this.#netns, { index }).catch(() => remaining.push(name));
    }
    this.#remaining = remaining;
  }
}
