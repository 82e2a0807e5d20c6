import type { MessageInitShape } from "@bufbuild/protobuf";
import { type RulesetSpec, storedRuleset } from "@ringwall/policy";
import type { TranslateEditResponseSchema } from "@ringwall/wire";
import type { ClusterTranslation, PolicyModel } from "../policies/policy-model.ts";
import { type PolicyObject, type PolicyProblem, readCluster } from "../policies/read-cluster.ts";
import { readNetworkPolicy } from "../policies/read-policy.ts";
import { asArray, asObject } from "../workloads/json.ts";

/** The objects to apply and to delete: policies, namespaces, routes and ReferenceGrants. */
export interface PolicyEdit {
  readonly applied: readonly unknown[];
  readonly deleted: readonly unknown[];
}

/** How an edit changes a cluster's rulesets and routes, or why it cannot be previewed. */
export type TranslatedEdit = MessageInitShape<typeof TranslateEditResponseSchema>;

/** Makes an edit in a copy of the model, and compares the translations of the two. */
export function translateEdit(
  model: PolicyModel,
  edit: PolicyEdit,
  translate: (model: PolicyModel) => ClusterTranslation,
): TranslatedEdit {
  const { policies, namespaces } = readCluster({ items: edit.applied });
  const deleted = readCluster({ items: edit.deleted }).policies;
  const absent = deleted.find(({ name }) => model.policy(name) === undefined);
  if (absent !== undefined) {
    return { error: { code: "not_found", message: `the cluster has no ${absent.title}` } };
  }
  const [ambiguity] = policies.flatMap((each) => ambiguityOf(each, model.policy(each.name)) ?? []);
  if (ambiguity !== undefined) return { error: { code: "invalid", message: ambiguity } };
  const draft = model.copy();
  draft.delete({ items: edit.deleted });
  draft.put({ items: edit.applied });
  for (const [name, own] of namespaces) {
    // `kubectl apply` keeps the labels that others have set.
    const labels = { ...model.namespaceLabels(name), ...own };
    draft.put({ kind: "Namespace", metadata: { name, labels } });
  }
  const [before, after] = [translate(model), translate(draft)];
  const old = new Map(before.rulesets.map((spec) => [spec.name, spec]));
  const kept = new Set(after.rulesets.map(({ name }) => name));
  return {
    rulesets: after.rulesets.filter((spec) => !isSame(spec, old.get(spec.name))).map(storedRuleset),
    removedRulesets: [...old.keys()].filter((name) => !kept.has(name)),
    added: policies.filter(({ name }) => model.policy(name) === undefined).map(titleOf),
    replaced: policies.filter(({ name }) => model.policy(name) !== undefined).map(titleOf),
    deleted: deleted.map(titleOf),
    problems: [
      ...policies.flatMap(({ title, namespace }) =>
        namespace === undefined || draft.hasNamespace(namespace)
          ? []
          : [{ object: title, message: `the cluster has no namespace "${namespace}"` }],
      ),
      ...problemsOfEdit(before.problems, after.problems, new Set(policies.map(titleOf))),
    ],
  };
}

function isSame(a: RulesetSpec, b: RulesetSpec | undefined): boolean {
  return a === b || JSON.stringify(a) === JSON.stringify(b);
}

/** Returns the problems of the edited objects, and those that the edit causes for others. */
export function problemsOfEdit<Problem extends Pick<PolicyProblem, "object" | "message">>(
  before: readonly Problem[],
  after: readonly Problem[],
  edited: ReadonlySet<string>,
): Problem[] {
  const keyOf = ({ object, message }: Problem): string => `${object} ${message}`;
  const known = new Set(before.map(keyOf));
  return after.filter((each) => edited.has(each.object) || !known.has(keyOf(each)));
}

/**
 * The API server fills in a missing `policyTypes` once, and `kubectl apply` then keeps that value
 * unless the previous manifest had the field. So removing `egress` may allow or deny everything.
 */
function ambiguityOf(policy: PolicyObject, current: PolicyObject | undefined): string | undefined {
  if (current?.namespace === undefined) return undefined;
  if (asArray(asObject(policy.spec).policyTypes).length > 0) return undefined;
  const [was, is] = [policyTypesOf(current), policyTypesOf(policy)];
  if (was === is) return undefined;
  return `${policy.title}: set spec.policyTypes; the file implies [${is}], but kubectl apply may keep the cluster's [${was}]`;
}

function policyTypesOf({ spec, namespace = "" }: PolicyObject): string {
  const { ingress, egress } = readNetworkPolicy(spec, namespace, () => undefined);
  return [ingress && "Ingress", egress && "Egress"].filter(Boolean).join(", ");
}

function titleOf({ title }: PolicyObject): string {
  return title;
}
