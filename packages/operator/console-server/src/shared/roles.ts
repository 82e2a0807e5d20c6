import { matches, roles } from "@ringwall/keys";

/** The roles of signed-in users. Only observers see flows. */
export type ConsoleRole = "viewer" | "observer";

/** The provider's groups that have each role. */
export type RoleGroups = Readonly<Record<ConsoleRole, readonly string[]>>;

const PREFIX = "rw";
const ROLES = roles(PREFIX);

/** Returns the highest role that one of a user's groups has, or undefined if none has a role. */
export function roleOf(groups: readonly string[], granted: RoleGroups): ConsoleRole | undefined {
  return (["observer", "viewer"] as const).find((role) =>
    granted[role].some((group) => groups.includes(group)),
  );
}

/** Returns whether NATS would let a key of this role call `verb`. */
export function mayCall(role: ConsoleRole, verb: string): boolean {
  return ROLES[role].publish.some((pattern) => matches(pattern, `${PREFIX}.api.${verb}`));
}
