import { create, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { CHECK_ANNOTATION, PORT_ANNOTATION, WEIGHT_ANNOTATION } from "@ringwall/endpointmeta";
import { endpointState, workloadSpec } from "@ringwall/policy";
import { WorkloadDecoder } from "@ringwall/streams";
import {
  ReportWorkloadRequestSchema,
  type WorkloadRecord,
  WorkloadRecordSchema,
  WorkloadSource,
} from "@ringwall/wire";
import { expect, it } from "vitest";
import { evaluateReport } from "./report.ts";
import { sameRecord } from "./same-record.ts";
import { Scopes } from "./scopes.ts";

type Init = MessageInitShape<typeof ReportWorkloadRequestSchema>;

const ADDRESS = "10.0.0.1";
const context = { scopes: new Scopes({}), wallMs: 1, removedFlag: undefined };
const service = (name: string, port: string, passing?: string[]) => ({
  service: `shop/${name}`,
  annotations: { [PORT_ANNOTATION]: port, ...(passing && { [CHECK_ANNOTATION]: "tcp" }) },
  ...(passing && { check: { passing, failure: passing.length > 0 ? "" : "refused" } }),
});
const api = service("api", "80", [ADDRESS]);
const db = service("db", "5432", []);
const drainOfDb = { draining: true, drainedServices: ["shop/db"] };

/** Returns the record as another service reads it. */
function store(init: Init, existing?: WorkloadRecord): WorkloadRecord {
  const base = { id: "a", source: WorkloadSource.AGENT, namespace: "shop", addresses: [ADDRESS] };
  const request = create(ReportWorkloadRequestSchema, { ...base, ...init });
  const decision = evaluateReport(request, existing, context);
  if (decision.kind === "refused") throw new Error(decision.message);
  const read = new WorkloadDecoder(() => 0).decode(toBinary(WorkloadRecordSchema, decision.record));
  expect(sameRecord(read, decision.record)).toBe(true);
  return read;
}

function states(record: WorkloadRecord): string[] {
  const spec = workloadSpec(record);
  return spec.rows.map((row) => `${row.service}:${row.port} ${endpointState(spec, row, ADDRESS)}`);
}

it("gives each service its own port and health", () => {
  const record = store({ describedServices: [db, api, service("log", "514")] });
  expect(states(record)).toEqual([
    "shop/api:80 healthy",
    "shop/db:5432 failing",
    "shop/log:514 healthy",
  ]);
  expect(record.endpointProblem).toBeUndefined();
  expect(record.check).toBeUndefined();
});

it("does not count a check without a result as passing", () => {
  const { check: _, ...unchecked } = api;
  expect(states(store({ describedServices: [unchecked] }))).toEqual(["shop/api:80 failing"]);
});

it.each([
  [{ service: "shop/db", problem: "no entry" }, /^shop\/db: no entry/],
  [service("db", "x"), /^shop\/db: endpoint.aether.io\/port/],
  [{ ...db, service: "bank/db" }, /bank\/db may not be served/],
])("reports one service's problem, and keeps the other (%#)", (bad, message) => {
  const record = store({ describedServices: [bad, api] });
  expect(states(record)).toEqual(["shop/api:80 healthy"]);
  expect(record.endpointProblem).toMatch(message);
});

it("reads the outbounds and the misspelt keys in a service's annotations", () => {
  const more = { "config.aether.io/upstreams": "shop/db", "endpoint.ringwall.io/chek": "tcp" };
  const record = store({ describedServices: [{ service: "shop/api", annotations: more }] });
  expect(record.outbounds).toEqual(["shop/db"]);
  expect(record.endpointProblem).toMatch(/^shop\/api: unknown annotation/);
});

it("drains one service", () => {
  const record = store({ describedServices: [db, api], ...drainOfDb });
  expect(states(record)).toEqual(["shop/api:80 healthy", "shop/db:5432 draining"]);
});

it.each([WorkloadSource.AGENT, WorkloadSource.OPERATOR])(
  "drains one of the services that share annotations, and restores its weight (source %i)",
  (source) => {
    const flat = { services: ["shop/api", "shop/db"], annotations: { [WEIGHT_ANNOTATION]: "7" } };
    const first = store({ ...flat, source });
    const drained = store({ ...flat, ...drainOfDb }, store({ ...flat, ...drainOfDb }, first));
    expect(states(drained)).toEqual(["shop/api:8080 healthy", "shop/db:8080 draining"]);
    expect(workloadSpec(drained).rows.map(({ weight }) => weight)).toEqual([7, 7]);
    expect(store(flat, drained).rows).toEqual(first.rows);
  },
);

it("applies the size limit to the annotations of all services together", () => {
  const annotations = { note: "x".repeat(200_000) };
  const describedServices = [api, db].map((each) => ({ ...each, annotations }));
  expect(() => store({ describedServices })).toThrow("annotations have 400008 bytes");
});
