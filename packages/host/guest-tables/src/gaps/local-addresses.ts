/**
 * Decides which addresses no other machine sees. Other hosts forget such an address, so it counts as
 * local only beyond doubt. `findTranslation` errs the other way, because it only causes a warning.
 */
import { prefixMatcher } from "@ringwall/addresses";
import { type HostNetwork, isPrivate } from "@ringwall/host-network";
import { evaluateNat, familyOf, MAX_DEPTH, type Match, type NatHook } from "@ringwall/nftables";

/**
 * - `local`: the host masquerades all of its unicast packets that leave the host.
 * - `visible`: other machines may see the address.
 * - `undecided`: the host has no route to it yet, or its rules cannot be read.
 */
export type Locality = "local" | "visible" | "undecided";

/** What decides the locality of a host's guests. */
export interface HostNat extends Pick<HostNetwork, "routes" | "links" | "bridges"> {
  readonly hooks: readonly NatHook[];
  /** False if the host may have rules that cannot be read. Default: true. */
  readonly isComplete?: boolean;
}

/** The fate of a packet in a chain. With `escapes`, it may be accepted untranslated. */
type Outcome = "translated" | "escapes" | "returns";

const GUEST_LINKS: ReadonlySet<string> = new Set(["veth", "tun", "netkit"]);
const isNotUnicast = prefixMatcher(["224.0.0.0/3", "ff00::/8"]);

export async function findLocality(address: string, host: HostNat): Promise<Locality> {
  const route = host.routes.lookUp(address);
  if (route === undefined) return "undecided";
  const { device, hasGateway, isHostRoute } = route;
  if (hasGateway || !isPrivateLink(device, isHostRoute, host)) return "visible";
  const staysHere = (prefix: string) => {
    const other = host.routes.lookUp(prefix);
    // A prefix that merely begins with a host route is not covered by it.
    const isOnLink = other?.device === device && !other.hasGateway && !other.isHostRoute;
    return isOnLink || isNotUnicast(prefix);
  };
  const test = (match: Match) =>
    match.field === "destination" &&
    match.values.every((value) => !value.includes("-") && staysHere(value))
      ? match.isNegated
      : evaluateNat(match, { address, device, isOnUplink: false });
  for (const hook of host.hooks) {
    if (hook.family !== "inet" && hook.family !== familyOf(address)) continue;
    if ((await follow(hook, hook.chain, test, 0)) === "translated") return "local";
  }
  return host.isComplete === false ? "undecided" : "visible";
}

/** True if the link's only way out is the host. A bridge with a NIC or a tunnel spans machines. */
function isPrivateLink(device: string, isHostRoute: boolean, host: HostNat): boolean {
  if (host.routes.uplinks.includes(device)) return false;
  const kind = host.links.find(({ name }) => name === device)?.kind ?? "";
  return isPrivate(host.bridges.get(device)) || (isHostRoute && GUEST_LINKS.has(kind));
}

/** `test` returns undefined for a condition that only some packets meet. */
async function follow(
  hook: NatHook,
  chain: string,
  test: (match: Match) => boolean | undefined,
  depth: number,
): Promise<Outcome> {
  if (depth > MAX_DEPTH) return "escapes";
  let mayHaveReturned = false;
  for (const { matches, action } of await hook.rulesOf(chain)) {
    const results = matches.map(test);
    if (results.includes(false) || action.kind === "drop") continue;
    const isCertain = !results.includes(undefined);
    if (action.kind === "accept" || action.kind === "unknown") return "escapes";
    let outcome: Outcome = action.kind === "translate" ? "translated" : "returns";
    if ("chain" in action) outcome = await follow(hook, action.chain, test, depth + 1);
    if (outcome === "escapes") return outcome;
    if (outcome === "returns" && action.kind === "jump") continue;
    mayHaveReturned ||= outcome === "returns";
    if (isCertain) return mayHaveReturned ? "returns" : "translated";
  }
  return "returns";
}
