/**
 * Only operators may change labels, modes and guardrails. Guardrails are tiered rulesets, which include
 * those of quarantines, and the services and address groups that they name. KubernetesPolicies
 * documents count too: they open pods and bring in tiered rulesets. Documents are protected by path,
 * in both layers, so an overlay cannot hide one.
 */
import { type DocumentKind, documentPath, documentText, readPath } from "../documents/document.ts";
import {
  type DocumentVersions,
  definitionPaths,
  type Restriction,
  rulesetsOf,
} from "./document-versions.ts";

const GUARDRAIL_KINDS: ReadonlySet<string | undefined> = new Set<DocumentKind>([
  "Ruleset",
  "Service",
  "AddressGroup",
  "KubernetesPolicies",
]);

/** True for the path of an Inventory document. */
export function isInventoryPath(path: string): boolean {
  return readPath(path)?.kind === "Inventory";
}

/** True for the path of a document that decides workloads' labels and modes. */
export function setsLabelsOrModes(path: string): boolean {
  const kind = readPath(path)?.kind;
  return kind === "Inventory" || kind === "Containers";
}

/** True if the kind of document at this path can be a guardrail. */
export function mayBeGuardrail(path: string): boolean {
  return GUARDRAIL_KINDS.has(readPath(path)?.kind);
}

/** Returns those of `paths` that only an operator may change. */
export function findOperatorOnly(
  paths: readonly string[],
  versions: DocumentVersions,
): Restriction[] {
  const guardrails = findGuardrails(versions);
  return paths.flatMap((path) => {
    const reason = describeKind(path) ?? guardrails.get(path);
    return reason === undefined ? [] : [{ path, reason }];
  });
}

function describeKind(path: string): string | undefined {
  const document = readPath(path);
  if (document?.kind === "KubernetesPolicies")
    return `the KubernetesPolicies document ${document.name}`;
  return setsLabelsOrModes(path) ? `${documentText(path)}, which sets labels or modes` : undefined;
}

/** Describes each guardrail, by path. Disabled rulesets count too, and so does a lost one. */
function findGuardrails(versions: DocumentVersions): Map<string, string> {
  const guardrails = new Map<string, string>();
  for (const path of versions.lost) {
    if (readPath(path)?.kind === "Ruleset")
      guardrails.set(path, `${path}, which can't be read and may have a tier`);
  }
  for (const spec of rulesetsOf(versions).filter(({ tier }) => tier !== undefined)) {
    const ruleset = `the ${spec.tier}-tier ruleset ${spec.name}`;
    guardrails.set(documentPath("Ruleset", spec.name), ruleset);
    for (const path of definitionPaths(spec)) {
      guardrails.set(path, `${documentText(path)}, which ${ruleset} uses`);
    }
  }
  return guardrails;
}
