/** A connection between two ends of a fleet, and the rules' answer to it. */
import { EVERY_PREFIX, packetCidr } from "@ringwall/addresses";
import {
  type Configuration,
  isCidr,
  parseNamedDestination,
  siteOf,
  type WorkloadSpec,
} from "@ringwall/policy";
import {
  bareAddress,
  hostRoute,
  isLocalRoute,
  lastRoutesOf,
} from "../connections/address-classes.ts";
import { withHosts } from "../connections/selector-filters.ts";
import type { ConnectionQuery } from "../explain/connection-paths.ts";
import {
  ExplainError,
  type ExplainOptions,
  explainConnection,
} from "../explain/explain-connection.ts";
import type { ConnectionExplanation } from "../explain/explanation.ts";
import { shortList } from "../explain/phrases.ts";
import type { FleetModel } from "./fleet-model.ts";
import { isBypassed } from "./guest-report.ts";
import type { ConnectionVerdict, VerdictGap } from "./verdict.ts";

export type End = "source" | "destination";

export interface Question extends ConnectionQuery, Pick<ExplainOptions, "source" | "destination"> {
  readonly configuration: Configuration;
  readonly fleet: FleetModel;
}

export type Decide = (question: Question) => ConnectionVerdict;

/** Resolves the ends that the registry alone would attribute to the wrong workload, or to none. */
export function resolveQuestion(
  configuration: Configuration,
  fleet: FleetModel,
  query: ConnectionQuery,
): Question {
  const [from, source] = resolveEnd(fleet, query.from, query.to, query.fromHolder);
  const [to, destination] = resolveEnd(fleet, query.to, query.from, query.toHolder);
  return { ...query, configuration, fleet, from, to, source, destination };
}

function resolveEnd(
  fleet: FleetModel,
  name: string,
  other: string,
  wanted = "",
): [string, Question["source"]] {
  const route = hostRoute(name);
  if (route === undefined) {
    const lost = fleet.guests.get(name)?.lostRoutes ?? [];
    const addresses = [...fleet.find(name).flatMap(lastRoutesOf), ...lost];
    return [fleet.networkOwnerOf(name), lost.length === 0 ? undefined : { addresses }];
  }
  const holder = fleet.sharersOf(route).includes(wanted) ? wanted : holderOf(fleet, route, other);
  if (holder === undefined) return [name, undefined];
  return [holder, { name: route, kind: "address", addresses: [route] }];
}

function holderOf(fleet: FleetModel, route: string, other: string): string | undefined {
  const holders = fleet.find(route).filter(({ presence }) => presence !== "expired");
  const [first] = holders;
  if (first === undefined)
    return [...fleet.guests].find(([, { lostRoutes }]) => lostRoutes.includes(route))?.[0];
  const local = holders.filter((each) => isLocalRoute(each, route));
  const guest = local.length === 0 ? undefined : localHolder(fleet, local, other);
  if (guest !== undefined) return guest;
  if (local.length === holders.length) {
    if (local.length === 1) return first.id;
    const guests = shortList(local.map(({ id }) => id).sort());
    const message = `several hosts use ${bareAddress(route)} for a guest; name one of ${guests}`;
    throw new ExplainError("address", message);
  }
  // Many hosts have the same bridge address. To a guest, it means its own host.
  const host = fleet.recordOf(other)?.host;
  if (holders.some(({ id }) => id === host)) return host;
  // A host is no peer at such an address, but its own rules still apply there.
  const isBridge = first.bridgeAddresses?.includes(bareAddress(route));
  return holders.length === 1 && isBridge ? first.id : undefined;
}

/** Returns the one of an address's `local` holders that is on the other end's host. */
function localHolder(
  fleet: FleetModel,
  local: readonly WorkloadSpec[],
  other: string,
): string | undefined {
  const [site, ...more] = new Set(fleet.find(other).map(siteOf));
  return more.length > 0 ? undefined : local.find(({ host }) => host === site)?.id;
}

/** Asks the rules, as if the `unfiltered` ends were not enforced, and with the hosts' `exemptions`. */
export function askRules(
  question: Question,
  unfiltered: ExplainOptions["unfiltered"] = [],
  exemptions?: ExplainOptions["exemptions"],
): ConnectionExplanation {
  const { configuration, fleet, from, to, port, protocol } = question;
  // Only the holders of the ends' addresses matter, which keeps a service with many endpoints cheap.
  const seen = [question.source, question.destination].flatMap((end) => end?.addresses ?? []);
  const ends = [from, to, ...seen].flatMap((name) => fleet.find(name));
  const sharing = ends.flatMap(({ addresses }) => addresses.flatMap((each) => fleet.find(each)));
  const isPrefix = isCidr(to) && hostRoute(to) === undefined;
  const workloads = isPrefix
    ? fleet.workloads
    : withHosts([...ends, ...sharing], (id) => fleet.find(id));
  const options = { ...question, unfiltered, exemptions };
  return explainConnection(configuration, workloads, from, to, port, protocol, options);
}

/** Returns the ids of the workloads at both ends. An end outside the fleet has the empty string. */
export function endsOf(
  { fleet, from, to }: Question,
  { destination = to }: Pick<ConnectionExplanation, "destination">,
): { readonly source: string; readonly destination: string } {
  return { source: fleet.recordOf(from)?.id ?? "", destination: destination ?? "" };
}

/** Returns the addresses in question at one end, or its prefix. */
export function routesAt(question: Question, end: End): readonly string[] {
  const name = end === "source" ? question.from : question.to;
  if (parseNamedDestination(name) !== undefined) return EVERY_PREFIX;
  const { fleet } = question;
  return (
    question[end]?.addresses ??
    (fleet.records.has(name) ? fleet.find(name).flatMap(lastRoutesOf) : [packetCidr(name)])
  );
}

/** Returns the gap of the guest `id` at one end, if this connection may skip that guest's rules. */
export function bypassAt(question: Question, end: End, id: string): VerdictGap | undefined {
  const report = question.fleet.guests.get(id);
  if (report === undefined) return undefined;
  const peers = routesAt(question, end === "source" ? "destination" : "source");
  return isBypassed(report, peers, ownRoutesAt(question, end)) ? report.problem : undefined;
}

/** Like `routesAt`, but before any source NAT. */
export function ownRoutesAt(question: Question, end: End): readonly string[] {
  return routesAt({ ...question, source: undefined }, end);
}
