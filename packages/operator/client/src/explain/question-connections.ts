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
import { parseNamedDestination } from "@ringwall/policy";
import { protocolName } from "@ringwall/wire";
import { filterableFleet } from "../filter/filterable-fleet.ts";
import { matchesFilter, needsStatus, parseFilter } from "../filter/workload-filter.ts";
import type { FleetSnapshot } from "../fleet.ts";
import type { AskedTarget } from "./connection-query.ts";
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

/** A parsed question. Only one about a service may lack a target, and then means all its ports. */
export interface Question {
  readonly from: QuestionEnd;
  readonly to: QuestionEnd;
  readonly target: AskedTarget | undefined;
  readonly interface?: string | undefined;
}

/** A connection, with the names that answers give its ends and its port. */
export type NamedConnection = {
  readonly source: string;
  readonly destination: string;
  readonly target: string;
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

/** Returns a question's connections, and caveats about them. Throws OperatorError. */
export function connectionsOf(
  known: KnownFleet,
  question: Question,
): { readonly connections: readonly NamedConnection[]; readonly notes: readonly string[] } {
  const sources = partiesOf(known, question.from);
  if (question.to.kind === "service") return toService(known, question, sources);
  const { from, to, target } = question;
  if (target === undefined) {
    throw new OperatorError("usage", "the port is missing", {
      hint: "write 5432/tcp, 53/udp or icmp; only a service, such as shop/payments, needs none",
    });
  }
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
      query: {
        from: source.asked,
        to: destination.asked,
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
): ReturnType<typeof connectionsOf> {
  const { to, target } = question;
  const service = new ServiceCalls(fleet.configuration, model, to.text);
  const connections: NamedConnection[] = [];
  for (const { name: source, asked, prefix } of sources) {
    try {
      for (const { workload, query } of service.from(asked, target?.traffic)) {
        connections.push({
          source,
          destination: workload,
          target: `${query.port}/${protocolName(query.protocol)}`,
          query: { ...query, interface: question.interface },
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

function checkSize(connections: number): void {
  if (connections <= CONNECTIONS_MAX) return;
  const message = `this question covers more than ${CONNECTIONS_MAX} connections, which is the limit`;
  throw new OperatorError("usage", message, {
    hint: "narrow one end, or compare whole groups with `ringwall matrix`",
  });
}

/** False for an address in a prefix if the other end has only addresses of the other IP version. */
function canConnect({ model }: KnownFleet, source: Party, destination: Party): boolean {
  if (source.prefix === undefined && destination.prefix === undefined) return true;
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
