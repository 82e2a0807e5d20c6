/**
 * The rules of the port table for an engine's closed bridges. An address without a binding is open at an open
 * container's port, as a second address is, and closed at every other. So a new container stays closed until this table
 * has pinned its address, although the guests' table binds it first.
 */
import { FAMILIES, type Family, familyOf } from "@ringwall/nftables";
import { OPEN_PORT_MARK } from "../table/marks.ts";
import { BOUND_SETS, PORT_SETS } from "./binding-sets.ts";

const OPEN = `@${PORT_SETS.open}`;
const MARK = `meta mark set ${OPEN_PORT_MARK}`;

/** The rules, by their place in the table. */
export type OpenPortRules = Readonly<
  Record<"beforeChecks" | "afterChecks" | "forward" | "output", readonly string[]>
>;

/**
 * Returns the rules that drop what matches, except neighbour discovery. A new container must find its neighbours
 * while it is closed. Otherwise its call fails after three seconds, while a dropped one is repeated.
 */
export function dropExceptDiscovery(family: Family, match: string, why: string): string[] {
  const kinds = family === "ip" ? [""] : [" meta l4proto != 58", " icmpv6 type != 135-136"];
  return kinds.map((kind) => `${match}${kind} counter drop comment "${why}"`);
}

/** Returns the rules for the subnets of such bridges. */
export function openPortRules(subnets: readonly string[]): OpenPortRules {
  const close = (port: "iif" | "oif", field: "saddr" | "daddr", match = "") =>
    subnets.flatMap((subnet) => {
      const [family, address] = [familyOf(subnet), `${familyOf(subnet)} ${field}`];
      const unlisted = `${address} ${subnet} ${address} != @${BOUND_SETS[family]} ${port} != ${OPEN}${match}`;
      return dropExceptDiscovery(family, unlisted, "unlisted container");
    });
  // The guests' table decides broadcasts, and may have left the rest to this table.
  const output = close("oif", "daddr", " ether daddr != ff:ff:ff:ff:ff:ff");
  const families = subnets.length === 0 ? [] : FAMILIES;
  return {
    beforeChecks: close("iif", "saddr"),
    afterChecks: families.map(
      (family) =>
        `iif ${OPEN} iif != @${PORT_SETS.exempt} meta protocol ${family} ${MARK} comment "open container"`,
    ),
    forward: [
      ...output,
      ...families.map(
        (family) =>
          `oif ${OPEN} ${family} daddr != @${BOUND_SETS[family]} ${MARK} accept comment "open container"`,
      ),
    ],
    output,
  };
}
