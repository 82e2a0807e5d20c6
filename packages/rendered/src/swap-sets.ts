import { type BodyManifest, type RuleManifest, toHex } from "@ringwall/wire";

/** Replaces sets in every rule and split. `swaps` has each new digest by the old one in hex. */
export function swapSets(
  manifest: BodyManifest,
  swaps: ReadonlyMap<string, RuleManifest["peers"]>,
): BodyManifest {
  const swapPeers = (rule: RuleManifest): RuleManifest => {
    const peers = swaps.get(toHex(rule.peers));
    return peers === undefined ? rule : { ...rule, peers };
  };
  return {
    ...manifest,
    rules: manifest.rules.map(swapPeers),
    orderedRules: manifest.orderedRules.map((rule) => {
      const match = rule.match && swapPeers(rule.match);
      return match === rule.match ? rule : { ...rule, match };
    }),
    routes: manifest.routes.map((route) => ({
      ...route,
      splits: route.splits.map((split) => ({
        ...split,
        endpoints: swaps.get(toHex(split.endpoints)) ?? split.endpoints,
      })),
    })),
  };
}
