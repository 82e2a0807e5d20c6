/** Inside a cluster, a pod can see another source address than the caller's usual one. */

import { isIpv6 } from "@ringwall/addresses";
import { containsCidr, isCidr } from "@ringwall/policy";
import { readNodeNetwork, type Tunnel, type WorkloadRecord } from "@ringwall/wire";
import { hostRoute } from "../connections/address-classes.ts";
import { reasonFor } from "../explain/reasons.ts";
import { type Decide, type Question, routesAt } from "./question.ts";
import { type ConnectionVerdict, withGap, withNote } from "./verdict.ts";

/** Returns the tunnels through which a node reaches any of these addresses. */
export function tunnelsTo(
  node: WorkloadRecord | undefined,
  addresses: readonly string[],
): Tunnel[] {
  const routes = addresses.flatMap((address) => hostRoute(address) ?? []);
  return readNodeNetwork(node?.attributes).tunnels.filter(
    ({ prefix }) => isCidr(prefix) && routes.some((route) => containsCidr(prefix, route)),
  );
}

/** Returns the verdict for the source that a pod on another node sees. */
export function withClusterSources(question: Question, decide: Decide): ConnectionVerdict {
  const { fleet, from, to } = question;
  const [caller, called] = [fleet.recordOf(from), fleet.recordOf(to)];
  const node = caller?.node || caller?.id;
  if (!caller || !node || !called?.node || called.node === node) return decide(question);
  const destinations = routesAt(question, "destination");
  const tunnelled = tunnelsTo(fleet.records.get(node), destinations).flatMap(
    ({ source }) => hostRoute(source) ?? [],
  );
  const asNode = (addresses: readonly string[]) =>
    decide({ ...question, source: { name: node, addresses } });
  if (caller.id === node) {
    // An address as the source asks about that address.
    if (from !== node || tunnelled.length === 0) return decide(question);
    const note = `${node} calls through its tunnel, from ${tunnelled.join(" and ")}`;
    return withNote(asNode(tunnelled), note);
  }
  const own = decide(question);
  const { masqueradesServices } = readNodeNetwork(fleet.records.get(node)?.attributes);
  if (!question.isThroughKubeProxy || !masqueradesServices) return own;
  const outer = tunnelled.length > 0 ? tunnelled : fleet.outerRoutes(node, destinations);
  const seen = asNode(
    outer.filter((each) => destinations.some((to) => isIpv6(to) === isIpv6(each))),
  );
  const message = `kube-proxy on ${node} has --masquerade-all, so ${called.id} sees the address of ${node}`;
  if (seen.allowed === own.allowed) return withNote(own, message);
  const verdict = seen.allowed
    ? { ...seen, by: "masquerade" as const, ...reasonFor("passes", message) }
    : seen;
  return withGap(verdict, { kind: "masquerade", workload: caller.id, message });
}
