import type { StreamName } from "@ringwall/streams";
import type { Faults } from "@ringwall/testkit";
import type { DiskTrouble } from "../host/disk.ts";
import type { KernelTrouble } from "../host/kernel.ts";
import type { Declaration, EstateFile, HostInventory } from "./estate.ts";
import type { GuestChange } from "./guests.ts";

/** A rule that ends `forMs` after it is committed. */
export interface TimedRule {
  /** A grant is committed once. The others stay in the declared tree, and are applied again. */
  readonly kind: "grant" | "allow" | "deny" | "outbound";
  readonly number: number;
  readonly scope: string;
  readonly peer: string;
  readonly forMs: number;
}

/** The operation or fault in one step of a schedule. `forMs` is the duration of a fault. */
export type Action =
  /** An operator commits files. */
  | { readonly kind: "commit"; readonly operator: number; readonly files: readonly EstateFile[] }
  /** An operator commits a rule that expires. */
  | { readonly kind: "timed"; readonly rule: TimedRule }
  /** An operator commits a file that admission must refuse. */
  | { readonly kind: "commit-bad"; readonly operator: number; readonly file: EstateFile }
  | { readonly kind: "declare"; readonly declaration: Declaration }
  | { readonly kind: "deregister"; readonly workload: string }
  /** A workload without an agent is declared, revoked after `forMs`, and later deregistered. */
  | { readonly kind: "visit"; readonly declaration: Declaration; readonly forMs: number }
  /** An operator reverts the tree to its state `changes` changes ago. */
  | { readonly kind: "rollback"; readonly operator: number; readonly changes: number }
  /**
   * All streams are wiped. An operator accepts the empty state, admits the workloads by id and
   * applies only these parts of the tree.
   */
  | { readonly kind: "start-over"; readonly parts: readonly string[] }
  /** A host's addresses, services or annotations change. */
  | { readonly kind: "inventory"; readonly workload: string; readonly inventory: HostInventory }
  /** An agent shuts down gracefully and restarts later. */
  | { readonly kind: "agent-away"; readonly workload: string; readonly forMs: number }
  /** A service instance shuts down gracefully and a new one starts later. */
  | { readonly kind: "replace"; readonly actor: string; readonly downMs: number }
  /** SIGKILL after `afterMessages` more messages, then a restart after `downMs`. */
  | {
      readonly kind: "crash";
      readonly actor: string;
      readonly afterMessages: number;
      readonly downMs: number;
    }
  /** SIGSTOP, and SIGCONT later. */
  | { readonly kind: "freeze"; readonly actor: string; readonly forMs: number }
  /** An actor's bus connection drops and later reconnects. */
  | { readonly kind: "cut"; readonly actor: string; readonly forMs: number }
  /** A workload is deregistered while a service is cut off, until the removal marker has expired. */
  | { readonly kind: "miss-removal"; readonly service: string; readonly declaration: Declaration }
  /** The bus drops, delays, duplicates or reorders messages. */
  | { readonly kind: "noise"; readonly faults: Partial<Faults>; readonly forMs: number }
  /** The NATS server restarts with its store intact. */
  | { readonly kind: "server"; readonly downMs: number }
  /** A backup of the store is taken. */
  | { readonly kind: "backup" }
  /** The server restarts with streams from the last backup. */
  | { readonly kind: "restore"; readonly streams: readonly StreamName[]; readonly downMs: number }
  /** The server restarts with streams emptied. */
  | { readonly kind: "wipe"; readonly streams: readonly StreamName[]; readonly downMs: number }
  /** The streams are restored to their state before the last loss. */
  | { readonly kind: "undo-loss" }
  /** An operator accepts the present state. */
  | { readonly kind: "accept" }
  | { readonly kind: "skew"; readonly actor: string; readonly byMs: number }
  /** The server's clock steps to this offset from the true time. If shared, so do all other clocks. */
  | { readonly kind: "clock"; readonly skewMs: number; readonly isShared: boolean }
  /** The server denies subjects to a connection for a while. */
  | {
      readonly kind: "deny";
      readonly actor: string;
      readonly filter: string;
      readonly forMs: number;
    }
  /** Each kernel or disk call on a host takes `callMs` longer. */
  | { readonly kind: "slow"; readonly workload: string; readonly callMs: number }
  /** A host's kernel permanently rejects the next new body. */
  | { readonly kind: "refuse"; readonly workload: string }
  /** Writes to a host's disk fail for a while. */
  | {
      readonly kind: "disk";
      readonly workload: string;
      readonly trouble: DiskTrouble;
      readonly forMs: number;
    }
  /** A host's kernel fails to load any ruleset for a while. */
  | {
      readonly kind: "kernel";
      readonly workload: string;
      readonly trouble: KernelTrouble;
      readonly forMs: number;
    }
  /** A host reboots and loses its loaded ruleset. */
  | { readonly kind: "reboot"; readonly workload: string; readonly downMs: number }
  /**
   * A host reboots, cannot load a ruleset for `troubleMs` and cannot reach the bus for `aloneMs`.
   */
  | {
      readonly kind: "lonely-boot";
      readonly workload: string;
      readonly trouble: KernelTrouble;
      readonly troubleMs: number;
      readonly aloneMs: number;
    }
  /** Streams are full and reject writes for a while. */
  | { readonly kind: "full"; readonly streams: readonly StreamName[]; readonly forMs: number }
  /** Streams have no leader for a while. */
  | { readonly kind: "leaderless"; readonly streams: readonly StreamName[]; readonly forMs: number }
  /** For a while, readers' replicas lag by up to `lagMs`, with probability `lag`. */
  | { readonly kind: "lag"; readonly lag: number; readonly lagMs: number; readonly forMs: number }
  /** A host is restored from an older disk image. */
  | { readonly kind: "old-image"; readonly workload: string }
  /** For a while, pushes to an agent are corrupted or swapped for another agent's. */
  | {
      readonly kind: "tamper";
      readonly workload: string;
      readonly how: "garble" | "misdeliver";
      readonly forMs: number;
    }
  /** REGISTRY's snapshot is damaged, or copied, or replaced with the last copy. */
  | { readonly kind: "snapshot"; readonly how: "truncate" | "garble" | "drop" | "copy" | "plant" }
  | { readonly kind: "guest"; readonly change: GuestChange }
  | { readonly kind: "nothing" };

/** One step of a schedule: an action, then some virtual time. */
export interface Move {
  readonly action: Action;
  readonly thenMs: number;
}

/** Settings of a simulated control plane that a seed chooses. */
export interface Setting {
  readonly instances: number;
  /** If true, services use short intervals, so that a run covers what takes hours in production. */
  readonly hurried: boolean;
  /** If true, some hosts take guests. */
  readonly hasGuests?: boolean;
  /** If true, the server's clock steps, and hosts must not leave a lost history of REGISTRY. */
  readonly hasClockSteps?: boolean;
  /** If true, the registrars write snapshots of REGISTRY, although the fleet is small. */
  readonly hasSnapshots?: boolean;
  readonly moves: readonly Move[];
}

/** Formats an action as one line. */
export function describeAction(action: Action): string {
  const { kind, ...rest } = action;
  const words = Object.entries(rest).map(([key, value]) => `${key}=${show(value)}`);
  return [kind, ...words].join(" ");
}

function show(value: unknown): string {
  const text = typeof value === "string" ? value : JSON.stringify(value);
  return text.length > 200 ? `${text.slice(0, 197)}...` : text;
}
