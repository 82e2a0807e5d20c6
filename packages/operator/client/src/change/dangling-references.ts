import { type FindingLine, OperatorError } from "@ringwall/basics";
import { LabelIndex } from "@ringwall/engine";
import { formatSelector, matches, selectorTerms } from "@ringwall/labels";
import {
  authoredRules,
  type ClusterServiceSpec,
  type Configuration,
  type ContainersSpec,
  effectiveWorkloads,
  grantIdOf,
  hasClusterRoutes,
  isClusterRuleset,
  isHealth,
  isHostedPod,
  mayHostContainers,
  pathOf,
  type RulesetSpec,
  readTree,
  type SelectorSpec,
  servingTags,
  sliceRows,
} from "@ringwall/policy";
import {
  callerInbounds,
  dataplaneMatches,
  inboundTags,
  SERVICE_TAG,
  splitShares,
  type Tags,
  tagsText,
  WILDCARD,
} from "@ringwall/routes";
import { memoize } from "@ringwall/wire";
import type { FleetSnapshot } from "../fleet/fleet.ts";
import { unmatchedText } from "../fleet/unmatched.ts";
import { listClusterServices } from "../routes/endpoint-views.ts";
import { textOf } from "../text/bytes.ts";
import type { Comparison } from "./before-after.ts";
import type { Put } from "./change.ts";

type Fleet = Pick<FleetSnapshot, "workloads">;

/** A dangling reference: a selector, workload or service that currently matches nothing. */
export interface DanglingReference {
  /** Path of the document within its layer. */
  readonly unit: string;
  /** Field path within the document. */
  readonly path: string;
  readonly rule:
    | "selector-unmatched"
    | "workload-missing"
    | "service-unserved"
    | "service-uncalled"
    | "only-pods"
    | "split-unserved";
  readonly message: string;
}

/** Maps a document field to its local file and line; undefined if it has no local file. */
export type LocateUnit = (
  unit: string,
  path: string,
) => { readonly file: string; readonly line: number } | undefined;

/**
 * Returns warnings for selectors, workloads, services and splits in the applied documents that
 * currently match nothing. They may be intended, since workloads come and go, but a typo looks the
 * same. The commit is already stored, so an unreadable registry or Ctrl-C yields a warning rather
 * than an error.
 */
export async function findDanglingReferences(
  comparison: Comparison,
  puts: readonly Put[],
  locate: LocateUnit,
): Promise<FindingLine[]> {
  const { configuration } = readTree(
    puts.map(({ layer, path, bytes }) => ({
      layer,
      path,
      text: textOf(bytes),
    })),
  );
  let estate: Fleet;
  let services: readonly ClusterServiceSpec[];
  try {
    const { operator } = comparison;
    const { after, workloads } = await comparison.withWorkloads();
    estate = { workloads: effectiveWorkloads(after, workloads) };
    services = hasClusterRoutes(configuration) ? await listClusterServices(operator) : [];
  } catch (error) {
    if (!(error instanceof OperatorError)) throw error;
    const message = `the applied documents were not checked against the registry: ${error.message}`;
    return [{ file: "registry", line: 0, path: "", rule: "unchecked", message, warning: true }];
  }
  const found = [
    ...unmatchedSelectors(configuration, estate),
    ...findUnservedReferences(configuration, estate, services),
  ];
  return found.map(({ unit, path, rule, message }) => {
    const { file, line } = locate(unit, path) ?? { file: unit, line: 0 };
    return { file, line, path, rule, message, warning: true };
  });
}

/** Finds the ruleset and inventory selectors that currently match no workload. */
export function unmatchedSelectors(
  configuration: Configuration,
  { workloads }: Fleet,
): DanglingReference[] {
  const ends: DanglingReference[] = [];
  const index = new LabelIndex();
  for (const { labels } of workloads) index.holdSet(labels);
  const look = (unit: string, path: string, selector: SelectorSpec | undefined) => {
    if (selector === undefined || index.setCount(index.holdSelector(selector)) > 0) return;
    const message = unmatchedText(selector, workloads);
    ends.push({ unit, path, rule: "selector-unmatched", message });
  };
  // A grant selects by a label that listings leave out, and ends by itself.
  const isChecked = (spec: RulesetSpec) => !isClusterRuleset(spec) && grantIdOf(spec) === undefined;
  for (const spec of configuration.rulesets.filter(isChecked)) {
    const unit = pathOf({ kind: "Ruleset", spec });
    look(unit, "scope", spec.scope);
    for (const { rule, list, position } of authoredRules(spec)) {
      for (const [peerAt, { workloads: selector }] of rule.peers.entries()) {
        look(unit, `${list}[${position}].peers[${peerAt}].workloads`, selector);
      }
    }
  }
  for (const spec of configuration.inventory) {
    const { selector, labels = {} } = spec;
    // A document that replaces the label by which it selects has changed its matches' labels.
    const hasReplaced = selectorTerms(selector ?? {}).some(({ key }) => Object.hasOwn(labels, key));
    if (hasReplaced && workloads.some((each) => isLabelledBy(each, spec.name))) continue;
    look(pathOf({ kind: "Inventory", spec }), "selector", selector);
  }
  const hosts = workloads.filter(({ workload }) => mayHostContainers(workload));
  for (const spec of configuration.containers ?? []) {
    if (hosts.some(({ labels }) => matches(spec.hosts, labels))) continue;
    const unit = pathOf({ kind: "Containers", spec });
    ends.push({
      unit,
      path: "hosts",
      rule: "selector-unmatched",
      message: noHostText(spec, hosts),
    });
  }
  return ends;
}

function isLabelledBy({ labelOrigins }: Fleet["workloads"][number], name: string): boolean {
  return Object.values(labelOrigins).some(
    (each) => each.kind === "inventory" && each.unit === name,
  );
}

/** Says that a Containers document has no effect, and how to give a host its labels. */
function noHostText(
  { hosts: selector, project }: ContainersSpec,
  hosts: FleetSnapshot["workloads"],
): string {
  const effect = `${formatSelector(selector)} matches no host now, so the containers of ${project} get no rules`;
  if (hosts.length === 0) return `${effect}; join their host first (docs/setup/containers.md)`;
  const id = hosts.length === 1 ? hosts[0]?.workload.id : "HOST";
  const labels = selectorTerms(selector).flatMap(({ key, operator, values: [value = "yes"] }) =>
    operator === "in" || operator === "present" ? `${key}=${value}` : [],
  );
  return `${effect}; correct the selector, or label their host: ringwall label ${id} ${labels.join(" ")}`;
}

const inboundsOf = memoize(({ labels, workload }: FleetSnapshot["workloads"][number]) =>
  callerInbounds(labels, workload.rows),
);

function matchesAny(callers: FleetSnapshot["workloads"], source: Tags): boolean {
  return callers.some((caller) => dataplaneMatches(inboundsOf(caller), source));
}

function findUnservedReferences(
  configuration: Configuration,
  estate: Fleet,
  services: readonly ClusterServiceSpec[],
): DanglingReference[] {
  const ends: DanglingReference[] = [];
  const serving = servingTags(estate.workloads);
  const inSlices = services
    .flatMap((service) => sliceRows(service))
    .flatMap(({ row, state }) =>
      isHealth(state) ? [inboundTags(row.service, {}, row.metadata)] : [],
    );
  const unknown = services.flatMap(({ name, unknownSlices }) => (unknownSlices ? name : []));
  const served = new Set(serving.map((tags) => tags[SERVICE_TAG]));
  // The same documents may give outbounds to workloads that do not exist yet.
  const callers = [
    ...estate.workloads,
    ...configuration.inventory,
    ...(configuration.containers ?? []),
  ];
  const called = new Set(callers.flatMap(({ outbounds = [] }) => outbounds));
  const isNamed = (tags: Tags, names: ReadonlySet<string | undefined>) =>
    tags[SERVICE_TAG] === WILDCARD || names.has(tags[SERVICE_TAG]);
  const pods = estate.workloads.filter(({ workload }) => isHostedPod(workload));
  const others = estate.workloads.filter(({ workload }) => !isHostedPod(workload));
  for (const spec of configuration.routes) {
    const unit = pathOf({ kind: "TrafficRoute", spec });
    const isFor = (group: typeof pods) => spec.sources.some((tags) => matchesAny(group, tags));
    if (!spec.clusterIP && isFor(pods) && !isFor(others)) {
      const message =
        "only pods match now, and their calls to a Service stay with kube-proxy; add clusterIP: true";
      ends.push({ unit, path: "sources", rule: "only-pods", message });
    }
    for (const [at, tags] of spec.sources.entries()) {
      if (!Object.hasOwn(tags, SERVICE_TAG)) {
        if (matchesAny(estate.workloads, tags)) continue;
        const message = `no workload has ${tagsText(tags)} now, so this source matches no caller`;
        ends.push({ unit, path: `sources[${at}]`, rule: "selector-unmatched", message });
        continue;
      }
      if (isNamed(tags, served)) continue;
      const message = `no workload serves ${tags[SERVICE_TAG]} now, so this source matches no caller`;
      ends.push({ unit, path: `sources[${at}]`, rule: "service-unserved", message });
    }
    for (const [at, tags] of spec.destinations.entries()) {
      if (spec.clusterIP || isNamed(tags, called)) continue;
      const message = `no workload has ${tags[SERVICE_TAG]} among its outbound services now`;
      ends.push({ unit, path: `destinations[${at}]`, rule: "service-uncalled", message });
    }
    const usable = spec.clusterIP ? [...serving, ...inSlices] : serving;
    const shares = splitShares(spec.split, usable);
    const hasOthers = usable.some((own) =>
      spec.destinations.some((tags) => own[SERVICE_TAG] === tags[SERVICE_TAG]),
    );
    const empty = new Set(shares.flatMap(({ key, endpoints }) => (endpoints === 0 ? [key] : [])));
    for (const [at, { tags, fallback }] of spec.split.entries()) {
      // The preview says what happens to a split whose slices are unknown.
      const isUnknown = spec.clusterIP && unknown.includes(tags[SERVICE_TAG] ?? "");
      if (isUnknown || !empty.has(tagsText(tags))) continue;
      const then =
        empty.size === shares.length
          ? `calls ${spec.clusterIP && !hasOthers ? "of pods stay with kube-proxy" : "are refused"}`
          : fallback
            ? "this fallback cannot take over"
            : "its traffic goes to the route's other splits";
      const message = `no endpoint has ${tagsText(tags)} now: ${then}`;
      ends.push({ unit, path: `split[${at}].tags`, rule: "split-unserved", message });
    }
  }
  const ids = new Set(estate.workloads.map(({ workload }) => workload.id));
  for (const spec of configuration.inventory) {
    const unit = pathOf({ kind: "Inventory", spec });
    if (spec.workload !== undefined && !ids.has(spec.workload)) {
      const message = `workload ${spec.workload} is not in the registry now`;
      ends.push({ unit, path: "workload", rule: "workload-missing", message });
    }
    for (const [at, service] of (spec.outbounds ?? []).entries()) {
      if (served.has(service)) continue;
      const message = `no workload serves ${service} now`;
      ends.push({ unit, path: `outbounds[${at}]`, rule: "service-unserved", message });
    }
  }
  return ends;
}
