/** What a quarantine does to other workloads: the host's guests, and a new holder of its address. */

import { isIpv6 } from "@ringwall/addresses";
import {
  type Configuration,
  containsCidr,
  Isolation,
  type Quarantine,
  standardQuarantines,
} from "@ringwall/policy";
import { quarantineRole } from "@ringwall/rendered/decide";
import { enforcesLatestPolicy, memoize } from "@ringwall/wire";
import { bareAddress } from "../connections/address-classes.ts";
import { reasonFor } from "../explain/reasons.ts";
import { canIsolate } from "./enforcement.ts";
import type { FleetModel } from "./fleet-model.ts";
import { bypassAt, type End, endsOf, ownRoutesAt, type Question } from "./question.ts";
import { type ConnectionVerdict, canPass, withGap, withNote } from "./verdict.ts";

const quarantinesOf = memoize(
  (configuration: Configuration): ReadonlyMap<string, Quarantine> =>
    new Map(standardQuarantines(configuration).map((each) => [each.workload, each])),
);

/** Returns the quarantine of a guest's host, unless the host is known not to cut that guest off. */
export function hostQuarantineOf(
  configuration: Configuration,
  fleet: FleetModel,
  guest: string,
): Quarantine | undefined {
  const host = fleet.hosts.get(guest);
  if (host === undefined || fleet.guests.get(guest)?.isAbsent) return undefined;
  if (canIsolate(fleet.statuses.get(host)) === false) return undefined;
  return quarantinesOf(configuration).get(host);
}

/** Explains why a guest is cut off. */
export function cutOffText(host: string, guest: string): string {
  return `${host} is quarantined, and forwards nothing for its guest ${guest}`;
}

/** Denies a connection that a quarantined host would have to forward. */
export function withQuarantines(question: Question, verdict: ConnectionVerdict): ConnectionVerdict {
  const { configuration, fleet } = question;
  if (quarantinesOf(configuration).size === 0) return verdict;
  const { source, destination } = endsOf(question, verdict);
  const noted = recordedAddressNotes(question, verdict).reduce(withNote, verdict);
  const isOwnHost =
    fleet.hosts.get(source) === destination || fleet.hosts.get(destination) === source;
  if (source === destination || isOwnHost) return noted;
  return withHostAt("destination", question, withHostAt("source", question, noted));
}

function withHostAt(end: End, question: Question, verdict: ConnectionVerdict): ConnectionVerdict {
  const { configuration, fleet } = question;
  const guest = endsOf(question, verdict)[end];
  const host = fleet.hosts.get(guest) ?? "";
  if (!quarantinesOf(configuration).has(host)) return verdict;
  const status = fleet.statuses.get(host);
  if (canIsolate(status) === false && canPass(verdict)) {
    const why = `${host} is quarantined, but its agent does not support cutting off its guests`;
    return withNote(verdict, why);
  }
  const quarantine = hostQuarantineOf(configuration, fleet, guest);
  if (quarantine === undefined) return verdict;
  const callers = callersAt(end, question, verdict);
  const cut = callers.filter((caller) => !isForwardedFrom(question, quarantine, caller));
  if (cut.length < callers.length) {
    const why = `${host} is quarantined, and forwards nothing from ${cut.join(", ")}`;
    return cut.length > 0 && verdict.allowed ? withNote(verdict, why) : verdict;
  }
  const why = cutOffText(host, guest);
  const { mayPass, ...rest } = verdict;
  const denied: ConnectionVerdict = {
    ...rest,
    ...(verdict.allowed && reasonFor("denied", why)),
    allowed: false,
    by: "none",
    uncovered: [],
    quarantinedHost: host,
    gaps: [],
    notes: [why],
  };
  const problem = bypassAt(question, end, guest);
  const isConfirmed = enforcesLatestPolicy(status);
  if (isConfirmed && problem === undefined) return denied;
  if (!canPass(verdict)) return verdict;
  const message = `${host} has not confirmed its latest policy, so this may still pass`;
  return withGap(
    { ...denied, gaps: verdict.gaps },
    problem ?? { kind: "quarantine-unconfirmed", workload: host, message },
  );
}

/** Returns the source addresses as a guest's host sees them. Its own source NAT comes later. */
function callersAt(end: End, question: Question, verdict: ConnectionVerdict): string[] {
  const seen = verdict.addresses.filter((each) => !verdict.uncovered.includes(each));
  if (end === "destination") return seen;
  const own = ownRoutesAt(question, end);
  return seen.flatMap((each) =>
    own.includes(each) ? each : own.filter((route) => isIpv6(route) === isIpv6(each)),
  );
}

/** `--allow` admits a caller, unless any quarantine denies its address. */
function isForwardedFrom(
  { configuration, fleet }: Question,
  { allowedPrefixes }: Quarantine,
  caller: string,
): boolean {
  if (!allowedPrefixes.some((prefix) => containsCidr(prefix, caller))) return false;
  const quarantines = [...quarantinesOf(configuration).values()];
  return !new Isolation(quarantines, (id) => fleet.find(id)[0]).addresses.has(caller);
}

/** Names the addresses that a quarantine denies here although they have moved to another workload. */
function recordedAddressNotes(
  { configuration, fleet }: Question,
  { outbound, inboundDeniedBy }: ConnectionVerdict,
): string[] {
  const quarantines = quarantinesOf(configuration);
  const denied = [outbound?.deniedBy?.rule, inboundDeniedBy?.rule].flatMap((rule) =>
    rule && quarantineRole({ id: rule.renderedId ?? "" }) === "peer" ? rule.covers : [],
  );
  return denied.flatMap((route) => {
    const holder = fleet
      .find(route)
      .find(({ id, presence }) => presence !== "expired" && !quarantines.has(id));
    const former = [...quarantines.values()].find(({ addresses }) => addresses.includes(route));
    if (holder === undefined || former === undefined) return [];
    const address = bareAddress(route);
    return [
      `${holder.id} now has ${address}, which the quarantine of ${former.workload} still denies`,
      `to free it, run \`ringwall quarantine ${former.workload} --free ${address}\``,
    ];
  });
}
