import { isJsonObject } from "@ringwall/nftables";
import { LOST, SINCE_CHAIN, UPGRADED_CHAIN } from "./inbound-layout.ts";
import { countPackets } from "./parse-flow-table.ts";

/**
 * Released layouts of the flow table whose sets the current layout declares unchanged, with their numbers of
 * rules and base chains. When a release's layout changes, add that layout here.
 */
const RELEASED_LAYOUTS = [{ layout: "72830455", rules: 66, hooks: 4 }] as const;

/**
 * True if `json`, printed by `nft -n -j list table`, is an intact flow table of an earlier release. New rules can
 * then replace the old ones while the sets keep their members, so that an upgrade leaves no gap in the flow data.
 * A table that has counted a loss does not qualify, because replacing its rules would erase that count.
 */
export function isUpgradable(json: string): boolean {
  const document: unknown = JSON.parse(json);
  const list = isJsonObject(document) && Array.isArray(document.nftables) ? document.nftables : [];
  const all = (kind: string) =>
    list.map((entry) => (isJsonObject(entry) ? entry[kind] : undefined)).filter(isJsonObject);
  const chains = all("chain");
  const rules = all("rule");
  const hasChain = (prefix: string) => chains.some(({ name }) => String(name).startsWith(prefix));
  const hooks = chains.filter(({ hook }) => hook !== undefined).length;
  return (
    !hasChain(UPGRADED_CHAIN) &&
    rules.every(({ comment, expr }) => comment !== LOST || countPackets(expr) === 0) &&
    RELEASED_LAYOUTS.some(
      (released) =>
        hasChain(`${SINCE_CHAIN}${released.layout}_`) &&
        released.rules === rules.length &&
        released.hooks === hooks,
    )
  );
}
