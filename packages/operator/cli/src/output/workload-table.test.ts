import { expect, it } from "vitest";
import { Out } from "./out.ts";
import { workloadTable } from "./workload-table.ts";

const POD = {
  id: "monitoring_kube-state-metrics-7b98c44db9-x2v7q",
  host: "ip-10-0-12-34__eu-west-1__compute__internal",
  labels: [{ key: "kubernetes.io/namespace", value: "monitoring" }],
  addresses: ["10.244.12.134", "fd00:244:1::2"],
  mode: "enforced",
  version: 3n,
  acked: 3n,
  state: "SYNCED",
  detail: "",
  keptThough: "",
};

function table(views, columns, isWide = false) {
  const sink = { write() {}, isTTY: true, columns };
  const out = new Out({ stdout: sink, stderr: sink, json: false, colour: false, environment: {} });
  return workloadTable(out, views, isWide);
}

it.each([60, 80, 120, 160])("pods fit %i columns, with whole ids and reasons", (columns) => {
  const detail = "the kernel has refused its policy ".repeat(5).trim();
  const lines = table([POD, { ...POD, id: "shop_db", state: "DEGRADED", detail }], columns);
  expect(lines.filter((line) => line.length > columns)).toEqual([]);
  expect(lines[1]).toContain(POD.id);
  expect(lines[1].includes(POD.host)).toBe(columns >= 120);
  expect(lines.join(" ").replace(/ +/g, " ")).toContain(`DEGRADED ${detail}`);
});

it("moves a long reason below a table of hosts, and keeps its command on one line", () => {
  const command = "`ringwall workload admit vm --host hv2`";
  const detail = `not enforced: hv2 lists this guest of hv1; if it has moved, run ${command}`;
  const vm = { ...POD, id: "vm", host: "hv1", labels: [], state: "DEGRADED", detail };
  const lines = table([vm], 80);
  expect(lines.filter((line) => line.length > 80)).toEqual([]);
  expect(lines).toContain(`  ${command}`);
  expect(table([vm], 300)[1]).toContain(detail);
});

it("shows labels with --wide, and for a list of hosts", () => {
  expect(table([POD], 300, true)[1]).toMatch(/namespace=monitoring .* fd00:244:1::2/);
  const host = { ...POD, id: "db-1", host: undefined, labels: [{ key: "role", value: "db" }] };
  expect(table([host], 80)[1]).toContain("role=db");
});
