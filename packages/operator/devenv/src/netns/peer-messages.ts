import type { SocketProtocolName } from "@ringwall/wire";

/** A port to listen on or probe. */
export interface PeerPort {
  readonly protocol: SocketProtocolName;
  readonly port: number;
}

/** One connection to probe. */
export interface Attempt {
  readonly protocol: SocketProtocolName | "icmp";
  readonly address: string;
  /** Ignored for icmp. */
  readonly port: number;
  /** Source address. Default: chosen by the kernel. */
  readonly source?: string;
  /** Source port of a datagram. Default: chosen by the kernel. */
  readonly sourcePort?: number;
}

/**
 * Result of a probe. `open`: the remote peer replied with its name. `refused`: the remote or local
 * host rejected the connection immediately. `silent`: the probe timed out.
 */
export interface AttemptResult {
  readonly outcome: "open" | "refused" | "silent";
  readonly name: string;
}

/** A request to a peer process. It is sent with an `id`, which the response repeats. */
export type PeerRequest =
  /**
   * Listens on ports. Replies to connections and datagrams with the peer's name; TCP then echoes.
   */
  | { readonly kind: "serve"; readonly ports: readonly PeerPort[] }
  /** Probes connections, at most `width` concurrently. */
  | {
      readonly kind: "try";
      readonly attempts: readonly Attempt[];
      readonly timeoutMs: number;
      readonly width: number;
    }
  /** Opens `count` connections to one destination and counts the replies by peer name. */
  | {
      readonly kind: "spread";
      readonly attempt: Attempt;
      readonly count: number;
      readonly width: number;
      readonly timeoutMs: number;
    }
  /** Probes one destination repeatedly for `durationMs` and counts the outcomes. */
  | {
      readonly kind: "hammer";
      readonly attempt: Attempt;
      readonly durationMs: number;
      readonly timeoutMs: number;
      readonly width: number;
    }
  /** Opens a TCP connection and keeps it open under `key`. */
  | {
      readonly kind: "hold";
      readonly key: string;
      readonly attempt: Attempt;
      readonly timeoutMs: number;
    }
  /** Sends data on a held connection and waits for the echo. */
  | { readonly kind: "echo"; readonly key: string; readonly timeoutMs: number };

/** Counts by outcome or by name. */
export type Counts = Readonly<Record<string, number>>;

/** A peer process's response. */
export type PeerAnswer =
  | { readonly kind: "done" }
  | { readonly kind: "results"; readonly results: readonly AttemptResult[] }
  | { readonly kind: "counts"; readonly counts: Counts };
