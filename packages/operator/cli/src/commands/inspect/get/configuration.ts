import { OperatorError } from "@ringwall/basics";
import { readOwners } from "@ringwall/changes";
import {
  count,
  effectiveFile,
  type LayerName,
  type LiveTree,
  readConfiguration,
  readTexts,
} from "@ringwall/client";
import { ownerText } from "@ringwall/declared";
import { documentPath } from "@ringwall/policy";
import { LAYER_WORDS } from "@ringwall/policy/paths";
import { Command, Option } from "commander";
import { type Described, descriptionLines } from "../../../output/descriptions.ts";
import { verbatim } from "../../../output/out.ts";
import type { Column } from "../../../output/table.ts";
import { type CommandContext, type Session, withSession } from "../../../session.ts";
import {
  ALERT_SINKS,
  CONTAINERS,
  type DocumentSpec,
  GROUPS,
  INVENTORY,
  KUBERNETES_POLICIES,
  type Listing,
  ROUTES,
  RULESETS,
  SERVICES,
  TESTS,
} from "./listings.ts";

/** `ringwall get rulesets`, and the same for every other kind of document. */
export function getConfigurationCommands(context: CommandContext): Command[] {
  return [
    listingCommand(context, RULESETS),
    listingCommand(context, SERVICES),
    listingCommand(context, GROUPS),
    listingCommand(context, ROUTES),
    listingCommand(context, INVENTORY),
    listingCommand(context, CONTAINERS),
    listingCommand(context, TESTS),
    listingCommand(context, ALERT_SINKS),
    listingCommand(context, KUBERNETES_POLICIES),
  ];
}

function listingCommand<Spec extends DocumentSpec>(
  context: CommandContext,
  listing: Listing<Spec>,
): Command {
  return new Command(listing.command ?? listing.name)
    .summary(listing.summary)
    .description(`Lists the live ${listing.summary}, or prints them as YAML.`)
    .argument("[names...]", "list only these names")
    .addOption(
      new Option("-o, --output <format>", "print the documents, which `apply` takes back").choices([
        "yaml",
      ]),
    )
    .action((names: string[], { output }: { readonly output?: "yaml" }, command: Command) =>
      withSession(context, command, (session) => list(session, listing, names, output === "yaml")),
    );
}

async function list<Spec extends DocumentSpec>(
  session: Session,
  listing: Listing<Spec>,
  names: readonly string[],
  asYaml: boolean,
): Promise<void> {
  const { out } = session;
  if (asYaml && out.json) throw new OperatorError("usage", "give either --json or --output yaml");
  const operator = await session.operator();
  const { tree, authored, configuration: applied } = await readConfiguration(operator);
  const configuration = { ...applied, inventory: authored.inventory };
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
  const pathOf = (spec: Spec) => documentPath(listing.kind, listing.key(spec));
  if (asYaml) return printDocuments(session, tree, chosen.map(pathOf));
  const owners = await readOwners(session, tree.head);
  const layer = (spec: Spec) => layerOf(tree, pathOf(spec));
  const owner = (spec: Spec) => owners.ownerOf(pathOf(spec));
  const places: Column<Spec>[] = [];
  if (chosen.some((spec) => layer(spec) !== "core"))
    places.push({ title: "LAYER", cell: (spec) => layerOf(tree, pathOf(spec), LAYER_WORDS) });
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
    out.paint.dim(
      `${count(chosen.length, listing.noun ?? listing.name.slice(0, -1))}${names.length > 0 ? "; -o yaml prints all of it" : ""}`,
    ),
    ...(appendix?.lines ?? []),
  ]);
}

/** Prints documents as they were committed, with their comments, so that applying them changes nothing. */
async function printDocuments(
  session: Session,
  tree: LiveTree,
  paths: readonly string[],
): Promise<void> {
  const { out } = session;
  const files = paths.flatMap((path) => effectiveFile(tree, path) ?? []);
  if (files.length < paths.length) {
    const message = `${count(paths.length - files.length, "ruleset")} of the Kubernetes cluster can't be printed`;
    const hint = "`kubectl get networkpolicies -o yaml` prints the cluster's policies";
    if (files.length === 0) throw new OperatorError("refused", message, { hint });
    out.note(`${message}; ${hint}`);
  }
  const texts = (await readTexts(await session.operator(), files)).map(({ text }) => text);
  const joined = texts.map((text, at) => separatorOf(texts[at - 1], text) + text).join("");
  // Only a terminal needs its control characters escaped.
  if (out.isTerminal) out.lines(verbatim(joined.replaceAll("\r\n", "\n")));
  else out.raw(joined);
}

/** A document with a directive such as `%YAML 1.1` has its own `---`, and the one before it must end first. */
function separatorOf(before: string | undefined, text: string): string {
  if (before === undefined) return "";
  return `${before.endsWith("\n") ? "" : "\n"}${/^%/m.test(text) ? "..." : "---"}\n`;
}

function layerOf(
  tree: LiveTree,
  path: string,
  words: Readonly<Record<LayerName, string>> = { core: "core", environment: "environment" },
): string {
  const layer = effectiveFile(tree, path)?.layer;
  if (layer === undefined) return "-";
  const hides = tree.files.filter((file) => file.path === path).length > 1;
  return hides ? `${words[layer]}, hides ${words.core}` : words[layer];
}
