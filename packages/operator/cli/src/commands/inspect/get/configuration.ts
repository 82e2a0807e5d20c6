import { OperatorError } from "@ringwall/basics";
import {
  authoredRuleName,
  count,
  effectiveFile,
  type LiveTree,
  readConfiguration,
} from "@ringwall/client";
import { ownerText } from "@ringwall/declared";
import { formatSelector } from "@ringwall/labels";
import type {
  AddressGroupSpec,
  Configuration,
  ContainersSpec,
  InventorySpec,
  RulesetSpec,
  SelectorSpec,
  ServiceSpec,
  Tags,
  TrafficRouteSpec,
} from "@ringwall/policy";
import { authoredRules } from "@ringwall/policy";
import { SERVICE_TAG } from "@ringwall/routes";
import { Command } from "commander";
import { readOwners } from "../../../declared/applied-repos.ts";
import { type Described, descriptionLines } from "../../../output/descriptions.ts";
import { labelText } from "../../../output/labels.ts";
import type { Out } from "../../../output/out.ts";
import { entryText, needsOrder, rulesetLines } from "../../../output/rulesets.ts";
import type { Column } from "../../../output/table.ts";
import { type CommandContext, type Session, withSession } from "../../../session.ts";
import { followedRouteListing } from "./followed-routes.ts";

interface DocumentSpec {
  readonly description?: string;
}

/** Describes how to list one kind of configuration document. */
interface Listing<Spec> {
  /** The noun in messages, and the field in `--json`. */
  readonly name: string;
  /** The subcommand, if it differs from `name`. */
  readonly command?: string;
  /** What one entry is called, unless that is `name` without its last letter. */
  readonly noun?: string;
  readonly summary: string;
  readonly pick: (configuration: Configuration) => readonly Spec[];
  readonly key: (spec: Spec) => string;
  readonly path: (key: string) => string;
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

const RULESETS: Listing<RulesetSpec> = {
  name: "rulesets",
  summary: "rulesets with scope and rules",
  pick: (configuration) => configuration.rulesets,
  key: (spec) => spec.name,
  path: (key) => `policy/ruleset/${key}/ruleset.yaml`,
  columns: [
    { title: "RULESET", cell: (spec) => spec.name },
    { title: "ENABLED", cell: (spec) => (spec.enabled === false ? "no" : "yes") },
    { title: "SCOPE", cell: (spec) => selector(spec.scope), flexible: true },
    {
      title: "RULES",
      cell: (spec) =>
        (spec.rules ?? []).map((rule) => rule.name ?? rule.id ?? "unnamed").join(", "),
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

const SERVICES: Listing<ServiceSpec> = {
  name: "services",
  summary: "Service documents with protocols and ports",
  pick: (configuration) => configuration.services,
  key: (spec) => spec.name,
  path: (key) => `policy/service/${key}/service.yaml`,
  columns: [
    { title: "SERVICE", cell: (spec) => spec.name },
    { title: "ENTRIES", cell: (spec) => spec.entries.map(entryText).join(" "), flexible: true },
  ],
};

const GROUPS: Listing<AddressGroupSpec> = {
  name: "groups",
  command: "address-groups",
  summary: "address groups",
  pick: (configuration) => configuration.addressGroups,
  key: (spec) => spec.name,
  path: (key) => `policy/address-group/${key}/address-group.yaml`,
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

const ROUTES: Listing<TrafficRouteSpec> = {
  name: "routes",
  command: "traffic-routes",
  summary: "traffic routes with sources, destinations and split",
  pick: (configuration) => configuration.routes.filter(({ followed }) => !followed),
  appendix: followedRouteListing,
  key: routeKey,
  path: (key) => `policy/traffic-route/${key}/traffic-route.yaml`,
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

const INVENTORY: Listing<InventorySpec> = {
  name: "inventory",
  noun: "unit",
  summary: "inventory documents with labels and modes",
  pick: (configuration) => configuration.inventory,
  key: (spec) => spec.name,
  path: (key) => `policy/inventory/${key}/inventory.yaml`,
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

const CONTAINERS: Listing<ContainersSpec> = {
  name: "containers",
  noun: "document",
  summary: "Containers documents with projects and hosts",
  pick: (configuration) => configuration.containers ?? [],
  key: (spec) => spec.name,
  path: (key) => `policy/containers/${key}/containers.yaml`,
  columns: [
    { title: "NAME", cell: (spec) => spec.name },
    { title: "PROJECT", cell: (spec) => spec.project },
    { title: "HOSTS", cell: (spec) => selector(spec.hosts), flexible: true },
    { title: "LABELS", cell: (spec) => labelText(spec.labels ?? {}), flexible: true },
    { title: "MODE", cell: (spec) => spec.mode ?? "-" },
  ],
};

/** `ringwall get rulesets|services|address-groups|traffic-routes|inventory|containers`. */
export function getConfigurationCommands(context: CommandContext): Command[] {
  return [
    listingCommand(context, RULESETS),
    listingCommand(context, SERVICES),
    listingCommand(context, GROUPS),
    listingCommand(context, ROUTES),
    listingCommand(context, INVENTORY),
    listingCommand(context, CONTAINERS),
  ];
}

function listingCommand<Spec extends DocumentSpec>(
  context: CommandContext,
  listing: Listing<Spec>,
): Command {
  return new Command(listing.command ?? listing.name)
    .summary(listing.summary)
    .description(`Lists the live ${listing.summary}, and the layer and owner of each.`)
    .argument("[names...]", "list only these names")
    .action((names: string[], _options: unknown, command: Command) =>
      withSession(context, command, (session) => list(session, listing, names)),
    );
}

async function list<Spec extends DocumentSpec>(
  session: Session,
  listing: Listing<Spec>,
  names: readonly string[],
): Promise<void> {
  const { out } = session;
  const operator = await session.operator();
  const { tree, configuration } = await readConfiguration(operator);
  const owners = await readOwners(session, tree.head);
  const all = [...listing.pick(configuration)].sort((a, b) =>
    listing.key(a) < listing.key(b) ? -1 : 1,
  );
  const missing = names.filter((name) => !all.some((spec) => listing.key(spec) === name));
  if (missing.length > 0) {
    throw new OperatorError("refused", `no such ${listing.name}: ${missing.join(", ")}`, {
      hint: `\`ringwall get ${listing.command ?? listing.name}\` lists them`,
    });
  }
  const chosen = all.filter((spec) => names.length === 0 || names.includes(listing.key(spec)));
  const layer = (spec: Spec) => layerOf(tree, listing.path(listing.key(spec)));
  const owner = (spec: Spec) => owners.ownerOf(listing.path(listing.key(spec)));
  const places: Column<Spec>[] = [{ title: "LAYER", cell: layer }];
  // Without repos and scopes, the column would say nothing.
  if (owners.all().length > 0)
    places.push({ title: "OWNER", cell: (spec) => ownerText(owner(spec)) });
  const appendix =
    names.length === 0 ? await listing.appendix?.(session, configuration) : undefined;
  const document = {
    commit: tree.head?.inputs?.configSequence ?? 0n,
    [listing.name]: chosen.map((spec) => ({
      ...spec,
      layer: layer(spec),
      owner: owner(spec) ?? null,
    })),
    ...appendix?.fields,
  };
  const descriptions = descriptionLines(
    chosen.flatMap((spec): Described[] => [
      [listing.key(spec), spec.description],
      ...(listing.parts?.(spec) ?? []),
    ]),
  );
  out.result(document, () => [
    ...(listing.details?.(out, chosen, places) ??
      out.table([...listing.columns, ...places], chosen)),
    ...(descriptions.length === 0 ? [] : ["", ...descriptions, ""]),
    out.paint.dim(count(chosen.length, listing.noun ?? listing.name.slice(0, -1))),
    ...(appendix?.lines ?? []),
  ]);
}

function layerOf(tree: LiveTree, path: string): string {
  const layer = effectiveFile(tree, path)?.layer ?? "-";
  const hidden = tree.files.filter((file) => file.path === path).length > 1;
  return hidden ? `${layer}, hides core` : layer;
}
