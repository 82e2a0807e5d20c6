import { OperatorError } from "@ringwall/basics";
import { findGrants, type LiveTree, readLiveTree, readParsedFiles } from "@ringwall/client";
import { GATEWAY_KINDS, isGatewayKind, objectTitle } from "@ringwall/kubernetes/routes";
import {
  DOCUMENT_TYPES,
  type DocumentKind,
  documentPath,
  folderOf,
  isDocumentKind,
  isGrantPath,
} from "@ringwall/policy";
import { fileText } from "@ringwall/policy/paths";
import { Argument, Command } from "commander";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { commitText } from "../shared/commit-result.ts";
import { addCommitOptions } from "../shared/options.ts";
import {
  addClusterEditOptions,
  type ClusterEditOptions,
  previewClusterEdit,
  refuseClusterEditOptions,
} from "../shared/preview-cluster-edit.ts";
import type { ChangeOptions, Draft } from "./draft.ts";
import { runChange } from "./run-change.ts";

interface DeleteOptions extends ChangeOptions, ClusterEditOptions {}

const KINDS = new Map(
  Object.entries(DOCUMENT_TYPES).flatMap(([kind, type]): [string, DocumentKind][] =>
    isDocumentKind(kind) ? [[type, kind]] : [],
  ),
);

/** Kubernetes' kinds of policies and routes, by the names that kubectl takes. */
const CLUSTER_KINDS: ReadonlyMap<string, string> = new Map([
  ["networkpolicy", "NetworkPolicy"],
  ["netpol", "NetworkPolicy"],
  ["clusternetworkpolicy", "ClusterNetworkPolicy"],
  ["adminnetworkpolicy", "AdminNetworkPolicy"],
  ["baselineadminnetworkpolicy", "BaselineAdminNetworkPolicy"],
  ...GATEWAY_KINDS.map((kind): [string, string] => [kind.toLowerCase(), kind]),
]);

/** The subcommand that lists each document type, for error hints. */
const LIST_COMMANDS: Readonly<Record<string, string>> = {
  ruleset: "get rulesets",
  grant: "get grants",
  service: "get services",
  "address-group": "get address-groups",
  "traffic-route": "get traffic-routes",
  inventory: "get inventory",
  containers: "get containers",
  "connection-tests": "get tests",
  "alert-sink": "get alert-sinks",
  "kubernetes-policies": "get kubernetes-policies",
};

/** `ringwall delete`: removes documents from the live tree. */
export function deleteCommand(context: CommandContext): Command {
  const command = new Command()
    .description(
      "Deletes documents from all layers in one commit. Fails, naming the rule, if a rule " +
        "still uses one of them.\nDelete them from your declared repo too, or the next apply " +
        "will restore them.\nDeleting a grant of `ringwall allow` ends it at once.\nFor a Kubernetes object, --dry-run shows what `kubectl delete` would do.",
    )
    .addArgument(
      new Argument("<kind>", "document kind").choices([
        ...KINDS.keys(),
        "grant",
        ...CLUSTER_KINDS.keys(),
      ]),
    )
    .argument(
      "<names...>",
      "document names; a grant's id; <namespace>/<name> for a traffic route or Kubernetes object",
    );
  addCommitOptions(command, {
    dryRun: "validate, and show what would be deleted, opened and closed",
    without: ["--confirm-within"],
  });
  return addClusterEditOptions(command).action(
    (type: string, names: string[], options: DeleteOptions) =>
      withSession(context, command, (session) => {
        const kind = CLUSTER_KINDS.get(type);
        if (kind !== undefined) return previewDeletion(session, kind, names, options);
        refuseClusterEditOptions(options);
        return runChange(session, options, () => draftDeletion(session, type, names, options));
      }),
  );
}

async function previewDeletion(
  session: Session,
  kind: string,
  names: readonly string[],
  options: DeleteOptions,
): Promise<void> {
  if (options.dryRun !== true) {
    throw new OperatorError("usage", "Ringwall does not delete Kubernetes objects", {
      hint: "use `kubectl delete`, or add --dry-run to preview the deletion",
    });
  }
  const deleted = names.map((text) => {
    const [, namespace = options.namespace, name] = /^(?:([^/]+)\/)?([^/]+)$/.exec(text) ?? [];
    if (name !== undefined) return { kind, metadata: { namespace, name } };
    throw new OperatorError("usage", `"${text}" is neither <name> nor <namespace>/<name>`);
  });
  const routes = isGatewayKind(kind) ? deleted.map(objectTitle) : [];
  const edit = { applied: [], deleted, routes, isOnlyRoutes: routes.length > 0 };
  await previewClusterEdit(session, edit, options);
}

/** Returns the given name for each path. The name of one ruleset of a grant stands for both. */
async function pathsToDelete(
  session: Session,
  { files }: LiveTree,
  type: string,
  names: readonly string[],
): Promise<Map<string, string>> {
  const isGrant = type === "grant";
  const folder = folderOf(KINDS.get(type) ?? "Ruleset");
  const pathOf = (name: string) => `${folder}/${name}/${type}.yaml`;
  const mayBeGrant = isGrant || names.map(pathOf).some(isGrantPath);
  const parsed =
    mayBeGrant && (await readParsedFiles(await session.operator(), files, { skipsLost: true }));
  const grants = parsed ? findGrants(parsed.configuration) : [];
  return new Map(
    names.flatMap((name) => {
      const grant = grants.find(
        ({ id, rulesets }) => rulesets.includes(name) || (isGrant && id === name),
      );
      const paths = grant?.rulesets.map((each) => documentPath("Ruleset", each)) ?? [pathOf(name)];
      return paths.map((path) => [path, name] as const);
    }),
  );
}

async function draftDeletion(
  session: Session,
  type: string,
  names: readonly string[],
  options: DeleteOptions,
): Promise<Draft> {
  const tree = await readLiveTree(await session.operator());
  const paths = await pathsToDelete(session, tree, type, names);
  const removals = tree.files.filter(({ path }) => paths.has(path));
  const missing = [...paths].filter(([path]) => !removals.some((file) => file.path === path));
  if (missing.length > 0) {
    throw new OperatorError(
      "refused",
      `there is no ${type} ${missing.map(([, name]) => name).join(", ")}`,
      {
        hint: `nothing was deleted; \`ringwall ${LIST_COMMANDS[type]}\` lists the existing ones`,
      },
    );
  }
  const message = options.message ?? `delete ${type} ${names.join(" ")}`;
  const deleted = removals.map(({ layer, path }) => `${layer}/${path}`);
  return {
    change: { base: tree, puts: [], removals, message },
    uses: () => [],
    facts: { lacksDeadline: true },
    report: ({ change, commit }) => ({
      data: { deleted },
      lines: [
        ...deleted.map((name) => `${session.out.paint.red("-")} ${fileText(name)}`),
        change.dryRun ? "nothing was deleted (--dry-run)" : `deleted in ${commitText(commit)}`,
      ],
    }),
  };
}
