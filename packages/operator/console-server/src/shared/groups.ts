import { abbreviateList } from "@ringwall/basics";
import { quoteValue } from "./provider-error.ts";
import type { RoleGroups } from "./roles.ts";

const MAX_LOGGED_GROUPS = 20;

/**
 * Returns the value at a dotted path, such as `realm_access.roles`. A key may have dots of its own,
 * as a client id in Keycloak's `resource_access` does.
 */
export function valueAtPath(value: unknown, path: string): unknown {
  if (typeof value !== "object" || value === null) return undefined;
  const entries = Object.entries(value);
  return (
    entries.find(([key]) => key === path)?.[1] ??
    entries
      .filter(([key]) => path.startsWith(`${key}.`))
      .map(([key, inner]) => valueAtPath(inner, path.slice(key.length + 1)))
      .find((found) => found !== undefined)
  );
}

/**
 * Explains for the log why these groups have no role.
 *
 * A path such as `/engineering` never matches `engineering`. With some providers they are two groups,
 * and anyone who may create a group could give it that name.
 */
export function explainRefusedGroups(groups: readonly string[], granted: RoleGroups): string {
  if (groups.length === 0) return "the provider sent an empty list of groups";
  const received = abbreviateList(groups.map(quoteValue), MAX_LOGGED_GROUPS);
  const problem = `no group of theirs has a role; the provider sent ${received}`;
  const names = [...granted.viewer, ...granted.observer];
  const path = groups.find((group) => names.some((name) => group === `/${name}`));
  if (path === undefined) return problem;
  return `${problem}. To admit ${quoteValue(path)}, list it with its slash in --viewer-groups or --observer-groups`;
}
