import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { names } from "@ringwall/streams";
import {
  AdmitWorkloadRequestSchema,
  ReportWorkloadRequestSchema,
  type WorkloadRecord,
  WorkloadRecordSchema,
  WorkloadSource,
} from "@ringwall/wire";
import { CONTAINER_GUESTS_PER_HOST, containerGuestId } from "@ringwall/wire/node";
import { beforeEach, expect, it } from "vitest";
import { Registry } from "../registry/registry.ts";
import { storedRecord } from "../testing/stored.ts";
import { writeContext } from "../testing/write-context.ts";
import { applyOperation, type Operation } from "../writes/operation.ts";
import { GuestReconciler } from "./guest-reconciler.ts";
import { hostDirectory } from "./host-directory.ts";

type Report = MessageInitShape<typeof ReportWorkloadRequestSchema>;

const WEB = "shop_web_hv";

let records: Map<string, WorkloadRecord>;
let wallMs = 0;
beforeEach(() => {
  const host = (id: string) => create(WorkloadRecordSchema, { id, keys: [`key-${id}`] });
  records = new Map(["hv", "other"].map((id) => [id, host(id)]));
});

/** Applies an operation to `records`, and returns the refusal's code or "ok". */
function write(id: string, operation: Operation): string {
  const context = { ...writeContext(records), wallMs: ++wallMs };
  const result = applyOperation({ record: records.get(id), sequence: 1 }, operation, context);
  if (result.kind === "refused") return result.code;
  if (result.record === undefined) records.delete(id);
  else records.set(id, result.record);
  return "ok";
}

function report(service: string, init: Report = {}): string {
  const container = { project: "shop", service };
  const request = create(ReportWorkloadRequestSchema, {
    id: containerGuestId("hv", container),
    source: WorkloadSource.AGENT,
    host: "hv",
    speaker: "key-hv",
    addresses: ["10.8.0.2"],
    container,
    ...(init as object),
  });
  return write(request.id, { kind: "report", request });
}

it("a container's record has no labels or outbounds, and only its namespace's services", () => {
  const services = ["shop/web", "bank/vault"];
  report("web", { labels: { env: "prod" }, outbounds: services, services, namespace: "shop" });
  expect(records.get(WEB)).toMatchObject({ host: "hv", outbounds: [], leased: false });
  expect(records.get(WEB)?.labels).toEqual({});
  expect(records.get(WEB)?.rows).toMatchObject([{ service: "shop/web" }]);
  report("web", { services });
  expect(records.get(WEB)).toMatchObject({ namespace: "", rows: [] });
});

it("a report without the container's name leaves the guest a container", () => {
  report("web");
  report("web", { container: undefined, addresses: [] });
  expect(records.get(WEB)).toMatchObject({ addresses: [], container: { service: "web" } });
});

it.each<[string, string, Report, string]>([
  ["another id", "web", { id: "other" }, "invalid"],
  ["another host's key", "web", { speaker: "key-other" }, "conflict"],
  ["a service that is no label value", "a b", {}, "invalid"],
  ["no leave to register", "web", { existingOnly: true }, "not_found"],
])("a report with %s registers nothing", (_, service, init, code) => {
  expect(report(service, init)).toBe(code);
  expect([...records.values()].filter(({ container }) => container)).toEqual([]);
});

it("a container replaces no guest that an operator admitted, and an operator edits no container", () => {
  const admit = (id: string) =>
    write(id, { kind: "admit", request: create(AdmitWorkloadRequestSchema, { id, host: "hv" }) });
  admit("shop_db_hv");
  expect(report("db")).toBe("id-taken");
  report("web");
  expect(admit(WEB)).toBe("conflict");
  expect(report("web", { source: WorkloadSource.OPERATOR })).toBe("conflict");
});

it("a gateway removes only a container guest of its host that is not enforced", () => {
  const withdraw = (init: Report) => report("web", { isWithdrawn: true, ...(init as object) });
  report("web");
  expect(withdraw({ id: "other" })).toBe("refused");
  expect(withdraw({ host: "other" })).toBe("refused");
  write(WEB, { kind: "enforced", enforced: true });
  expect(withdraw({})).toBe("conflict");
  report("db");
  expect(report("db", { isWithdrawn: true })).toBe("ok");
  expect([...records.keys()]).toEqual(["hv", "other", WEB]);
});

it("a full host refuses new guests, until the one that stopped first has made room", () => {
  for (let at = 1; at < CONTAINER_GUESTS_PER_HOST; at++) report(`s${at}`);
  report("s9", { addresses: [] });
  report("s3", { addresses: [] });
  expect([report("last"), report("more")]).toEqual(["ok", "too_large"]);

  const registry = new Registry(names());
  const reconciler = new GuestReconciler({
    registry,
    hosts: hostDirectory(registry, () => false),
    isServing: () => true,
    submit: (_, { id, operation }) => write(id, operation),
  });
  for (const record of [...records.values()]) {
    const stored = storedRecord(names(), registry.revision + 1, record);
    const change = registry.apply(stored)?.change;
    if (change !== undefined) reconciler.changed(change);
  }
  expect([records.has("shop_s9_hv"), records.has("shop_s3_hv")]).toEqual([false, true]);
  expect(report("more")).toBe("ok");
});
