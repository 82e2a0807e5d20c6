import { authoredRuleName, ruleDeadline, withDeadline } from "@ringwall/client";
import { formatSelector } from "@ringwall/labels";
import {
  type AddressGroupSpec,
  type AlertSinkSpec,
  authoredRules,
  type Configuration,
  type ConnectionTestsSpec,
  type ContainersSpec,
  type DocumentKind,
  type InventorySpec,
  type KubernetesPoliciesSpec,
  type RulesetSpec,
  type SelectorSpec,
  type ServiceSpec,
  type Tags,
  type TrafficRouteSpec,
} from "@ringwall/policy";
import { SERVICE_TAG } from "@ringwall/routes";
import type { Described } from "../../../output/descriptions.ts";
import { labelText } from "../../../output/labels.ts";
import type { Out } from "../../../output/out.ts";
import { entryText, needsOrder, rulesetLines } from "../../../output/rulesets.ts";
import type { Column } from "../../../output/table.ts";
import type { Session } from "../../../session.ts";
import { followedRouteListing } from "./followed-routes.ts";

export interface DocumentSpec {
  readonly description?: string;
}

/** Describes how to list one kind of configuration document. */
export interface Listing<Spec> {
  /** The noun in messages, and the field in `--json`. */
  readonly name: string;
  /** The subcommand, if it differs from `name`. */
  readonly command?: string;
  /** What one entry is called, unless that is `name` without its last letter. */
  readonly noun?: string;
  readonly summary: string;
  readonly pick: (configuration: Configuration) => readonly Spec[];
  readonly key: (spec: Spec) => string;
  readonly kind: DocumentKind;
  readonly columns: readonly Column<Spec>[];
  /** The descriptions of a document's parts. */
  readonly parts?: (spec: Spec) => Described[];
  /** Formats the documents if `columns` cannot show them; otherwise returns undefined. */
  readonly details?: (
    out: Out,
    specs: readonly Spec[],
    places: readonly Column<Spec>[],
  ) => string[] | undefined;
  /** Adds entries that are not documents to a listing of all, in fields and lines of their own. */
  readonly appendix?: (
    session: Session,
    configuration: Configuration,
  ) => Promise<{ readonly fields: object; readonly lines: readonly string[] } | undefined>;
}

const selector = (spec: SelectorSpec) => formatSelector(spec);

export const RULESETS: Listing<RulesetSpec> = {
  name: "rulesets",
  summary: "rulesets with scope and rules",
  pick: (configuration) => configuration.rulesets,
  key: (spec) => spec.name,
  kind: "Ruleset",
  columns: [
    { title: "RULESET", cell: (spec) => spec.name },
    { title: "ENABLED", cell: (spec) => (spec.enabled === false ? "no" : "yes") },
    { title: "SCOPE", cell: (spec) => selector(spec.scope), flexible: true },
    {
      title: "RULES",
      cell: (spec) =>
        (spec.rules ?? [])
          .map((rule) => withDeadline(rule.name ?? rule.id ?? "unnamed", ruleDeadline(rule)))
          .join(", "),
      flexible: true,
    },
  ],
  parts: (spec) =>
    authoredRules(spec).map((each) => [
      `${spec.name}/${authoredRuleName(each)}`,
      each.rule.description,
    ]),
  details: (out, specs, places) =>
    specs.some(needsOrder) ? rulesetLines(out, specs, places) : undefined,
};

export const SERVICES: Listing<ServiceSpec> = {
  name: "services",
  summary: "Service documents with protocols and ports",
  pick: (configuration) => configuration.services,
  key: (spec) => spec.name,
  kind: "Service",
  columns: [
    { title: "SERVICE", cell: (spec) => spec.name },
    { title: "ENTRIES", cell: (spec) => spec.entries.map(entryText).join(" "), flexible: true },
  ],
};

export const GROUPS: Listing<AddressGroupSpec> = {
  name: "groups",
  command: "address-groups",
  summary: "address groups",
  pick: (configuration) => configuration.addressGroups,
  key: (spec) => spec.name,
  kind: "AddressGroup",
  columns: [
    { title: "GROUP", cell: (spec) => spec.name },
    { title: "CIDRS", cell: (spec) => spec.cidrs.join(" "), flexible: true },
  ],
};

/** Formats a service with its other tags, such as `shop/payments version=v2`. */
function tagText({ [SERVICE_TAG]: service = "", ...others }: Tags): string {
  return [service, labelText(others)].filter((part) => part !== "").join(" ");
}

/** Formats each split's share. Omits the service name if it is the route's only destination. */
function splitText({ split, destinations }: TrafficRouteSpec): string {
  const sum = split.reduce((all, { weight }) => all + weight, 0);
  const [called] = destinations.map((tags) => tags[SERVICE_TAG]);
  return split
    .map(({ weight, fallback, tags: { [SERVICE_TAG]: service = "", ...others } }) => {
      const own = destinations.length === 1 && service === called ? {} : { [SERVICE_TAG]: service };
      const share = fallback ? "else" : `${Math.round((weight / sum) * 100)}%`;
      return `${share} ${tagText({ ...own, ...others }) || "any"}`;
    })
    .join(", ");
}

function optionsText(spec: TrafficRouteSpec): string {
  const set = (["refuseFailing", "resetConnections", "singleEndpoint"] as const).filter(
    (option) => spec[option],
  );
  return set.length === 0 ? "" : ` (${set.join(", ")})`;
}

const routeKey = ({ namespace, name }: TrafficRouteSpec) =>
  namespace === undefined || namespace === "" ? name : `${namespace}/${name}`;

export const ROUTES: Listing<TrafficRouteSpec> = {
  name: "routes",
  command: "traffic-routes",
  summary: "traffic routes with sources, destinations and split",
  pick: (configuration) => configuration.routes.filter(({ followed }) => !followed),
  appendix: followedRouteListing,
  key: routeKey,
  kind: "TrafficRoute",
  columns: [
    { title: "ROUTE", cell: routeKey },
    { title: "FROM", cell: (spec) => spec.sources.map(tagText).join(", "), flexible: true },
    {
      title: "TO",
      cell: (spec) =>
        `${spec.destinations.map(tagText).join(", ")}${spec.clusterIP ? " (ClusterIP)" : ""}`,
      flexible: true,
    },
    { title: "SPLIT", cell: (spec) => `${splitText(spec)}${optionsText(spec)}`, flexible: true },
  ],
};

export const INVENTORY: Listing<InventorySpec> = {
  name: "inventory",
  noun: "unit",
  summary: "inventory documents with labels and modes",
  pick: (configuration) => configuration.inventory,
  key: (spec) => spec.name,
  kind: "Inventory",
  columns: [
    { title: "UNIT", cell: (spec) => spec.name },
    {
      title: "FOR",
      cell: (spec) => spec.workload ?? selector(spec.selector ?? {}),
      flexible: true,
    },
    { title: "LABELS", cell: (spec) => labelText(spec.labels ?? {}), flexible: true },
    { title: "MODE", cell: (spec) => spec.mode ?? "-" },
  ],
};

export const CONTAINERS: Listing<ContainersSpec> = {
  name: "containers",
  noun: "document",
  summary: "Containers documents with projects and hosts",
  pick: (configuration) => configuration.containers ?? [],
  key: (spec) => spec.name,
  kind: "Containers",
  columns: [
    { title: "NAME", cell: (spec) => spec.name },
    { title: "PROJECT", cell: (spec) => spec.project },
    { title: "HOSTS", cell: (spec) => selector(spec.hosts), flexible: true },
    { title: "LABELS", cell: (spec) => labelText(spec.labels ?? {}), flexible: true },
    { title: "MODE", cell: (spec) => spec.mode ?? "-" },
  ],
};

export const TESTS: Listing<ConnectionTestsSpec> = {
  name: "tests",
  noun: "document",
  summary: "connection tests",
  pick: (configuration) => configuration.connectionTests ?? [],
  key: (spec) => spec.name,
  kind: "ConnectionTests",
  columns: [
    { title: "NAME", cell: (spec) => spec.name },
    { title: "TESTS", cell: (spec) => `${spec.tests.length}`, align: "right" },
  ],
};

export const ALERT_SINKS: Listing<AlertSinkSpec> = {
  name: "sinks",
  command: "alert-sinks",
  summary: "alert sinks with their events",
  pick: (configuration) => configuration.alertSinks ?? [],
  key: (spec) => spec.name,
  kind: "AlertSink",
  columns: [
    { title: "SINK", cell: (spec) => spec.name },
    { title: "FORMAT", cell: (spec) => spec.format ?? "ringwall" },
    { title: "EVENTS", cell: (spec) => spec.events?.join(" ") ?? "all", flexible: true },
  ],
};

export const KUBERNETES_POLICIES: Listing<KubernetesPoliciesSpec> = {
  name: "documents",
  command: "kubernetes-policies",
  summary: "KubernetesPolicies documents with their scope",
  pick: (configuration) => configuration.kubernetesPolicies ?? [],
  key: (spec) => spec.name,
  kind: "KubernetesPolicies",
  columns: [
    { title: "NAME", cell: (spec) => spec.name },
    { title: "SCOPE", cell: (spec) => selector(spec.scope), flexible: true },
  ],
};
