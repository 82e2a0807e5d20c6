import { expect, it } from "vitest";
import { foldLine } from "./fold-line.ts";

const LINE = "  app=web (1) → app=db (1)  tcp/5432  seen 2 times in 7 days";

it.each([
  [Number.POSITIVE_INFINITY, [LINE]],
  [50, ["  app=web (1) → app=db (1)  tcp/5432", "      seen 2 times in 7 days"]],
  [22, ["  app=web (1)", "      → app=db (1)", "      tcp/5432  seen 2", "      times in 7 days"]],
])("folds a connection to %d columns at the best places", (columns, lines) => {
  expect(foldLine(LINE, columns)).toEqual(lines);
});
