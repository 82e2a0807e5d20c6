/**
 * An author with a scope may change a path only if every version of its document is within that
 * scope. Selectors are compared with each other, not with today's workloads, so that a document
 * stays within the scope whatever labels workloads get later.
 */
import { isServiceKey, parseServiceKey } from "@ringwall/endpointmeta";
import { formatSelector, implies, parseSelector, type SelectorSpec } from "@ringwall/labels";
import { serviceOf } from "@ringwall/routes";
import { NAMESPACE_LABEL } from "../cluster/labels.ts";
import {
  type DocumentKind,
  documentPath,
  documentText,
  pathOf,
  readPath,
} from "../documents/document.ts";
import type { Configuration, ConnectionTestSpec, PartySpec, TrafficRouteSpec } from "../model.ts";
import {
  type DocumentVersions,
  definitionPaths,
  type Restriction,
  rulesetsOf,
} from "./document-versions.ts";

/** What an author's credentials are limited to. */
export interface AuthorScope {
  /** The workloads whose rules the author writes, as a selector's text. */
  readonly selector: string;
  /** Further namespaces whose services the author routes, besides those that the selector covers. */
  readonly namespaces: readonly string[];
}

/** The inputs of `findOutOfScope`. */
export interface ScopeQuestion {
  readonly scope: AuthorScope;
  readonly versions: DocumentVersions;
  /** Decides about an existing service or address group that no ruleset names. */
  readonly ownsUnused: (path: string) => boolean;
}

const SCOPED_KINDS: ReadonlySet<string | undefined> = new Set<DocumentKind>([
  "Ruleset",
  "Service",
  "AddressGroup",
  "TrafficRoute",
  "ConnectionTests",
]);

/**
 * Returns those of `paths` that are outside an author's scope. Guardrails within the scope are left
 * to `findOperatorOnly`. Throws LabelsError if the scope's selector is malformed.
 */
export function findOutOfScope(paths: readonly string[], question: ScopeQuestion): Restriction[] {
  const { lost, invalid } = question.versions;
  const foreign = findForeignDocuments(question);
  const unused = findUnusedDefinitions(question.versions.existing);
  const reasonOf = (path: string): string | undefined => {
    if (!SCOPED_KINDS.has(readPath(path)?.kind)) return `${path}, which belongs to no scope`;
    if (lost.has(path) || invalid.has(path)) return `${path}, of which a version can't be read`;
    const isUnowned = !foreign.has(path) && unused.has(path) && !question.ownsUnused(path);
    const why = isUnowned ? "which someone else wrote and no ruleset uses" : foreign.get(path);
    return why && `${documentText(path)}, ${why}`;
  };
  return paths.flatMap((path) => {
    const reason = reasonOf(path);
    return reason === undefined ? [] : [{ path, reason }];
  });
}

/** Says why a document is outside the scope, by path. */
function findForeignDocuments({ scope, versions }: ScopeQuestion): Map<string, string> {
  const selector = parseSelector(scope.selector);
  const foreign = new Map<string, string>();
  for (const spec of rulesetsOf(versions).filter((each) => !implies(each.scope, selector))) {
    foreign.set(documentPath("Ruleset", spec.name), `whose scope is ${formatSelector(spec.scope)}`);
    for (const path of definitionPaths(spec)) foreign.set(path, `which ruleset ${spec.name} uses`);
  }
  const ownsNamespace = (name: string): boolean =>
    scope.namespaces.includes(name) || implies({ [NAMESPACE_LABEL]: [name] }, selector);
  for (const { routes, connectionTests = [] } of versions.configurations) {
    for (const spec of routes) {
      const service = findForeignService(spec, ownsNamespace);
      if (service === undefined) continue;
      const why = `whose service "${service}" is outside the scope's namespaces`;
      foreign.set(pathOf({ kind: "TrafficRoute", spec }), why);
    }
    for (const { name, tests } of connectionTests) {
      const index = tests.findIndex((test) => !isOwnTest(test, selector));
      if (index < 0) continue;
      const why = `whose tests[${index}] depends on rules outside the scope`;
      foreign.set(documentPath("ConnectionTests", name), why);
    }
  }
  return foreign;
}

/** The splits count too, or a route could send all its callers to another team's service. */
function findForeignService(
  { destinations, split }: TrafficRouteSpec,
  ownsNamespace: (name: string) => boolean,
): string | undefined {
  return [...destinations, ...split.map(({ tags }) => tags)]
    .map((tags) => serviceOf(tags) ?? "")
    .find((name) => !isServiceKey(name) || !ownsNamespace(parseServiceKey(name).namespace));
}

/**
 * A failing test refuses everyone's commits. Its verdict depends on the rules of both ends, so
 * neither end may be able to include another team's workload.
 */
function isOwnTest({ from, to }: ConnectionTestSpec, selector: SelectorSpec): boolean {
  const isOwn = ({ workloads }: PartySpec): boolean =>
    workloads !== undefined && implies(workloads, selector);
  return [from, to].some(isOwn) && [from, to].every((party) => isOwn(party) || party.outside);
}

function findUnusedDefinitions(configurations: readonly Configuration[]): Set<string> {
  const unused = new Set(
    configurations.flatMap(({ services, addressGroups }) => [
      ...services.map(({ name }) => documentPath("Service", name)),
      ...addressGroups.map(({ name }) => documentPath("AddressGroup", name)),
    ]),
  );
  const rulesets = configurations.flatMap((each) => each.rulesets);
  for (const path of rulesets.flatMap(definitionPaths)) unused.delete(path);
  return unused;
}
