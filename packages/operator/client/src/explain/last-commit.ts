import { OperatorError } from "@ringwall/basics";
import { documentPath } from "@ringwall/policy";
import { idOf } from "../history/commits.ts";
import { type Operator, unwrapResponse } from "../operator.ts";
import { authorText } from "../text/author-text.ts";
import { effectiveFile, type LiveTree } from "../tree/tree.ts";

export type LastCommit =
  | {
      readonly kind: "commit";
      readonly sequence: number;
      readonly author: string;
      readonly message: string;
      readonly timeUnixMs: number;
    }
  /** The ruleset has no file, because it stands for a policy of the Kubernetes cluster. */
  | { readonly kind: "cluster" };

/** Returns the last commit up to `tree` that changed a ruleset's effective file. Throws OperatorError. */
export async function readLastCommit(
  operator: Operator,
  tree: LiveTree,
  ruleset: string,
): Promise<LastCommit> {
  const file = effectiveFile(tree, documentPath("Ruleset", ruleset));
  if (file === undefined || tree.head === undefined) return { kind: "cluster" };
  const request = { commitId: idOf(tree.head), lastChangeOf: file.path, limit: 1 };
  const { lastChange } = unwrapResponse("config.tree", await operator.call("config.tree", request));
  if (lastChange === undefined)
    throw new OperatorError("refused", `no commit is known to have changed ${file.path}`);
  return {
    kind: "commit",
    sequence: Number(lastChange.inputs?.configSequence ?? 0n),
    author: authorText(lastChange),
    message: lastChange.message,
    timeUnixMs: Number(lastChange.timeUnixMs),
  };
}
