import { expect, it } from "vitest";
import { FlowTable } from "./flow-table.ts";
import { groupFlows } from "./group-flows.ts";
import { DAY_S } from "./stored-day.ts";
import { dayRecord } from "./testing/records.ts";

const DAY = 20_000;
const SPAN = { sinceS: DAY * DAY_S, untilS: (DAY + 1) * DAY_S };

it("groupFlows treats constructor as an ordinary label key", () => {
  const table = new FlowTable();
  const party = { workload: "web", labels: { role: "web" } };
  table.put(dayRecord("db", DAY, [{ from: "10.0.0.1", port: 5432, party }]));
  const called = [{ id: "db", labels: { constructor: "acme" } }];
  const steps = groupFlows(table, called, SPAN, ["constructor"]);
  let step = steps.next();
  while (!step.done) step = steps.next();
  expect(step.value).toMatchObject([{ caller: [""], callee: ["acme"], port: 5432 }]);
});
