import { OperatorError } from "@ringwall/basics";
import { type ConfigTree, idOf, type Operator } from "@ringwall/client";
import type { Signer } from "@ringwall/declared";
import { type AuthorScope, readScope, readToken } from "@ringwall/keys";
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

/**
 * Finds out whether the caller commits as an author or as an operator. Returns undefined for lower
 * roles, and if the control plane does not answer.
 *
 * Credentials do not name their role, so this makes two calls that change nothing. NATS itself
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
