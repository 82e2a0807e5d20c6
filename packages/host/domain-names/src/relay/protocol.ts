/** The messages between the worker and the relay. */
import type { Netns } from "@ringwall/netlink";

/** The worker's first message. Each later one is a datagram for the kernel. */
export interface RelayOptions {
  readonly netns: Netns;
  /** The relay sends this datagram by itself whenever the worker has been silent for two seconds. */
  readonly onSilence: Buffer;
  /** It sends this one as it ends. */
  readonly onExit: Buffer;
}

export type RelayReport =
  | { readonly kind: "open" }
  | { readonly kind: "failed"; readonly reason: string }
  | { readonly kind: "received"; readonly messages: readonly Buffer[] };
