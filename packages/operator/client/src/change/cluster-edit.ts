/** Computes the configuration before and after an edit of a Kubernetes cluster's policies or routes. */

import { OperatorError } from "@ringwall/basics";
import { matches } from "@ringwall/labels";
import {
  clusterHoldReason,
  followsCluster,
  isClusterRuleset,
  type RouteSpec,
  type RulesetSpec,
  readFollowedRoutes,
  type StoredClusterPolicies,
  withClusterPolicies,
  withEditedRoutes,
  withEditedRulesets,
  workloadRoles,
} from "@ringwall/policy";
import { routeName } from "@ringwall/routes";
import type { TranslateEditResponse } from "@ringwall/wire";
import { apiFailure, type Operator } from "../operator.ts";
import { readClusterPolicies } from "../tree/cluster-policies.ts";
import { readLiveTree } from "../tree/tree.ts";
import { type BeforeAfter, Comparison } from "./before-after.ts";
import type { Change } from "./change.ts";

const VERB = "workload.translate";
const TIMEOUT_MS = 30_000;

/** A request must fit in one NATS message. */
const EDIT_BYTES_MAX = 480 * 1024;

/** The Kubernetes objects to apply and to delete. */
export interface ClusterEdit {
  readonly applied: readonly unknown[];
  readonly deleted: readonly unknown[];
  /** The titles of those that are routes or ReferenceGrants, such as `TCPRoute pay/payments`. */
  readonly routes?: readonly string[];
  /** True if no policy is among them, so that no KubernetesPolicies document is needed. */
  readonly isOnlyRoutes?: boolean;
}

/** The two sides of an edit. In both, the pods whose rules it changes are enforced. */
export interface ClusterEditSides extends BeforeAfter {
  readonly translation: TranslateEditResponse;
  /** Ids of those pods that are not really enforced. */
  readonly unenforced: readonly string[];
  /** The applied policies that select no pod in the scope of a KubernetesPolicies document. */
  readonly unmatched: readonly string[];
  /** The routes and ReferenceGrants that the registrar has ignored, because it follows none. */
  readonly unfollowed: readonly string[];
}

/** Has the registrar translate an edit, and adds it to a change of the tree. Throws OperatorError. */
export async function readClusterEdit(
  operator: Operator,
  edit: ClusterEdit,
  change: Pick<Change, "puts" | "removals">,
): Promise<ClusterEditSides> {
  const base = await readLiveTree(operator);
  const sides = await new Comparison(operator, { base, ...change }).withModel();
  if (!edit.isOnlyRoutes && !followsCluster(sides.after)) {
    throw new OperatorError("refused", "Ringwall does not follow a cluster's network policies", {
      hint: "apply a KubernetesPolicies document, or add one to the files of the preview",
    });
  }
  const stored = ignoringUpdate(await readClusterPolicies(operator));
  const unedited = withClusterPolicies(sides.after, stored);
  const reason = clusterHoldReason(unedited);
  if (reason !== undefined) {
    throw new OperatorError("refused", `the edit cannot be previewed, because ${reason}`);
  }
  const translation = await requestTranslation(operator, edit);
  const applied = [...translation.added, ...translation.replaced];
  const { routes = [] } = edit;
  const unfollowed = routes.filter(
    (title) => ![...applied, ...translation.deleted].includes(title),
  );
  const isOnlyUnfollowed = applied.length + translation.deleted.length + change.puts.length === 0;
  // Beside other objects, a route of these kinds is probably meant for a mesh.
  const isMeant = (title: string) => isOnlyUnfollowed || !/^(HTTP|GRPC)Route /.test(title);
  if (edit.isOnlyRoutes && unfollowed.some(isMeant)) {
    throw new OperatorError("invalid", "Ringwall does not follow a cluster's routes", {
      hint: "set the chart's value gatewayRoutes, or httpRoutesByConnection for HTTPRoutes",
    });
  }
  const after = withClusterPolicies(sides.after, withEdit(stored, translation));
  const changed = symmetricDifference(unedited.rulesets, after.rulesets);
  const roles = workloadRoles(after, sides.workloads);
  const isEdited = roles.map(({ labels }) => changed.some(({ scope }) => matches(scope, labels)));
  const isAssumed = roles.map(({ mode }, at) => mode !== "enforced" && isEdited[at]);
  const selectsPods = (title: string): boolean =>
    after.rulesets
      .filter((spec) => spec.description === title && isClusterRuleset(spec))
      .some(({ scope }) => roles.some(({ labels }) => matches(scope, labels)));
  return {
    ...sides,
    before: withClusterPolicies(sides.before, stored),
    after,
    tree: { ...sides.tree, configuration: after },
    workloads: sides.workloads.map((each, at) =>
      isAssumed[at] ? { ...each, enforced: true } : each,
    ),
    translation,
    edited: sides.workloads.filter((_, at) => isEdited[at]).map(({ id }) => id),
    unenforced: sides.workloads.filter((_, at) => isAssumed[at]).map(({ id }) => id),
    unmatched: applied.filter((title) => !routes.includes(title) && !selectsPods(title)),
    unfollowed,
  };
}

/** Returns the records as they would be after the edit. */
function withEdit(
  stored: StoredClusterPolicies,
  edit: TranslateEditResponse,
): StoredClusterPolicies {
  const changed = edit.routes.map((text): RouteSpec => JSON.parse(text));
  const gone = new Set([...edit.removedRoutes, ...changed.map(routeName)]);
  const edited = withEditedRulesets(stored, edit);
  if (gone.size === 0) return edited;
  const kept = readFollowedRoutes(stored).filter((route) => !gone.has(routeName(route)));
  return withEditedRoutes(edited, [...kept, ...changed]);
}

/** While pods and rulesets change together, the index lists the rulesets of just before. */
function ignoringUpdate({ index, rulesets }: StoredClusterPolicies): StoredClusterPolicies {
  return { index: index?.updating === true ? { ...index, unavailable: "" } : index, rulesets };
}

/** Compares by identity, which the merge keeps for the rulesets that did not change. */
function symmetricDifference(a: readonly RulesetSpec[], b: readonly RulesetSpec[]): RulesetSpec[] {
  const [inA, inB] = [new Set(a), new Set(b)];
  return [...a, ...b].filter((spec) => inA.has(spec) !== inB.has(spec));
}

async function requestTranslation(
  operator: Operator,
  edit: ClusterEdit,
): Promise<TranslateEditResponse> {
  const { length } = new TextEncoder().encode(JSON.stringify([edit.applied, edit.deleted]));
  if (length > EDIT_BYTES_MAX) {
    const message = `the edit has ${length} bytes, but the limit of a preview is ${EDIT_BYTES_MAX}`;
    throw new OperatorError("invalid", message, { hint: "preview fewer policies at once" });
  }
  const request = {
    applied: edit.applied.map((object) => JSON.stringify(object)),
    deleted: edit.deleted.map((object) => JSON.stringify(object)),
  };
  const answer = await operator
    .call(VERB, request, { timeoutMs: TIMEOUT_MS })
    .catch(rethrowWithHint);
  if (answer.error === undefined) return answer;
  const { code, details } = apiFailure(VERB, answer.error);
  throw new OperatorError(code, answer.error.message, details);
}

function rethrowWithHint(error: unknown): never {
  if (!(error instanceof OperatorError) || error.code === "interrupted") throw error;
  const hint =
    error.code === "denied"
      ? "a preview needs the role observer; after an upgrade, run `ringwall keys init` and `keys apply`"
      : "a preview needs a registrar that watches the cluster: see `ringwall status`";
  throw new OperatorError(error.code, error.message, { ...error.details, hint });
}
