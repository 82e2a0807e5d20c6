import { OperatorError } from "@ringwall/basics";
import { type ConfigTree, idOf, type Operator, timeText } from "@ringwall/client";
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
    role === undefined ? "role not shown in credentials of 0.7.0 or earlier" : `role ${role}`,
    scope && `scope ${scope.selector}`,
    scope?.namespaces.length && `namespaces ${scope.namespaces.join(" ")}`,
    claims.exp !== undefined && `until ${timeText(new Date(claims.exp * 1000).toISOString())}`,
  ]
    .filter(Boolean)
    .join(", ");
}

/**
 * Finds out whether the caller commits as an author or as an operator. Returns undefined for lower
 * roles, and if the control plane does not answer.
 *
 * Older credentials do not name their role, so this makes two calls that change nothing. NATS itself
 * refuses them for lower roles, which leaves no refusal in the audit log.
 */
export async function probeCommitRole(
  operator: Operator,
  { commit, environment }: ConfigTree,
): Promise<"author" | "operator" | undefined> {
  const isOperator = await isPermitted(operator.call("audit.list", { limit: 1 }));
  if (isOperator !== false) return isOperator && "operator";
  const expectedParent = commit === undefined ? new Uint8Array() : idOf(commit);
  const request = { expectedParent, environment, message: "check the role", dryRun: true };
  return (await isPermitted(operator.call("config.commit", request))) ? "author" : undefined;
}

async function isPermitted(call: Promise<unknown>): Promise<boolean | undefined> {
  try {
    await call;
    return true;
  } catch (error) {
    if (!(error instanceof OperatorError) || error.code === "interrupted") throw error;
    return error.code === "denied" ? false : undefined;
  }
}
