/** Random changes to guests: pods, and virtual machines that an operator admits. */

import type { Dice } from "./dice.ts";
import { ROLES } from "./estate.ts";

/** Seeds from this one on have guests. Lower seeds keep the schedules of the corpus. */
export const FIRST_GUEST_SEED = 2_000_000_000;

/** Where a host's agent learns its guests' addresses. */
export type AddressSource = "local" | "registry";

/** The hosts that take guests. All of them are Kubernetes nodes. */
export const NODES: ReadonlyMap<string, AddressSource> = new Map([
  ["web-1", "local"],
  ["api-2", "local"],
  ["db-1", "registry"],
]);

export const GUESTS = ["pod-a", "pod-b", "pod-c", "pod-d", "vm-a", "vm-b"] as const;

/** A guest as Kubernetes or an operator declares it. */
export interface GuestDeclaration {
  readonly workload: string;
  readonly host: string;
  /** A pod's UID. Empty for a virtual machine. */
  readonly instance: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Empty for a virtual machine, whose host reports them, and for a pod that has not started. */
  readonly addresses: readonly string[];
}

/** A change to one guest, or to the host of several. */
export type GuestChange =
  /** Creates, recreates or moves a guest. Its predecessor stops after `stopMs`. */
  | {
      readonly kind: "place";
      readonly guest: GuestDeclaration;
      readonly startMs: number;
      readonly stopMs: number;
    }
  | { readonly kind: "relabel"; readonly id: string; readonly labels: GuestDeclaration["labels"] }
  /** Deregisters a guest, which stops after `stopMs`. */
  | { readonly kind: "remove"; readonly id: string; readonly stopMs: number }
  /** A guest stops, and stays registered. */
  | { readonly kind: "stop"; readonly id: string }
  /** A host's agent is revoked, and gets its key back after `forMs`. */
  | { readonly kind: "revoke"; readonly host: string; readonly forMs: number }
  /** A host permanently rejects the next new body of a guest. */
  | { readonly kind: "refuse"; readonly host: string };

export function isPod(workload: string): boolean {
  return workload.startsWith("pod-");
}

/** Returns the first three bytes, with a trailing dot, of the addresses of a host's guests. */
export function guestPrefix(host: string): string {
  return `10.200.${[...NODES.keys()].indexOf(host) + 1}.`;
}

/** Returns a guest with a random host and labels. `step` makes the instance of a pod unique. */
export function someGuest(id: string, step: number, { pick }: Dice): GuestDeclaration {
  const hosts = [...NODES].flatMap(([host, source]) =>
    isPod(id) || source === "local" ? host : [],
  );
  const host = pick(hosts);
  const role = pick(ROLES);
  const labels = pick([{ role, env: "prod" }, { role, env: "prod" }, { role, env: "dev" }, {}]);
  return { workload: id, host, instance: isPod(id) ? `uid-${step}` : "", labels, addresses: [] };
}

/** Returns a random change. */
export function someGuestChange(step: number, dice: Dice): GuestChange {
  const { pick, below } = dice;
  const guest = someGuest(pick(GUESTS), step, dice);
  const { workload: id, host, labels } = guest;
  const delay = () => below(pick([1, 50, 1000, 10_000]));
  const roll = below(24);
  if (roll < 12) return { kind: "place", guest, startMs: delay(), stopMs: delay() };
  if (roll < 17) return { kind: "relabel", id, labels };
  if (roll < 20) return { kind: "remove", id, stopMs: delay() };
  if (roll < 21) return { kind: "stop", id };
  return roll < 22 ? { kind: "revoke", host, forMs: below(8000) } : { kind: "refuse", host };
}
