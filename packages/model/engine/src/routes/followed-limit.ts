import { compareBytes } from "@ringwall/byte-order";
import { LIMITS } from "@ringwall/policy";

/** The number of splits and endpoints of a followed route, and the namespace of its objects. */
export interface FollowedSize {
  readonly namespace: string;
  readonly size: number;
}

/**
 * Returns the namespaces whose followed routes a pod's policy leaves to kube-proxy, so that the others fit
 * the limit. The largest go first, so that no tenant can displace a smaller one.
 */
export function oversizedNamespaces(routes: readonly FollowedSize[]): ReadonlySet<string> {
  const sizes = new Map<string, number>();
  for (const { namespace, size } of routes)
    sizes.set(namespace, size + (sizes.get(namespace) ?? 0));
  const oversized = new Set<string>();
  let total = 0;
  for (const [namespace, size] of [...sizes].sort(
    ([a, x], [b, y]) => x - y || compareBytes(a, b),
  )) {
    total += size;
    if (total > LIMITS.followedEndpoints) oversized.add(namespace);
  }
  return oversized;
}
