import type { Content } from "@ringwall/declared";
import { definitionPaths, PolicyTree, readDocument, readPath } from "@ringwall/policy";
import type { PlanResult } from "./make-plan.ts";

/** Parses the live tree. Files that are identical in the repo are not parsed again. */
export function parseLiveTree({ repo, reading }: Pick<PlanResult, "repo" | "reading">): PolicyTree {
  const documents = new PolicyTree();
  for (const layer of ["core", "environment"] as const) {
    for (const [path, live] of reading.live[layer]) {
      const isSame = repo.rendered.layers[layer].get(path)?.sha256 === live.sha256;
      if (isSame) documents.adopt(repo.policy, layer, path);
      else documents.put(layer, path, live.text() ?? "");
    }
  }
  return documents;
}

/** Returns the paths of the Services and AddressGroups that a document names. */
export function definitionsIn(path: string, content: Content): string[] {
  if (readPath(path)?.kind !== "Ruleset") return [];
  const { document } = readDocument(content.text() ?? "", path);
  return document?.kind === "Ruleset" ? definitionPaths(document.spec) : [];
}
