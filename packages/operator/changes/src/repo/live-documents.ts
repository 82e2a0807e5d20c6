import type { AlreadyRead } from "@ringwall/client";
import type { Content } from "@ringwall/declared";
import { definitionPaths, readDocument, readPath } from "@ringwall/policy";
import { toHex } from "@ringwall/wire";
import type { PlanResult } from "./make-plan.ts";

/** Supplies the files that a plan has read. Those that the repo has too are not parsed again. */
export function localFilesOf({ repo, reading }: PlanResult): AlreadyRead["putLocal"] {
  return (documents, { layer, path, sha256 }) => {
    const digest = toHex(sha256);
    const live = reading.live[layer].get(path);
    if (repo.rendered.layers[layer].get(path)?.sha256 === digest)
      documents.adopt(repo.policy, layer, path);
    else if (live?.sha256 === digest) documents.put(layer, path, live.text() ?? "");
    else return false;
    return true;
  };
}

/** Returns the paths of the Services and AddressGroups that a document names. */
export function definitionsIn(path: string, content: Content): string[] {
  if (readPath(path)?.kind !== "Ruleset") return [];
  const { document } = readDocument(content.text() ?? "", path);
  return document?.kind === "Ruleset" ? definitionPaths(document.spec) : [];
}
