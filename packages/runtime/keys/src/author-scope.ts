/**
 * An author's scope is in the tags of its user JWT, which the role's key signs.
 *
 * The role permits commits only through a template, which NATS fills from one of these tags. A
 * service that knows no scopes reads the template literally, and so refuses the commit instead of
 * ignoring the scope.
 */
import { type Claims, tagValues } from "./token.ts";

/** What an author's credentials are limited to. */
export interface AuthorScope {
  /** The workloads whose rules the author writes, as a selector's text. */
  readonly selector: string;
  /** Further namespaces whose services the author routes, besides those that the selector covers. */
  readonly namespaces: readonly string[];
}

/** The role whose key signs the credentials of authors with a scope. */
export const SCOPED_AUTHOR = "scoped-author";

const TEMPLATE = "{{tag(scoped)}}";
const VERB = "commit";

/** The operation `config.commit`, as the role of authors with a scope names it. */
export const SCOPED_COMMIT = `config.${TEMPLATE}`;

/** Returns the tags of a user JWT that has this scope. */
export function scopeTags({ selector, namespaces }: AuthorScope): string[] {
  return [`scoped:${VERB}`, `scope:${selector}`, ...namespaces.map((name) => `namespace:${name}`)];
}

/** Returns the scope in a user JWT, if it has one. */
export function readScope(claims: Claims): AuthorScope | undefined {
  const [selector] = tagValues(claims, "scope");
  const namespaces = tagValues(claims, "namespace");
  return selector === undefined ? undefined : { selector, namespaces };
}

/** Fills the template in a role's permissions. Only for a sender whose scope will be checked. */
export function withScopedCommit(publish: readonly string[]): string[] {
  return publish.map((pattern) => pattern.replace(TEMPLATE, VERB));
}
