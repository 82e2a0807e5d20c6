/** Other hosts reach a masqueraded container only at its host's address and a published port. */

import { isIpv6 } from "@ringwall/addresses";
import { isWildcardAddress, publishedAddresses, siteOf } from "@ringwall/policy";
import type { PublishedPort, WorkloadRecord } from "@ringwall/wire";
import { hostRoute, isLocalRoute } from "../connections/address-classes.ts";
import { reasonFor } from "../explain/reasons.ts";
import { askRules, type Question, routesAt } from "./question.ts";
import { type ConnectionVerdict, canPass, openness, withGap, withNote } from "./verdict.ts";

type Decide = (question: Question) => ConnectionVerdict;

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
  if (fleet.publishers.has(called.id)) return toHost(question, called.id, site, decide);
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
  container: WorkloadRecord,
  local: readonly string[],
  decide: Decide,
): ConnectionVerdict {
  const { id, host, publishedPorts } = container;
  if (question.destination?.kind === "address")
    return unreachable(
      question,
      `only ${host} knows this address of ${id}; other hosts call a published port`,
    );
  const addresses = routesAt(question, "destination").filter((route) => !local.includes(route));
  const [outer] = question.fleet.find(host);
  const verdicts = publishedPorts
    .filter(({ protocol, port }) => protocol === question.protocol && port === question.port)
    .flatMap((published) => {
      const routes = publishedAddresses(published, outer).flatMap((each) => hostRoute(each) ?? []);
      return routes.length === 0 ? [] : through(question, container, published, routes, decide);
    });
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
  site: string | undefined,
  decide: Decide,
): ConnectionVerdict {
  const dialled = routesAt(question, "destination");
  const matching = (question.fleet.publishers.get(host) ?? []).flatMap((container) =>
    container.publishedPorts
      .filter(
        ({ protocol, hostPort }) => protocol === question.protocol && hostPort === question.port,
      )
      .map((published) => ({ container, published, routes: dialled.filter(listensAt(published)) }))
      .filter(({ routes }) => routes.length > 0),
  );
  const verdict = mostOpen(
    matching
      .filter(({ published }) =>
        published.addresses.some((each) => isIpv6(each) === isIpv6(published.hostAddress)),
      )
      .map(({ container, published, routes }) =>
        through(question, container, published, routes, decide),
      ),
  );
  const id = matching[0]?.container.id;
  const isEnforced =
    id !== undefined &&
    askRules({ ...question, to: id, destination: undefined }).mode === "enforced";
  const dropped = `${host} drops the calls that docker-proxy would carry to ${id}`;
  if (verdict === undefined)
    return isEnforced
      ? unreachable(question, `${dropped}, which has no address in this IP version`)
      : decide(question);
  if (!isEnforced || site !== host || !verdict.allowed) return verdict;
  const message = `${dropped}; on the same host, call that container directly`;
  return withGap(verdict, { kind: "docker-proxy", workload: id, message });
}

function listensAt({ hostAddress }: PublishedPort): (route: string) => boolean {
  const isWildcard = isWildcardAddress(hostAddress);
  return (route) =>
    isWildcard ? isIpv6(route) === isIpv6(hostAddress) : route === hostRoute(hostAddress);
}

/** The host's admin tier decides first. Its other rules count only until the container is enforced. */
function through(
  question: Question,
  { id, host }: WorkloadRecord,
  { port, hostPort }: PublishedPort,
  addresses: readonly string[],
  decide: Decide,
): ConnectionVerdict {
  const destination = { name: host, addresses };
  const atHost = decide({ ...question, to: host, port: hostPort, destination });
  const inside = decide({ ...question, to: id, port, dialledPort: hostPort, destination });
  const isFinal = atHost.inboundDeniedBy?.rule?.tier === "admin" || inside.mode !== "enforced";
  const stopsAtHost = isFinal && !atHost.allowed && (canPass(inside) || !canPass(atHost));
  const verdict = stopsAtHost ? { ...atHost, destination: host } : { ...inside, destination: id };
  return withNote(verdict, `port ${hostPort} of ${host} leads to port ${port} of ${id}`);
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
