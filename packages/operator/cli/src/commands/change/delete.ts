import { OperatorError } from "@ringwall/basics";
import { confirmClosed, environmentFor, modeLines, readLiveTree, submit } from "@ringwall/client";
import { isRouteKind, objectTitle, ROUTE_KINDS } from "@ringwall/kubernetes/routes";
import { DOCUMENT_TYPES, type DocumentKind, folderOf, isDocumentKind } from "@ringwall/policy";
import { Argument, Command } from "commander";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import {
  commitJson,
  commitText,
  convergedLines,
  namedDocuments,
  requireAccepted,
  showWarnings,
  toChangeOptions,
  waitIfRequested,
} from "../shared/commit-result.ts";
import { addCommitOptions } from "../shared/options.ts";
import {
  addClusterEditOptions,
  type ClusterEditOptions,
  previewClusterEdit,
  refuseClusterEditOptions,
} from "../shared/preview-cluster-edit.ts";
import { openConnectionNotice } from "../shared/preview-connections.ts";
import type { EditOptions } from "./commit-edit.ts";

interface DeleteOptions extends EditOptions, ClusterEditOptions {
  readonly expectClosed?: number;
}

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
  ...ROUTE_KINDS.map((kind): [string, string] => [kind.toLowerCase(), kind]),
]);

/** The subcommand that lists each document type, for error hints. */
const LIST_COMMANDS: Readonly<Record<string, string>> = {
  ruleset: "get rulesets",
  service: "get services",
  "address-group": "get address-groups",
  "traffic-route": "get traffic-routes",
  inventory: "get inventory",
  containers: "get containers",
  "connection-tests": "test",
};

/** `ringwall delete`: removes documents from the live tree. */
export function deleteCommand(context: CommandContext): Command {
  const command = new Command()
    .description(
      "Deletes documents from all layers in one commit. Fails, naming the rule, if a rule " +
        "still uses one of them.\nDelete them from your declared repo too, or the next apply " +
        "will restore them.\nFor a Kubernetes object, --dry-run shows what `kubectl delete` would do.",
    )
    .addArgument(
      new Argument("<kind>", "document kind").choices([...KINDS.keys(), ...CLUSTER_KINDS.keys()]),
    )
    .argument(
      "<names...>",
      "document names; <namespace>/<name> for a traffic route or Kubernetes object",
    );
  addCommitOptions(command, {
    dryRun: "validate and show what would be deleted",
    without: ["--confirm-within"],
  });
  return addClusterEditOptions(command).action(
    (type: string, names: string[], options: DeleteOptions) =>
      withSession(context, command, (session) => {
        const kind = CLUSTER_KINDS.get(type);
        if (kind !== undefined) return previewDeletion(session, kind, names, options);
        refuseClusterEditOptions(options);
        return remove(session, type, names, options);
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
  const routes = isRouteKind(kind) ? deleted.map(objectTitle) : [];
  const edit = { applied: [], deleted, routes, isOnlyRoutes: routes.length > 0 };
  await previewClusterEdit(session, edit, options);
}

async function remove(
  session: Session,
  type: string,
  names: readonly string[],
  options: DeleteOptions,
): Promise<void> {
  const { out } = session;
  const operator = await session.operator();
  const tree = await readLiveTree(operator);
  const folder = folderOf(KINDS.get(type) ?? "Ruleset");
  const paths = new Map(names.map((name) => [`${folder}/${name}/${type}.yaml`, name]));
  const removals = tree.files.filter(({ path }) => paths.has(path));
  const missing = [...paths].filter(([path]) => !removals.some((file) => file.path === path));
  if (missing.length > 0) {
    throw new OperatorError(
      "refused",
      `there is no ${type} ${missing.map(([, name]) => name).join(", ")}`,
      {
        hint: `nothing was deleted; \`ringwall ${LIST_COMMANDS[type] ?? "history"}\` lists the existing ones`,
      },
    );
  }
  const outcome = await submit(operator, {
    base: tree,
    puts: [],
    removals,
    message: options.message ?? `delete ${type} ${names.join(" ")}`,
    environment: await environmentFor(operator, tree, session.globals.environment),
    dryRun: options.dryRun === true,
    ...toChangeOptions(options),
    checkModes: (effect) => confirmClosed(effect, options.expectClosed),
  });
  const { commit, warnings, modes } = requireAccepted(outcome, () => undefined);
  showWarnings(session, warnings);
  const dryRun = options.dryRun === true;
  const converged = dryRun
    ? undefined
    : await waitIfRequested(session, commit, options.wait, namedDocuments(tree, removals));
  const notice = dryRun ? [] : await openConnectionNotice(session, tree.head, commit);
  const deleted = removals.map(({ layer, path }) => `${layer}/${path}`);
  const data = { dryRun, commit: dryRun ? null : commitJson(commit), deleted, modes, warnings };
  out.result({ ...data, ...(converged && { converged }) }, () => [
    ...deleted.map((name) => `${out.paint.red("-")} ${name}`),
    dryRun ? "nothing was deleted (--dry-run)" : `deleted in ${commitText(commit)}`,
    ...modeLines(modes),
    ...notice,
    ...convergedLines(converged),
  ]);
}
