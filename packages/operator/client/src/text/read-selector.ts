import { OperatorError } from "@ringwall/basics";
import { LabelsError, parseBoundedSelector, type SelectorSpec } from "@ringwall/labels";

/** Parses a label selector. Throws OperatorError `usage` if it is invalid. */
export function readSelector(text: string): SelectorSpec {
  try {
    return parseBoundedSelector(text);
  } catch (error) {
    if (!(error instanceof LabelsError)) throw error;
    throw new OperatorError("usage", error.message, {
      hint: "write a selector such as 'app=web|api env=prod'; all keys must match",
    });
  }
}
