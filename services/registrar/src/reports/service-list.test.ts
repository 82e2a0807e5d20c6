import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import {
  AdmitWorkloadRequestSchema,
  EnrolWorkloadRequestSchema,
  Presence,
  PresenceMarkSchema,
  ReportWorkloadRequestSchema,
  type WorkloadRecord,
  WorkloadRecordSchema,
  WorkloadSource,
} from "@ringwall/wire";
import { containerGuestId } from "@ringwall/wire/node";
import { beforeEach, expect, it } from "vitest";
import { reconcile } from "../guests/node-rules.ts";
import { writeContext } from "../testing/write-context.ts";
import { evaluateJobs } from "../writes/evaluate-jobs.ts";
import { applyOperation, type Operation, type Result } from "../writes/operation.ts";
import type { OwnerKey } from "../writes/owner-key.ts";
import { REPORT_LIMITS } from "./limits.ts";

type Report = MessageInitShape<typeof ReportWorkloadRequestSchema>;
type Admission = MessageInitShape<typeof AdmitWorkloadRequestSchema>;
type Enrolment = MessageInitShape<typeof EnrolWorkloadRequestSchema>;

const BOTH = ["shop/api", "shop/db"];

let records: Map<string, WorkloadRecord>;
let wallMs: number;
beforeEach(() => {
  records = new Map();
  wallMs = 100;
  enrol({ labels: { role: "api" } });
});

function write(id: string, operation: Operation): Result {
  const context = { ...writeContext(records), wallMs };
  const result = applyOperation({ record: records.get(id), sequence: 1 }, operation, context);
  if (result.kind === "next" && result.record !== undefined) {
    records.set(
      id,
      fromBinary(WorkloadRecordSchema, toBinary(WorkloadRecordSchema, result.record)),
    );
  }
  return result;
}

function enrol(init: Enrolment): Result {
  const terms = { id: "h", key: "key", namespace: "shop", exact: true, replaces: true };
  const request = create(EnrolWorkloadRequestSchema, { ...terms, ...(init as object) });
  return write(request.id, { kind: "enrol", request });
}

function report(init: Report = {}): Result {
  const own = { id: "h", source: WorkloadSource.AGENT, speaker: "key", services: BOTH };
  const request = create(ReportWorkloadRequestSchema, { ...own, ...(init as object) });
  return write(request.id, { kind: "report", request });
}

function admit(init: Admission): Result {
  const own = { id: "h", keepLabels: true };
  const request = create(AdmitWorkloadRequestSchema, { ...own, ...(init as object) });
  return write(request.id, { kind: "admit", request });
}

const allow = (...patterns: string[]) => admit({ allowedServices: { patterns } });
const served = (id = "h") => records.get(id)?.rows.map(({ service }) => service);
const listOf = (id = "h") => records.get(id)?.allowedServices?.patterns;
const tokenList = (setUnixMs: bigint, ...patterns: string[]) => ({
  allowedServices: { patterns, setUnixMs },
});

it("a list is narrowed, widened and removed without another report", () => {
  report();
  const before = records.get("h");
  allow("shop/db");
  expect(served()).toEqual(["shop/db"]);
  expect(records.get("h")?.endpointProblem).toMatch(/^shop\/api may not be served/);
  allow();
  expect(served()).toEqual([]);
  allow("shop/*");
  expect(served()).toEqual(BOTH);
  allow("shop/db");
  admit({ clearAllowedServices: true });
  expect(records.get("h")).toEqual(before);
});

it.each([WorkloadSource.AGENT, WorkloadSource.INVENTORY])(
  "a report from source %i is told of unlisted services, and repeating it writes nothing",
  (source) => {
    allow("shop/api");
    const problems = [{ code: "service_not_listed", service: "shop/db", refused: true }];
    expect(report({ source })).toMatchObject({ changed: true, problems });
    expect(report({ source })).toMatchObject({ changed: false, problems });
    expect(served()).toEqual(["shop/api"]);
  },
);

it("a service that is no longer reported does not come back with a wider list", () => {
  allow("shop/api");
  report();
  report({ services: ["shop/api"] });
  allow("shop/*");
  expect(served()).toEqual(["shop/api"]);
});

it("a list never allows more than the namespace, also after a move to another", () => {
  allow("shop/api", "bank/vault");
  report({ services: [...BOTH, "bank/vault"] });
  expect(served()).toEqual(["shop/api"]);
  admit({ namespace: "other" });
  allow("shop/*");
  expect(served()).toEqual([]);
});

it("a list outlasts relabelling, an import, expiry, a renewal, a revocation and a plain token", () => {
  allow("shop/api");
  const mark = create(PresenceMarkSchema, { revision: 1n, presence: Presence.EXPIRED });
  const steps = [
    () => admit({ labels: { role: "web" }, keepLabels: false }),
    () => report({ source: WorkloadSource.INVENTORY, services: [] }),
    () => write("h", { kind: "presence", mark }),
    () => enrol({ key: "renewed", renews: "key" }),
    () => write("h", { kind: "revoke" }) && enrol({ key: "third" }),
  ];
  for (const step of steps) {
    expect(step().kind).toBe("next");
    report();
    expect([listOf(), served()]).toEqual([["shop/api"], ["shop/api"]]);
  }
});

it("a token replaces only an older list, and only if it names the host", () => {
  enrol({ id: "new", exact: false, ...tokenList(50n, "shop/db") });
  expect(listOf("new")).toEqual(["shop/db"]);
  allow("shop/api");
  enrol({ key: "second", ...tokenList(50n, "shop/*") });
  enrol({ key: "second", exact: false, ...tokenList(200n, "shop/*") });
  expect(listOf()).toEqual(["shop/api"]);
  enrol({ key: "second", ...tokenList(200n, "shop/db") });
  expect(listOf()).toEqual(["shop/db"]);
  // The clock is behind that of the token.
  allow();
  enrol({ key: "third", ...tokenList(200n, "shop/db") });
  expect(listOf()).toEqual([]);
});

it("a guest has its own list, or else follows its host's, as containers do", () => {
  const container = { project: "shop", service: "web" };
  const guests = ["listed", "unlisted", containerGuestId("h", container)];
  admit({ id: "listed", host: "h", namespace: "shop", allowedServices: { patterns: ["shop/db"] } });
  admit({ id: "unlisted", host: "h", namespace: "shop" });
  const reportAll = () => {
    report({ id: "listed" });
    report({ id: "unlisted" });
    report({ id: guests[2], host: "h", container, namespace: "shop" });
  };
  const reconcileAll = () => {
    for (const id of guests) write(id, { kind: "reconcile" });
    for (const record of records.values())
      expect(reconcile(record, writeContext(records).hosts)).toBe(record);
  };
  reportAll();
  allow("shop/api");
  for (const step of [reconcileAll, reportAll]) {
    step();
    expect(guests.map((id) => served(id))).toEqual([["shop/db"], ["shop/api"], ["shop/api"]]);
  }
  admit({ clearAllowedServices: true });
  reconcileAll();
  expect(guests.map((id) => served(id))).toEqual([["shop/db"], BOTH, BOTH]);
});

it("a node's list does not limit its pods", () => {
  admit({ node: true, allowedServices: {} });
  report({ id: "pod", source: WorkloadSource.KUBERNETES, host: "h", namespace: "shop" });
  expect([records.get("pod")?.host, served("pod")]).toEqual(["h", BOTH]);
});

it("an invalid list is refused, and the stored one stays", () => {
  allow("shop/api");
  const tooMany = Array.from({ length: 65 }, (_, index) => `shop/s${index}`);
  for (const patterns of [["api"], [""], ["*/*"], ["shop/a*"], ["role=web"], tooMany])
    expect(allow(...patterns)).toMatchObject({ kind: "refused", code: "invalid" });
  expect(listOf()).toEqual(["shop/api"]);
});

it("a host can't keep a list out by filling its record", () => {
  report();
  const sized = (length: number) =>
    create(WorkloadRecordSchema, { ...records.get("h"), instance: "x".repeat(length) });
  const rest = toBinary(WorkloadRecordSchema, sized(100_000)).length - 100_000;
  const record = sized(REPORT_LIMITS.recordBytes - rest);
  const request = create(AdmitWorkloadRequestSchema, {
    id: "h",
    keepLabels: true,
    allowedServices: { patterns: ["shop/db"] },
  });
  const job = { id: "h", operation: { kind: "admit", request }, sinceMs: 0, settle() {} } as const;
  const ownerKey = { flagOf: () => undefined } as unknown as OwnerKey;
  const after = evaluateJobs({ record, sequence: 1 }, [job], {
    ...writeContext(),
    wallMs,
    ownerKey,
  });
  expect(after.record?.rows).toMatchObject([{ service: "shop/db" }]);
});
