import { diffLists } from "../diff-lists.ts";
import {
  assembleConfiguration,
  type DocumentLists,
  LIST_NAMES,
  locateFindings,
  NO_DOCUMENTS,
} from "../documents/assemble.ts";
import { documentPath, pathOf } from "../documents/document.ts";
import type { ParsedTree } from "../documents/policy-tree.ts";
import type { LocatedDocument } from "../documents/read-document.ts";
import { type Finding, sortFindings } from "../finding.ts";
import { LIMITS } from "../limits.ts";
import { admitTree, checkDocuments, checkStoredForms } from "./admit.ts";
import { countTests } from "./connection-tests.ts";

/** How a document relates to the others. */
interface Relations {
  /** The rule ids and workload ids that no other document may have. */
  readonly claims: readonly string[];
  /** The paths of the services and address groups that it names, whether or not they exist. */
  readonly references: readonly string[];
}

/**
 * Gives the findings of `admitTree`, but checks only the documents that differ from the previous
 * tree, and the rulesets that name a service or address group that has come or gone. Its state
 * describes the previous tree, valid or not, so trees may come in any order.
 */
export class TreeValidator {
  #documents: DocumentLists = NO_DOCUMENTS.documents;
  #unreadable: ReadonlySet<string> = new Set();
  /** The paths of the services, address groups and unreadable documents. */
  readonly #defined = new Set<string>();
  readonly #relations = new Map<LocatedDocument, Relations>();
  /** Has only the documents with findings. */
  readonly #findings = new Map<LocatedDocument, readonly Finding[]>();
  /** The number of documents with each claim. */
  readonly #claims = new Map<string, number>();
  #claimCount = 0;

  findings(tree: ParsedTree): Finding[] {
    this.#update(tree);
    // A conflict between documents refuses the tree, and its finding depends on their positions.
    const hasConflict =
      this.#claimCount > this.#claims.size ||
      countTests(tree.configuration.connectionTests ?? []) > LIMITS.connectionTests;
    if (hasConflict) return admitTree(tree);
    return sortFindings([tree.findings, ...this.#findings.values()].flat());
  }

  #update({ documents, unreadable }: ParsedTree): void {
    const diffs = LIST_NAMES.map((list) => diffLists(this.#documents[list], documents[list]));
    const removed = diffs.flatMap((diff) => diff.removed);
    const added = diffs.flatMap((diff) => diff.added);
    const paths = diffLists(
      [...definedPaths(removed), ...this.#unreadable],
      [...definedPaths(added), ...unreadable],
    );
    this.#documents = documents;
    this.#unreadable = unreadable;
    for (const path of paths.removed) this.#defined.delete(path);
    for (const path of paths.added) this.#defined.add(path);
    for (const located of removed) this.#forget(located);
    const dependants = this.#usersOf(new Set([...paths.removed, ...paths.added]));
    for (const located of dependants) this.#forget(located);
    for (const located of [...added, ...dependants]) this.#check(located);
  }

  #usersOf(paths: ReadonlySet<string>): LocatedDocument[] {
    if (paths.size === 0) return [];
    return [...this.#relations]
      .filter(([, { references }]) => references.some((path) => paths.has(path)))
      .map(([located]) => located);
  }

  #check(located: LocatedDocument): void {
    const { configuration, sources } = assembleConfiguration([located]);
    const references = new Set<string>();
    const lookUp = (kind: "Service" | "AddressGroup") => (name: string) => {
      const path = documentPath(kind, name);
      references.add(path);
      return name !== "" && this.#defined.has(path);
    };
    const known = { hasService: lookUp("Service"), hasAddressGroup: lookUp("AddressGroup") };
    const { findings, ruleIds } = checkDocuments(configuration, known, { fullPaths: true });
    const found = [...findings, ...checkStoredForms(configuration)];
    if (found.length > 0) this.#findings.set(located, locateFindings(found, sources));
    const workload = configuration.inventory[0]?.workload;
    const claims = workload === undefined ? [...ruleIds] : [`workload ${workload}`];
    this.#relations.set(located, { claims, references: [...references] });
    for (const claim of claims) this.#count(claim, 1);
  }

  #forget(located: LocatedDocument): void {
    for (const claim of this.#relations.get(located)?.claims ?? []) this.#count(claim, -1);
    this.#relations.delete(located);
    this.#findings.delete(located);
  }

  #count(claim: string, step: 1 | -1): void {
    const count = (this.#claims.get(claim) ?? 0) + step;
    if (count === 0) this.#claims.delete(claim);
    else this.#claims.set(claim, count);
    this.#claimCount += step;
  }
}

function definedPaths(documents: readonly LocatedDocument[]): string[] {
  return documents
    .filter(({ document: { kind } }) => kind === "Service" || kind === "AddressGroup")
    .map(({ document }) => pathOf(document));
}
