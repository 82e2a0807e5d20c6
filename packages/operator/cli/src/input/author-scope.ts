import { OperatorError } from "@ringwall/basics";
import { readSelector } from "@ringwall/client";
import { isServiceKey } from "@ringwall/endpointmeta";
import type { AuthorScope, PersonRole } from "@ringwall/keys";
import { formatSelector, hasPositiveTerm } from "@ringwall/labels";

/** The scope is part of the header that signs each request, which may take 2 KiB. */
const MAX_SCOPE_CHARACTERS = 500;

/** The options of `operator add` that make up a scope. */
export interface ScopeOptions {
  readonly role: PersonRole;
  readonly scope?: string;
  readonly namespaces?: readonly string[];
}

/** Returns the scope that the options ask for, if any. Throws OperatorError. */
export function readAuthorScope(options: ScopeOptions): AuthorScope | undefined {
  const { role, scope: text, namespaces = [] } = options;
  if (text === undefined) {
    if (namespaces.length > 0) throw new OperatorError("usage", "--namespaces requires --scope");
    return undefined;
  }
  if (role !== "author") throw new OperatorError("usage", "--scope requires --role author");
  const selector = readSelector(text);
  if (!hasPositiveTerm(selector))
    throw new OperatorError("usage", "--scope needs a selector, such as team=search");
  const invalid = namespaces.find((name) => !isServiceKey(`${name}/service`));
  if (invalid !== undefined) {
    const message = `"${invalid}" is not a valid namespace: 1 to 63 of a-z, 0-9 and -`;
    throw new OperatorError("usage", message);
  }
  const scope = { selector: formatSelector(selector), namespaces: [...new Set(namespaces)] };
  // Each namespace is a tag of its own.
  const size =
    scope.selector.length + scope.namespaces.map((name) => `"namespace:${name}",`).join("").length;
  if (size > MAX_SCOPE_CHARACTERS) {
    const message = `the scope takes ${size} characters; the limit is ${MAX_SCOPE_CHARACTERS}`;
    throw new OperatorError("usage", message, { hint: "give the workloads a common label" });
  }
  return scope;
}
