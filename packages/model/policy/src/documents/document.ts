import type {
  AddressGroupSpec,
  AlertSinkSpec,
  ConnectionTestsSpec,
  ContainersSpec,
  InventorySpec,
  KubernetesPoliciesSpec,
  RulesetSpec,
  ServiceSpec,
  TrafficRouteSpec,
} from "../model.ts";

/** The spec type of each document kind, keyed by the document's `kind` value. */
export interface DocumentSpecs {
  readonly Ruleset: RulesetSpec;
  readonly Service: ServiceSpec;
  readonly AddressGroup: AddressGroupSpec;
  readonly TrafficRoute: TrafficRouteSpec;
  readonly Inventory: InventorySpec;
  readonly Containers: ContainersSpec;
  readonly KubernetesPolicies: KubernetesPoliciesSpec;
  readonly AlertSink: AlertSinkSpec;
  readonly ConnectionTests: ConnectionTestsSpec;
}

/** Kind of a document as written in its `kind` key. */
export type DocumentKind = keyof DocumentSpecs;

/** One authored document. */
export type Document = {
  readonly [Kind in DocumentKind]: { readonly kind: Kind; readonly spec: DocumentSpecs[Kind] };
}[DocumentKind];

/** The type name that each document kind uses in its config tree path. */
export const DOCUMENT_TYPES: Readonly<Record<DocumentKind, string>> = {
  Ruleset: "ruleset",
  Service: "service",
  AddressGroup: "address-group",
  TrafficRoute: "traffic-route",
  Inventory: "inventory",
  Containers: "containers",
  KubernetesPolicies: "kubernetes-policies",
  AlertSink: "alert-sink",
  ConnectionTests: "connection-tests",
};

/** Top-level directory of the documents that are rendered. Unknown files in it are rejected. */
export const POLICY_MODULE = "policy";

/** Top-level directory of test documents. Ringwall versions that do not know them ignore them. */
const TESTS_MODULE = "tests";

/** Returns the directory that holds a kind's documents within a layer. */
export function folderOf(kind: DocumentKind): string {
  const module = kind === "ConnectionTests" ? TESTS_MODULE : POLICY_MODULE;
  return `${module}/${DOCUMENT_TYPES[kind]}`;
}

/** True if a tree file is a policy or test document. This package ignores all other files. */
export function isDocumentPath(path: string): boolean {
  return path.startsWith(`${POLICY_MODULE}/`) || path.startsWith(`${folderOf("ConnectionTests")}/`);
}

/** True if `text` is the name of a document kind. */
export function isDocumentKind(text: string): text is DocumentKind {
  return Object.hasOwn(DOCUMENT_TYPES, text);
}

/** Name of a document, `<namespace>/<name>` for a traffic route with a namespace. */
export function nameOf(document: Document): string {
  if (document.kind !== "TrafficRoute" || !document.spec.namespace) return document.spec.name;
  return `${document.spec.namespace}/${document.spec.name}`;
}

/** Path of a document in a layer, `policy/<type>/<name>/<type>.yaml`. */
export function pathOf(document: Document): string {
  return documentPath(document.kind, nameOf(document));
}

/** Path that a document with this kind and name would have. */
export function documentPath(kind: DocumentKind, name: string): string {
  return `${folderOf(kind)}/${name}/${DOCUMENT_TYPES[kind]}.yaml`;
}

/** Parses a tree path into kind and name. Undefined if it is not a valid document path. */
export function readPath(path: string): { kind: DocumentKind; name: string } | undefined {
  const parts = path.split("/");
  const type = parts[1];
  const kind = Object.entries(DOCUMENT_TYPES).find(([, name]) => name === type)?.[0];
  const allowed = kind === "TrafficRoute" ? [4, 5] : [4];
  if (
    kind === undefined ||
    !isDocumentKind(kind) ||
    !path.startsWith(`${folderOf(kind)}/`) ||
    !allowed.includes(parts.length) ||
    parts.at(-1) !== `${type}.yaml` ||
    parts.includes("")
  ) {
    return undefined;
  }
  return { kind, name: parts.slice(2, -1).join("/") };
}

/** Names the document at a valid path, such as "address group office". */
export function documentText(path: string): string {
  const [, type = "", ...rest] = path.split("/");
  return `${type.replaceAll("-", " ")} ${rest.slice(0, -1).join("/")}`;
}

/** What text calls the layers. Flags and JSON keep the stored names. */
export const LAYER_WORDS = { core: "base", environment: "overlay" } as const;

const STORED = /^(core|environment)\/([a-z]+\/([a-z-]+)\/\S+?)(?:\/\3\.yaml)?$/;

/**
 * Names a live document by its key, such as `ruleset api` for `core/policy/ruleset/api`, with or
 * without the file's name. No user has that path. Returns any other text unchanged.
 */
export function fileText(key: string): string {
  const [, layer, folder, type] = STORED.exec(key) ?? [];
  const path = `${folder}/${type}.yaml`;
  if (readPath(path) === undefined) return key;
  return `${documentText(path)}${layer === "core" ? "" : ` (${LAYER_WORDS.environment})`}`;
}
