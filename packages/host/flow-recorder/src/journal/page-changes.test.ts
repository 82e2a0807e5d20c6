import { FlowVerdict } from "@ringwall/wire";
import { expect, it } from "vitest";
import { DayPage } from "./day-page.ts";
import { PageChanges, type PageRow } from "./page-changes.ts";

const row = (port: number, verdict = FlowVerdict.ALLOWED): PageRow => ({
  direction: "inbound",
  flow: new DayPage(1, 0).flow({ source: "10.0.0.2", length: 32, protocol: 6, port }, 0),
  evaluation: { verdict, ruleId: "", deniedBy: "" },
});

it.each([
  ["a new verdict is a change", [row(80), row(81, FlowVerdict.NOT_ALLOWED)], 7n, [81]],
  ["a flow that is gone needs the whole page", [row(80), row(82)], 0n, [80, 82]],
])("%s", (_, next, baseId, ports) => {
  const changes = new PageChanges();
  changes.take([row(80), row(81)]);
  changes.baseId = 7n;
  const taken = changes.take(next);
  expect([taken.baseId, taken.rows.map(({ flow }) => flow.key.port)]).toEqual([baseId, ports]);
});
