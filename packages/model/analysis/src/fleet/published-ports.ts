/** Other hosts reach a masqueraded container only at its host's address and a published port. */

import { isIpv6 } from "@ringwall/addresses";
import { siteOf } from "@ringwall/policy";
import type { WorkloadRecord } from "@ringwall/wire";
import { hostRoute, isLocalRoute } from "../connections/address-classes.ts";
import { reasonFor } from "../explain/reasons.ts";
import { dialledBy, ipVersionOf, listensAt, type PublishedSocket } from "./published-sockets.ts";
import { askRules, type Decide, type Question, routesAt } from "./question.ts";
import { type ConnectionVerdict, canPass, openness, withGap, withNote } from "./verdict.ts";

/** Says that other hosts cannot call a container's port. */
export function unpublishedText(host: string, container: string): string {
  return `${host} publishes no port for this, so other hosts cannot reach ${container}`;
}

/** Returns the verdict that `decide` gives for the addresses and ports that the packets have. */
export function withPublishedPorts(question: Question, decide: Decide): ConnectionVerdict {
  const { fleet } = question;
  const [caller, called] = [fleet.recordOf(question.from), fleet.recordOf(question.to)];
  if (called === undefined || caller?.id === called.id) return decide(question);
  const site = caller && (caller.host || caller.id);
  // An unknown caller that dials an address may be on that address's bridge.
  const isNear = caller ? site === called.id : question.destination?.kind === "address";
  if (fleet.publishers.has(called.id)) return toHost(question, called.id, isNear, decide);
  const local = routesAt(question, "destination").filter((route) =>
    called.localAddresses.some((address) => hostRoute(address) === route),
  );
  if (local.length === 0 || site === called.host) return decide(question);
  return called.container === undefined
    ? toListedGuest(question, called, local, site, decide)
    : toContainer(question, called, local, decide);
}

function toContainer(
  question: Question,
  { id, host }: WorkloadRecord,
  local: readonly string[],
  decide: Decide,
): ConnectionVerdict {
  if (question.destination?.kind === "address")
    return unreachable(
      question,
      `only ${host} knows this address of ${id}; other hosts call a published port`,
    );
  const addresses = routesAt(question, "destination").filter((route) => !local.includes(route));
  const sockets = question.fleet.socketsTo(host, id, question);
  const verdicts = throughEach(question, host, sockets, decide);
  if (addresses.length > 0) verdicts.push(decide({ ...question, destination: { addresses } }));
  return mostOpen(verdicts) ?? unreachable(question, unpublishedText(host, id));
}

/** A guest from a file has no published ports that Ringwall knows, but may be routed to. */
function toListedGuest(
  question: Question,
  { id, host }: WorkloadRecord,
  local: readonly string[],
  site: string | undefined,
  decide: Decide,
): ConnectionVerdict {
  const isTaken = (route: string) =>
    local.includes(route) &&
    question.fleet.find(route).some((each) => siteOf(each) === site && isLocalRoute(each, route));
  if (routesAt(question, "destination").every(isTaken))
    return unreachable(question, `${site} uses the address of ${id} for a guest of its own`);
  const verdict = decide(question);
  const note = `${host} masquerades ${id}: the caller needs an IP route to it, or a published port that the rules of both allow`;
  return verdict.allowed ? withNote(verdict, note) : verdict;
}

function toHost(
  question: Question,
  host: string,
  isNear: boolean,
  decide: Decide,
): ConnectionVerdict {
  const dialled = routesAt(question, "destination");
  const sockets = question.fleet
    .socketsOn(host)
    .filter(
      ({ protocol, hostPort }) => protocol === question.protocol && hostPort === question.port,
    )
    .filter(({ bridgeRoute }) => isNear || bridgeRoute === undefined)
    .map((socket) => ({ ...socket, routes: dialled.filter((route) => listensAt(socket, route)) }));
  return mostOpen(throughEach(question, host, sockets, decide)) ?? decide(question);
}

function throughEach(
  question: Question,
  host: string,
  sockets: readonly PublishedSocket[],
  decide: Decide,
): ConnectionVerdict[] {
  const versions = routesAt(question, "source").map(ipVersionOf);
  const open = sockets.filter(({ routes }) => routes.length > 0);
  return dialledBy(versions, open).map((each) => through(question, host, each, decide));
}

/** The host's admin tier decides first. Its other rules count only until the container is enforced. */
function through(
  question: Question,
  host: string,
  { container: id, port, hostPort, hostAddress, addresses, routes }: PublishedSocket,
  decide: Decide,
): ConnectionVerdict {
  const caller = question.fleet.recordOf(question.from);
  const destination = { name: host, addresses: routes };
  const atHost = decide({ ...question, to: host, port: hostPort, destination });
  const inside = decide({ ...question, to: id, port, dialledPort: hostPort, destination });
  const isFinal =
    atHost.inboundDeniedBy?.rule?.tier === "admin" ||
    inside.mode !== "enforced" ||
    (caller?.id === id && atHost.deniedBy?.end === "source");
  const stopsAtHost = isFinal && !atHost.allowed && (canPass(inside) || !canPass(atHost));
  let verdict = withNote(
    stopsAtHost ? { ...atHost, destination: host } : { ...inside, destination: id },
    `port ${hostPort} of ${host} leads to port ${port} of ${id}`,
  );
  const isNeighbour = caller?.host === host;
  const isProxied = isNeighbour || !addresses.some((each) => isIpv6(each) === isIpv6(hostAddress));
  if (isProxied && !stopsAtHost && inside.rules.length === 0 && !inside.allowed) {
    const remedy = `allow the caller's own address at port ${port} of ${id}`;
    verdict = withNote(verdict, `the rules also decide calls through docker-proxy; ${remedy}`);
  }
  if (!isNeighbour || (!verdict.allowed && verdict.deniedBy?.end !== "source")) return verdict;
  const direct = decide({ ...question, to: id, port, destination: undefined });
  if (direct.allowed === verdict.allowed) return verdict;
  const message = `without docker-proxy, the caller's outbound rules see port ${port} of ${id}; allow both`;
  return withGap(verdict, { kind: "docker-proxy", workload: id, message });
}

function mostOpen(verdicts: readonly ConnectionVerdict[]): ConnectionVerdict | undefined {
  const rank = (verdict: ConnectionVerdict) => openness(verdict) + Number(canPass(verdict));
  return verdicts.toSorted((a, b) => rank(b) - rank(a))[0];
}

function unreachable(question: Question, why: string): ConnectionVerdict {
  const { mode, addresses, destination } = askRules(question);
  const nothing = { uncovered: [], rules: [], gaps: [], alwaysAccept: false };
  return {
    ...nothing,
    ...(destination && { destination }),
    mode,
    addresses,
    allowed: false,
    by: "none",
    ...reasonFor("denied", why),
    notes: [why],
  };
}
