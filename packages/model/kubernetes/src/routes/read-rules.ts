/** Finds the backendRefs that get a route's calls. Throws UntranslatableError for a route that needs more than weights. */
import { readFields, readList, UntranslatableError } from "../policies/fields.ts";
import { asObject, type Json } from "../workloads/json.ts";

/** `useDefaultGateways` adds only Gateways as parents. */
const COMMON_FIELDS = ["parentRefs", "rules", "useDefaultGateways"];

/** Reads the spec of a TCPRoute or UDPRoute. */
export function readBackendRefs(value: unknown): readonly unknown[] {
  const rules = readList(readFields(value, "spec", COMMON_FIELDS).rules, "rules");
  // v1alpha2 allows several rules, but has no way to choose between them.
  if (rules.length !== 1) {
    throw new UntranslatableError(`a route must have 1 rule, but this one has ${rules.length}`);
  }
  return readList(
    readFields(rules[0], "rules", ["name", "backendRefs"]).backendRefs,
    "backendRefs",
  );
}

/** Reads the spec of an HTTPRoute. Its hostnames mean nothing for a Service, as GEP-1294 asks. */
export function readHttpBackendRefs(value: unknown): readonly unknown[] {
  const spec = readFields(value, "spec", [...COMMON_FIELDS, "hostnames"]);
  const rules = readList(spec.rules, "rules");
  // Of rules that match alike, the first gets every request.
  const [first = []] = rules.map((rule) => readHttpRule(rule, rules.length === 1));
  // A mesh sends such a route's calls to the parent. Refusing them, as for a TCPRoute, would break them.
  if (first.length === 0)
    throw new UntranslatableError("the route has no backendRefs, so it has no weights");
  return first;
}

function readHttpRule(value: unknown, isOnlyRule: boolean): Json[] {
  const rule = readFields(value, "rules", [
    "name",
    "matches",
    "filters",
    "timeouts",
    "backendRefs",
  ]);
  const matches = readList(rule.matches, "matches");
  const narrow = matches.filter((match) => !matchesEveryRequest(match));
  // A narrower match beside a general one matters only if it takes requests from another rule.
  const isHarmless = isOnlyRule && narrow.length < matches.length;
  if (narrow.length > 0 && !isHarmless) throw needsRequests("matches");
  if (readList(rule.filters, "filters").length > 0) throw needsRequests("filters");
  const timeouts = readFields(rule.timeouts, "timeouts", ["request", "backendRequest"]);
  if (!Object.values(timeouts).every(isUnlimited)) throw needsRequests("timeouts");
  return readList(rule.backendRefs, "backendRefs").map((ref) => {
    const { filters, ...rest } = asObject(ref);
    if (readList(filters, "filters").length > 0) throw needsRequests("filters");
    return rest;
  });
}

/** The API server fills in the prefix `/` where a match has no path, and Flagger writes it. */
function matchesEveryRequest(value: unknown): boolean {
  const match = readFields(value, "matches", ["path", "headers", "queryParams", "method"]);
  const path = readFields(match.path, "path", ["type", "value"]);
  const isEveryPath = (path.type ?? "PathPrefix") === "PathPrefix" && (path.value ?? "/") === "/";
  const lists = [readList(match.headers, "headers"), readList(match.queryParams, "queryParams")];
  return isEveryPath && match.method === undefined && lists.every(({ length }) => length === 0);
}

/** Zero turns a timeout off. Flagger can write an empty text for one that is not set. */
function isUnlimited(duration: unknown): boolean {
  return typeof duration === "string" && /^(?:0+(?:h|m|s|ms))*$/.test(duration);
}

function needsRequests(field: string): UntranslatableError {
  return new UntranslatableError(
    `Ringwall splits by connection, not by request, so it cannot apply ${field}`,
  );
}
