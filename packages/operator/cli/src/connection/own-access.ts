import type { Access } from "@ringwall/changes";
import { timeText } from "@ringwall/client";
import { readRole, readScope, readToken } from "@ringwall/keys";
import type { Globals } from "../globals.ts";
import { findContext } from "./context.ts";

/** A command with a connection of its own reads no credentials. */
interface Login {
  readonly context: { readonly connect?: unknown };
  readonly globals: Globals;
}

/** The access of a command without credentials. */
export const NO_ACCESS: Access = { signer: { author: "", scope: "" } };

const COMMIT_ROLES: Readonly<Record<string, Access["commitRole"]>> = {
  author: "author",
  operator: "operator",
  admin: "operator",
};

/** Returns what the session's credentials say about their holder. */
export function readAccess({ context, globals }: Login): Access {
  if (context.connect !== undefined) return NO_ACCESS;
  const claims = readToken(findContext(globals).keys().token, 0);
  const [scope, role] = [readScope(claims), readRole(claims)];
  return {
    signer: { author: claims.name, scope: scope?.selector ?? "" },
    scope,
    commitRole: COMMIT_ROLES[role ?? ""],
  };
}

/** Says who the session's credentials belong to, and what they may do. Undefined without any. */
export function describeHolder({ context, globals }: Login): string | undefined {
  if (context.connect !== undefined) return undefined;
  const claims = readToken(findContext(globals).keys().token, 0);
  const scope = readScope(claims);
  const role = readRole(claims) ?? (scope && "author");
  return [
    claims.name,
    `role ${role ?? "unknown"}`,
    scope && `scope ${scope.selector}`,
    scope?.namespaces.length && `namespaces ${scope.namespaces.join(" ")}`,
    claims.exp !== undefined && `until ${timeText(new Date(claims.exp * 1000).toISOString())}`,
  ]
    .filter(Boolean)
    .join(", ");
}
