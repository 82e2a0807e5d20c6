/** Lists the single connections that a question about selectors, prefixes or a service stands for. */

import { isIpv6 } from "@ringwall/addresses";
import {
  type AskedConnection,
  ExplainError,
  type FleetModel,
  hostRoute,
  outsideParts,
  ServiceCalls,
  serviceAddressesIn,
  workloadsIn,
} from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import { type PortRange, parseNamedDestination } from "@ringwall/policy";
import { protocolName } from "@ringwall/wire";
import { filterableFleet } from "../filter/filterable-fleet.ts";
import { matchesFilter, needsStatus, parseFilter } from "../filter/workload-filter.ts";
import type { FleetSnapshot } from "../fleet/fleet.ts";
import type { AskedTarget } from "./connection-query.ts";
import { namedRanges, type PortClass, portClasses } from "./port-classes.ts";
import type { QuestionEnd } from "./question-ends.ts";

/** Each connection is evaluated by itself, and again for a draft. */
export const CONNECTIONS_MAX = 2_500;

/** What is known about the fleet. */
export interface KnownFleet {
  readonly fleet: FleetSnapshot;
  readonly model: FleetModel;
  /** False if no gateway has reported the agents' states. */
  readonly areStatesKnown: boolean;
}

/** A parsed question. Without `target` and `ranges`, it means every port, or all those of a service. */
export interface Question {
  readonly from: QuestionEnd;
  readonly to: QuestionEnd;
  readonly target: AskedTarget | undefined;
  /** Those of a Service document that has more than one port. */
  readonly ranges?: readonly PortRange[] | undefined;
  readonly interface?: string | undefined;
}

/** A connection, with the names that answers give its ends and its port. */
export type NamedConnection = {
  readonly source: string;
  readonly destination: string;
  readonly target: string;
  /** True for two workloads whose addresses are of different IP versions. */
  readonly lacksCommonVersion?: boolean;
} & (Omit<AskedConnection, "verdict"> | { readonly problem: string });

/** A workload, one of its addresses, a domain name, or the addresses that rules treat alike. */
interface Party {
  readonly name: string;
  /** The id, address or domain name to ask about. */
  readonly asked: string;
  /** The workload's id, or the address that stands for a service's workloads. Undefined outside the fleet. */
  readonly id: string | undefined;
  /** The prefix of the question that the party lies in. */
  readonly prefix?: string;
}

/** A question's connections, and caveats about them. */
interface Listed {
  readonly connections: readonly NamedConnection[];
  readonly notes: readonly string[];
}

/** Returns a question's connections, with one for each class of ports if it has many. Throws OperatorError. */
export function connectionsOf(
  known: KnownFleet,
  question: Question,
): Listed & { readonly classes?: readonly PortClass[] } {
  const sources = partiesOf(known, question.from);
  const { to, target, ranges } = question;
  const listFor = (one: AskedTarget): Listed =>
    to.kind === "service"
      ? toService(known, { ...question, target: one }, sources)
      : toParties(known, question, sources, one);
  if (target !== undefined) return listFor(target);
  if (to.kind === "service" && ranges === undefined) return toService(known, question, sources);
  const isOnlyWorkloads =
    to.kind === "selector" || (to.kind === "one" && known.model.recordOf(to.text) !== undefined);
  const ids = isOnlyWorkloads
    ? [...sources, ...partiesOf(known, to)].flatMap(({ id }) => id ?? [])
    : undefined;
  const classes = portClasses(namedRanges(known.fleet, known.model, ids), ranges);
  const connections: NamedConnection[] = [];
  const notes = new Set<string>();
  for (const each of classes) {
    const listed = listFor(each);
    connections.push(...listed.connections);
    for (const note of listed.notes) notes.add(note);
    checkSize(connections.length, "name one port, narrow one end");
  }
  return { connections, notes: [...notes], classes };
}

function toParties(
  known: KnownFleet,
  question: Question,
  sources: readonly Party[],
  target: AskedTarget,
): Listed {
  const { from, to } = question;
  const destinations = [...servicesOf(known, to, sources, target), ...partiesOf(known, to)];
  // One source and a prefix always get an answer, if only for a part of the prefix.
  if (from.kind !== "one" || to.kind !== "prefixes")
    checkSize(sources.length * destinations.length);
  const all = sources.flatMap((source) =>
    destinations.map((destination) => ({ source, destination })),
  );
  const matched = orAll(all, ({ source, destination }) => canConnect(known, source, destination));
  const ruled = orAll(
    matched,
    ({ source, destination }) => (source.id ?? destination.id) !== undefined,
  );
  const pairs = orAll(ruled, ({ source, destination }) => source.id !== destination.id);
  const connections = pairs.map(({ source, destination }, at): NamedConnection => {
    const names = { source: source.name, destination: destination.name, target: target.text };
    if (at >= CONNECTIONS_MAX)
      return {
        ...names,
        problem: `only ${CONNECTIONS_MAX} connections are evaluated; use a longer prefix`,
      };
    return {
      ...names,
      lacksCommonVersion:
        (source.prefix ?? destination.prefix) === undefined &&
        !canConnect(known, source, destination),
      query: {
        from: source.asked,
        to: destination.asked,
        fromHolder: source.id,
        toHolder: destination.id,
        interface: question.interface,
        ...target.traffic,
      },
      sourcePrefix: source.prefix,
      destinationPrefix: destination.prefix,
    };
  });
  const notes = [
    matched.length < all.length && "ends without an IP version in common are not paired",
    ruled.length < matched.length &&
      "connections in which neither end is a workload are left out: no rule applies to them",
  ].filter((note) => note !== false);
  return { connections, notes };
}

/** Returns the wanted items, or all if none is wanted. Those then get the verdict or the error that they would get alone. */
function orAll<Item>(items: readonly Item[], isWanted: (item: Item) => boolean): readonly Item[] {
  const wanted = items.filter(isWanted);
  return wanted.length > 0 ? wanted : items;
}

function toService(
  { fleet, model }: KnownFleet,
  question: Question,
  sources: readonly Party[],
): Listed {
  const { to, target } = question;
  const service = new ServiceCalls(fleet.configuration, model, to.text);
  const connections: NamedConnection[] = [];
  for (const { name: source, asked, id, prefix } of sources) {
    try {
      for (const { workload, query } of service.from(asked, target?.traffic)) {
        connections.push({
          source,
          destination: workload,
          target: `${query.port}/${protocolName(query.protocol)}`,
          query: { ...query, fromHolder: id, toHolder: workload, interface: question.interface },
          sourcePrefix: prefix,
        });
      }
    } catch (error) {
      if (!(error instanceof ExplainError)) throw error;
      connections.push({
        source,
        destination: to.text,
        target: target?.text ?? "",
        problem: error.message,
      });
    }
    checkSize(connections.length);
  }
  return { connections, notes: [...service.notes] };
}

function checkSize(connections: number, remedy = "narrow one end"): void {
  if (connections <= CONNECTIONS_MAX) return;
  const message = `this question covers more than ${CONNECTIONS_MAX} connections, which is the limit`;
  throw new OperatorError("usage", message, {
    hint: `${remedy}, or compare whole groups with \`ringwall matrix\``,
  });
}

/** False if the ends have only addresses of different IP versions. */
function canConnect({ model }: KnownFleet, source: Party, destination: Party): boolean {
  // A container engine's proxy may carry a call from one version to the other.
  const isProxied = Boolean(model.records.get(destination.asked)?.localAddresses.length);
  // The verdict itself judges a single address, which may be that of a service.
  const isAddress = ({ asked }: Party) => hostRoute(asked) !== undefined;
  const hasPrefix = source.prefix !== undefined || destination.prefix !== undefined;
  if (!hasPrefix && (isProxied || isAddress(source) || isAddress(destination))) return true;
  const versionsOf = ({ asked }: Party): boolean[] =>
    (hostRoute(asked)
      ? [asked]
      : (model.records.get(model.networkOwnerOf(asked))?.addresses ?? [])
    ).map(isIpv6);
  const [from, to] = [versionsOf(source), versionsOf(destination)];
  return from.length === 0 || to.length === 0 || from.some((version) => to.includes(version));
}

function partiesOf(known: KnownFleet, end: QuestionEnd): Party[] {
  const { fleet, model } = known;
  if (end.kind === "selector")
    return select(known, end.text).map((id) => ({ name: id, asked: id, id }));
  if (end.kind !== "prefixes") {
    const { text } = end;
    const sharers = model.sharersOf(text);
    if (sharers.length > 0) return sharers.map((id) => ({ name: id, asked: text, id }));
    const id = parseNamedDestination(text) ? undefined : model.recordOf(text)?.id;
    return [{ name: text, asked: text, id }];
  }
  return end.prefixes.flatMap((prefix) => [
    ...workloadsIn(model, prefix).map(({ id, address }) => ({
      name: id,
      // Guests on several hosts can share an address, which then names none of them.
      asked: model.find(address).length > 1 && model.hosts.has(id) ? id : address,
      id,
      prefix,
    })),
    ...outsideParts(fleet.configuration, model, prefix).map((part) => ({
      name: part.isRest ? `the rest of ${part.prefix}` : part.prefix,
      asked: part.address,
      id: undefined,
      prefix,
    })),
  ]);
}

/** Returns the addresses in a destination's prefixes that can lead to the endpoints of a service. */
function servicesOf(
  { fleet, model }: KnownFleet,
  to: QuestionEnd,
  sources: readonly Party[],
  { traffic }: AskedTarget,
): Party[] {
  if (to.kind !== "prefixes") return [];
  const callers = sources.flatMap(({ id }) => id ?? []);
  return to.prefixes.flatMap((prefix) =>
    serviceAddressesIn(fleet.configuration, model, { prefix, callers, ...traffic }).map(
      (address) => ({ name: address, asked: address, id: address, prefix }),
    ),
  );
}

function select({ fleet, model, areStatesKnown }: KnownFleet, text: string): string[] {
  const workloads = filterableFleet(fleet, [...model.statuses.values()]);
  const filter = parseFilter(text, workloads, { areIdsExact: true });
  if (needsStatus(filter) && !areStatesKnown) {
    throw new OperatorError(
      "transport",
      `"${text}" needs the agents' states, which are unavailable`,
      {
        hint: "select by labels, or try again when an agent-gateway answers",
      },
    );
  }
  const ids = workloads.filter((each) => matchesFilter(filter, each)).map(({ id }) => id);
  if (ids.length > 0) return ids;
  throw new OperatorError("refused", `no workload matches "${text}"`, {
    hint: "`ringwall get workloads` lists them with their labels",
  });
}
