import { AgentError } from "@ringwall/basics";
import type { FleetAddresses } from "@ringwall/guest-tables";
import type { BodyDigest } from "@ringwall/wire";
import type { HostFault } from "../host-fault.ts";
import type { GuestEnforcer, GuestList, GuestStatus } from "./guest.ts";
import { type GuestState, isEnforced } from "./guest-record.ts";

/**
 * Hands the guests to the enforcer, without departed ones that have stopped. The result is a
 * `guests-installed` message. At most one install or save runs at a time.
 */
export interface InstallGuestsEffect {
  readonly kind: "install-guests";
  readonly state: GuestState;
  /** True until a gateway has sent or withdrawn a guest. */
  readonly isRestored: boolean;
  /** True while the stored guests are lost and no gateway has replaced them. */
  readonly isLost: boolean;
  /** The enforced guests that have a stand-in, because the store has lost their policies. */
  readonly lost: readonly string[];
  readonly closedForeign: ReadonlySet<string>;
  readonly fleet?: FleetAddresses;
}

/** Stores the installed guests. The result is a `guests-saved` message. */
export interface SaveGuestsEffect {
  readonly kind: "save-guests";
  readonly state: GuestState;
}

export type GuestEffect =
  | InstallGuestsEffect
  | SaveGuestsEffect
  | { readonly kind: "check-guests"; readonly retriesRefused: boolean }
  | { readonly kind: "read-guests-validator" };

/** The outcome of an `install-guests` effect. */
export type GuestInstallOutcome =
  | {
      readonly kind: "installed";
      readonly state: GuestState;
      readonly status: GuestStatus;
      /** Set if the kernel's table or the boot rules still lack these guests. */
      readonly fault?: HostFault | undefined;
    }
  /** The host refused these bodies, with this error output. Nothing has changed. */
  | { readonly kind: "refused"; readonly bodies: ReadonlyMap<BodyDigest, string> }
  | { readonly kind: "failed"; readonly detail: string };

/** Returns the argument for `GuestEnforcer.apply`. */
export function listToInstall(
  { state, isRestored, isLost, lost, closedForeign, fleet }: InstallGuestsEffect,
  enforcer: Pick<GuestEnforcer, "isRunning">,
): GuestList & GuestState {
  const guests = new Map(state.guests);
  for (const { workload, isDeparted } of state.guests.values()) {
    if (isDeparted && !enforcer.isRunning(workload)) guests.delete(workload);
  }
  const hasEnforced = isLost || [...guests.values()].some(isEnforced);
  const { networks } = state;
  const list = { guests, networks, isRestored, isLost, lost, hasEnforced, closedForeign };
  return fleet === undefined ? list : { ...list, fleet };
}

/** Converts the result of `GuestEnforcer.apply`. */
export function installOutcome(
  state: GuestState,
  refused: ReadonlyMap<BodyDigest, string>,
  enforcer: Pick<GuestEnforcer, "status" | "hostFault">,
): GuestInstallOutcome {
  return refused.size > 0
    ? { kind: "refused", bodies: refused }
    : { kind: "installed", state, status: enforcer.status(), fault: enforcer.hostFault };
}

/** Converts an error thrown by `GuestEnforcer.apply`. */
export function failedInstall(thrown: unknown): GuestInstallOutcome {
  return { kind: "failed", detail: AgentError.from(thrown, "backend-unavailable").message };
}
