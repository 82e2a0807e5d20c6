import type { FindingLine } from "@ringwall/basics";
import { asObject } from "@ringwall/kubernetes";
import { type ManifestItem, readManifest } from "@ringwall/kubernetes/edits";
import { isDocumentKind } from "@ringwall/policy";
import { readKubernetesValues } from "./kubernetes-file.ts";
import type { DocumentText } from "./split-documents.ts";

/** Only a document with one of these words is parsed to see whether it is a Kubernetes object. */
const KUBERNETES_WORD = /apiVersion|NetworkPolicy/;

/** Where a document begins. */
export type Position = Pick<FindingLine, "file" | "line">;

/** Collects the Kubernetes objects among the documents of `apply --file`. */
export class KubernetesManifests {
  /** The policies, namespaces, routes and ReferenceGrants. */
  readonly objects: unknown[] = [];
  /** The titles of the routes and ReferenceGrants. */
  readonly routes: string[] = [];
  /** By title, such as `NetworkPolicy shop/db`. */
  readonly positions = new Map<string, Position>();
  readonly findings: FindingLine[] = [];
  /** The files that have any Kubernetes object. */
  readonly files = new Set<string>();
  readonly #skippedKinds = new Set<string>();
  readonly #namespace: string | undefined;

  /** `namespace` is for the objects that name none. */
  constructor(namespace: string | undefined) {
    this.#namespace = namespace;
  }

  /** True if there is a route or a ReferenceGrant, and no policy. */
  get isOnlyRoutes(): boolean {
    const hasPolicy = this.objects.some((each) => /NetworkPolicy$/.test(`${asObject(each).kind}`));
    return this.routes.length > 0 && !hasPolicy;
  }

  /** Reads a document if it is a Kubernetes object or list, and returns whether it is one. */
  take(file: string, { text, lineOffset }: DocumentText): boolean {
    if (!KUBERNETES_WORD.test(text)) return false;
    // The reader of Ringwall's documents reports syntax errors.
    const [value] = readKubernetesValues(text) ?? [];
    const { apiVersion, kind, metadata } = asObject(value);
    // Both systems have a kind Service. Only that of Kubernetes has metadata.
    if (kind === "Service" ? metadata === undefined : isDocumentKind(String(kind))) return false;
    if (apiVersion === undefined && !/(?:NetworkPolicy|List)$/.test(String(kind))) return false;
    this.files.add(file);
    // kubectl prints a list's kind last, so a list without one may have been cut off.
    for (const item of readManifest(kind === undefined ? {} : value, this.#namespace)) {
      this.#add(item, { file, line: lineOffset + 1 });
    }
    return true;
  }

  #add(item: ManifestItem, position: Position): void {
    const report = (rule: string, message: string, warning: boolean): void => {
      this.findings.push({ ...position, path: "", rule, message, warning });
    };
    if (item.type === "invalid") {
      report("kubernetes", item.message, false);
    } else if (item.type === "skipped") {
      if (this.#skippedKinds.has(item.kind)) return;
      this.#skippedKinds.add(item.kind);
      report("kubernetes", `the preview ignores every ${item.kind}`, true);
    } else {
      const { title, object, isDefaulted } = item;
      const earlier = this.positions.get(title);
      if (earlier !== undefined) {
        const message = `${title} is already defined at ${earlier.file}:${earlier.line}; keep one`;
        report("duplicate-name", message, false);
      }
      if (isDefaulted) {
        report(
          "kubernetes",
          `${title}: no namespace is set; pass --namespace for another one`,
          true,
        );
      }
      this.positions.set(title, position);
      this.objects.push(object);
      if (item.isRoute) this.routes.push(title);
    }
  }
}
