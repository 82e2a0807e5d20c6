/** The guests for which an overview of the rules, such as a matrix or a plan, is misleading. */
import type { Configuration } from "@ringwall/policy";
import { shortList } from "../explain/phrases.ts";
import type { FleetModel } from "./fleet-model.ts";
import { hostQuarantineOf } from "./quarantine-effects.ts";

/** Ids of guests, by what happens to their packets. */
export interface GuestCaveats {
  /** Their own rules may not be in force. */
  readonly notFiltered: readonly string[];
  /** Workloads on other hosts see their host's address. */
  readonly masqueraded: readonly string[];
  /** Their host is quarantined. */
  readonly cutOff: readonly string[];
  /** After a change, their host drops more of their calls to other hosts, because a deny there names them. */
  readonly newlyDenied?: readonly string[];
}

/** Finds such guests among the ends of some connections. Returns undefined if there are none. */
export function guestCaveats(
  configuration: Configuration,
  fleet: FleetModel,
  sources: readonly string[],
  destinations: readonly string[],
): GuestCaveats | undefined {
  const guestsAmong = (ids: readonly string[]) =>
    [...new Set(ids.filter((id) => fleet.hosts.has(id)))].sort();
  const guests = guestsAmong([...sources, ...destinations]);
  const isCutOff = (id: string) => hostQuarantineOf(configuration, fleet, id) !== undefined;
  const machines = new Set(destinations.map((id) => fleet.hosts.get(id) ?? id));
  const leavesHost = (id: string) =>
    machines.size > Number(machines.has(fleet.hosts.get(id) ?? ""));
  const caveats = {
    notFiltered: guests.filter((id) => fleet.isUnfiltered(id)),
    masqueraded: guestsAmong(sources).filter(
      (id) => fleet.isMasqueraded(id) && leavesHost(id) && !isCutOff(id),
    ),
    cutOff: guests.filter((id) => isCutOff(id) && !fleet.isUnfiltered(id)),
  };
  return Object.values(caveats).some(({ length }) => length > 0) ? caveats : undefined;
}

/** Describes the caveats, one line for each kind. */
export function guestCaveatLines(caveats: GuestCaveats | undefined): string[] {
  const line = (title: string, ids: readonly string[] = []) =>
    ids.length === 0 ? [] : [`${title}: ${shortList(ids)}`];
  return [
    ...line("guests that may not be filtered, whatever their mode", caveats?.notFiltered),
    ...line("masqueraded guests, which other hosts treat as their host", caveats?.masqueraded),
    ...line("masqueraded guests that a deny now stops at their own host", caveats?.newlyDenied),
    ...line("guests that their host's quarantine cuts off", caveats?.cutOff),
  ];
}
