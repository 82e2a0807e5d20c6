import { timeText } from "@ringwall/client";
import type { Signer } from "@ringwall/declared";
import { type AuthorScope, readRole, readScope, readToken } from "@ringwall/keys";
import type { Session } from "../session.ts";
import { findContext } from "./context.ts";

/** Returns the scope in the session's credentials, if they have one. */
export function readOwnScope({ context, globals }: Session): AuthorScope | undefined {
  if (context.connect !== undefined) return undefined;
  return readScope(readToken(findContext(globals).keys().token, 0));
}

/** Returns the name and the scope in the session's credentials. */
export function readSigner({ context, globals }: Session): Signer {
  if (context.connect !== undefined) return { author: "", scope: "" };
  const claims = readToken(findContext(globals).keys().token, 0);
  return { author: claims.name, scope: readScope(claims)?.selector ?? "" };
}

/** Says who the session's credentials belong to, and what they may do. Undefined without any. */
export function describeHolder({ context, globals }: Session): string | undefined {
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

/**
 * Tells whether the session's credentials commit as an author or as an operator. Returns undefined for
 * lower roles, and for credentials that do not name their role.
 */
export function readCommitRole({ context, globals }: Session): "author" | "operator" | undefined {
  if (context.connect !== undefined) return undefined;
  const role = readRole(readToken(findContext(globals).keys().token, 0));
  if (role === "operator" || role === "admin") return "operator";
  return role === "author" ? role : undefined;
}
