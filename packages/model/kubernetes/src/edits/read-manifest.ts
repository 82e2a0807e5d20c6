import { attempt, readFields, UntranslatableError } from "../policies/fields.ts";
import { type PolicyObject, readCluster } from "../policies/read-cluster.ts";
import { readNetworkPolicy } from "../policies/read-policy.ts";
import { GATEWAY_GROUP, isGatewayKind } from "../routes/route-kinds.ts";
import { objectTitle } from "../routes/route-objects.ts";
import { asObject, asString, type Json } from "../workloads/json.ts";
import { listItems } from "../workloads/objects.ts";

const OBJECT_FIELDS = ["apiVersion", "kind", "metadata", "spec", "status"];

/** Skipping such an object like any other kind would hide an edit. */
const MISSPELLED_KIND = /^\W*network\W?polic(?:y|ies)\W*$/i;

/** One object of a manifest. */
export type ManifestItem =
  /** A policy, namespace, route or ReferenceGrant, reduced to the fields that the translation reads. */
  | {
      readonly type: "used";
      readonly title: string;
      readonly object: Json;
      /** True for an object that was put in `default` because nothing names its namespace. */
      readonly isDefaulted: boolean;
      /** Set for an object of the Gateway API. */
      readonly isRoute?: true;
    }
  | { readonly type: "skipped"; readonly kind: string }
  /** An object that kubectl or the API server would refuse. */
  | { readonly type: "invalid"; readonly message: string };

/** Reads an object or a list of objects as `kubectl apply --namespace` does. */
export function readManifest(document: unknown, namespace: string | undefined): ManifestItem[] {
  return [...listItems(document, "")].flatMap(({ value }) => readItem(asObject(value), namespace));
}

function readItem(value: Json, fallback: string | undefined): ManifestItem[] {
  const { apiVersion, spec } = value;
  const kind = asString(value.kind);
  const { name, labels, namespace: written } = asObject(value.metadata);
  if (kind === "") return [{ type: "invalid", message: 'the object has no "kind"' }];
  if (kind !== "NetworkPolicy" && MISSPELLED_KIND.test(kind.normalize("NFKC"))) {
    return [{ type: "invalid", message: `unknown kind "${kind}"; write "NetworkPolicy"` }];
  }
  // Other projects have kinds with the same names.
  const isRoute = isGatewayKind(kind) && asString(apiVersion).startsWith(`${GATEWAY_GROUP}/`);
  if (!isRoute && kind !== "Namespace" && !kind.endsWith("NetworkPolicy"))
    return [{ type: "skipped", kind }];
  if (asString(name) === "") {
    return [{ type: "invalid", message: `the ${kind} has no metadata.name` }];
  }
  if (kind === "Namespace") {
    const object = { kind, metadata: { name, labels } };
    return [{ type: "used", title: `${kind} ${name}`, object, isDefaulted: false }];
  }
  const namespace = asString(written) || fallback;
  const object = { apiVersion, kind, metadata: { name, namespace }, spec };
  if (isRoute) {
    const isDefaulted = namespace === undefined;
    return [{ type: "used", title: objectTitle(object), object, isDefaulted, isRoute }];
  }
  const [policy] = readCluster(object).policies;
  if (policy === undefined) return [{ type: "skipped", kind: `${kind} of ${apiVersion}` }];
  const { title } = policy;
  const errors = validationErrors(value, policy, fallback);
  if (errors.length > 0) {
    return errors.map((error) => ({ type: "invalid", message: `${title}: ${error}` }));
  }
  const isDefaulted = policy.namespace !== undefined && namespace === undefined;
  return [{ type: "used", title, object, isDefaulted }];
}

function validationErrors(
  value: Json,
  { namespace, spec }: PolicyObject,
  expectedNamespace: string | undefined,
): string[] {
  const fields = attempt(() => readFields(value, "the object", OBJECT_FIELDS));
  const errors = fields instanceof UntranslatableError ? [fields.message] : [];
  // The cluster-wide kinds have valid fields that cannot be translated. Those get a warning later.
  if (namespace === undefined) return errors;
  if (expectedNamespace !== undefined && expectedNamespace !== namespace) {
    errors.push(`it is not in the namespace "${expectedNamespace}" that --namespace names`);
  }
  // The effect is left out, because the cluster would never store the policy.
  readNetworkPolicy(spec, namespace, (problem) => errors.push(problem));
  return errors;
}
