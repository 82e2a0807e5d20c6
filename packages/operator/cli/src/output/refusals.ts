import type { OperatorError } from "@ringwall/basics";
import { fileText } from "@ringwall/policy/paths";
import type { Paint } from "./paint.ts";

/** Converts a reason to refuse a change to the `--json` form. */
export function refusalJson({
  message,
  details: { reason, hint = "", lines = [] },
}: OperatorError) {
  return { message: reason ?? message, lines, hint };
}

/** Lists the reasons to refuse a change, each with its remedy. */
export function refusalLines(
  refusals: readonly OperatorError[],
  paint: Paint,
  what: "apply" | "commit" = "apply",
): string[] {
  return refusals
    .map(refusalJson)
    .flatMap(({ message, hint, lines }) => [
      paint.yellow(`stops the ${what}: ${message}`),
      ...lines.map((line) => `    ${fileText(line)}`),
      ...(hint === "" ? [] : [`    ${paint.dim(hint)}`]),
    ]);
}
