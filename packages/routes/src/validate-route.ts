import type { Route, Split } from "./model.ts";
import { SERVICE_TAG, selectorMatches, serviceOf, sortedKeys, type Tags } from "./tags.ts";

/**
 * Stable codes of route validation errors.
 * - `need-one`: a list is empty
 * - `need-tag`: a selector has no tags
 * - `no-service`: the service tag is missing
 * - `only-service`: a destination is not exactly one service tag
 * - `tag-forbidden`: a destination has a tag other than the service tag
 * - `empty`: a key or value is empty
 * - `weight-zero`: the weights sum to 0
 * - `fallback-weight`: a fallback has a weight
 * - `fallback-order`: a fallback is not after all weighted splits
 * - `fallback-unreachable`: an earlier split has all endpoints of a fallback
 */
export type RouteFindingCode =
  | "need-one"
  | "need-tag"
  | "no-service"
  | "only-service"
  | "tag-forbidden"
  | "empty"
  | "weight-zero"
  | "fallback-weight"
  | "fallback-order"
  | "fallback-unreachable";

/** One validation error of an authored route. */
export interface RouteFinding {
  /** Location in the route, for example `sources[0]["region"]` or `split[1].tags`. */
  readonly path: string;
  readonly code: RouteFindingCode;
  /** What is wrong and what to write instead. */
  readonly message: string;
}

/** The lists of a route as read from a document. A missing list counts as empty. */
export type RouteLists = Partial<Pick<Route, "sources" | "destinations" | "split">>;

const MESSAGES: Readonly<Record<RouteFindingCode, string>> = {
  "need-one": "is empty; at least one is needed",
  "need-tag": "has no tags; at least one is needed",
  "no-service": `has no ${SERVICE_TAG} tag; name a service`,
  "only-service": `must be exactly one ${SERVICE_TAG} tag`,
  "tag-forbidden": `is not allowed; a destination has only the ${SERVICE_TAG} tag`,
  empty: "is empty; keys and values must not be empty",
  "weight-zero": "has weights that sum to 0; give at least one split a weight above 0",
  "fallback-weight": "is not allowed; a fallback gets all calls or none, so remove the weight",
  "fallback-order": "is a fallback, and must come after all splits with a weight",
  "fallback-unreachable":
    "match only endpoints of an earlier split, so this fallback would never get a call",
};

/**
 * Returns every validation error of a route, in list order and then by key. A valid route has:
 * - at least one source, each with a service tag, or with `allowsLabelSources`, any tag;
 * - at least one destination, each with only the service tag;
 * - at least one split, each with a service tag, and a total weight above 0;
 * - its fallbacks last, each without a weight, and with endpoints that no earlier split has;
 * - no empty keys or values.
 */
export function validateRoute(
  route: RouteLists,
  { allowsLabelSources = false } = {},
): RouteFinding[] {
  const { sources = [], destinations = [], split = [] } = route;
  const findings = [
    ...listFindings("sources", sources.length),
    ...sources
      .flatMap((tags, at) => tagFindings(`sources[${at}]`, tags))
      .filter(({ code }) => code !== "no-service" || !allowsLabelSources),
    ...listFindings("destinations", destinations.length),
    ...destinations.flatMap((tags, at) => destinationFindings(`destinations[${at}]`, tags)),
    ...listFindings("split", split.length),
    ...split.flatMap((each, at) => [
      ...tagFindings(`split[${at}].tags`, each.tags),
      ...(each.fallback ? fallbackFindings(each, at, split) : []),
    ]),
  ];
  if (split.length > 0 && split.every(({ weight, fallback }) => weight === 0 || fallback)) {
    findings.push(finding("split", "weight-zero"));
  }
  return findings;
}

function fallbackFindings(
  { weight, tags }: Split,
  at: number,
  split: readonly Split[],
): RouteFinding[] {
  const path = `split[${at}]`;
  const isEarly = split.slice(at).some(({ fallback }) => !fallback);
  const isCovered = split
    .slice(0, at)
    .filter((earlier) => earlier.weight > 0 || earlier.fallback)
    .some((each) => serviceOf(each.tags) === serviceOf(tags) && selectorMatches(each.tags, tags));
  return [
    ...(weight === 0 ? [] : [finding(`${path}.weight`, "fallback-weight")]),
    ...(isEarly ? [finding(path, "fallback-order")] : []),
    ...(isCovered ? [finding(`${path}.tags`, "fallback-unreachable")] : []),
  ];
}

function listFindings(path: string, length: number): RouteFinding[] {
  return length === 0 ? [finding(path, "need-one")] : [];
}

function tagFindings(path: string, tags: Tags): RouteFinding[] {
  const keys = sortedKeys(tags);
  return [
    ...(keys.length === 0 ? [finding(path, "need-tag")] : []),
    ...keys.flatMap((key) => emptyFindings(path, key, tags)),
    ...serviceFindings(path, tags),
  ];
}

function destinationFindings(path: string, tags: Tags): RouteFinding[] {
  const keys = sortedKeys(tags);
  const only = keys.length === 1 && keys[0] === SERVICE_TAG;
  return [
    ...(only ? [] : [finding(path, "only-service")]),
    ...keys.flatMap((key) => [
      ...(key === SERVICE_TAG ? [] : [finding(tagPath(path, key), "tag-forbidden")]),
      ...emptyFindings(path, key, tags),
    ]),
    ...serviceFindings(path, tags),
  ];
}

function emptyFindings(path: string, key: string, tags: Tags): RouteFinding[] {
  return [
    ...(key === "" ? [finding(path, "empty")] : []),
    ...(tags[key] === "" ? [finding(tagPath(path, key), "empty")] : []),
  ];
}

function serviceFindings(path: string, tags: Tags): RouteFinding[] {
  return serviceOf(tags) === undefined ? [finding(path, "no-service")] : [];
}

function tagPath(path: string, key: string): string {
  return `${path}[${JSON.stringify(key)}]`;
}

function finding(path: string, code: RouteFindingCode): RouteFinding {
  return { path, code, message: `${path} ${MESSAGES[code]}` };
}
