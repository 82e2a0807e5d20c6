import { create, type MessageInitShape } from "@bufbuild/protobuf";
import {
  CommitPlaceSchema,
  PortClass,
  Presence,
  ReportWorkloadRequestSchema,
  type WorkloadRecord,
  WorkloadRecordSchema,
  WorkloadSource,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { type EnforcedFlag, evaluateReport } from "./report.ts";
import { sameRecord } from "./same-record.ts";
import { Scopes } from "./scopes.ts";

type Init = MessageInitShape<typeof ReportWorkloadRequestSchema>;

const SCOPES = new Scopes({
  shop: { services: ["shop/*", "shared/metrics"], subnets: ["10.0.0.0/8", "fd00::/8"] },
});

function judge(request: Init, existing?: WorkloadRecord, removedFlag?: EnforcedFlag) {
  const message = create(ReportWorkloadRequestSchema, {
    id: "web-1",
    source: WorkloadSource.KUBERNETES,
    ...request,
  });
  return evaluateReport(message, existing, { scopes: SCOPES, wallMs: 1_000, removedFlag });
}

function stored(request: Init, existing?: WorkloadRecord, removedFlag?: EnforcedFlag) {
  const verdict = judge(request, existing, removedFlag);
  if (verdict.kind === "refused") throw new Error(verdict.message);
  return verdict;
}

function existing(init: MessageInitShape<typeof WorkloadRecordSchema>): WorkloadRecord {
  return create(WorkloadRecordSchema, { id: "web-1", presence: Presence.LIVE, ...init });
}

describe("a workload report", () => {
  it("is refused before large metadata is copied into a thousand rows", () => {
    const services = Array.from({ length: 1000 }, (_, index) => `shop/s-${index}`);
    const annotations = { "metadata.endpoint.aether.io/x": "x".repeat(200_000) };
    const message = expect.stringContaining("bytes of annotations in rows");
    expect(judge({ services, annotations })).toMatchObject({ kind: "refused", message });
  });

  it("is refused before a million rows are made", () => {
    const services = Array.from({ length: 1000 }, (_, index) => `shop/s-${index}`);
    const serviceAddresses = services.map((_, index) => `10.1.${index >> 8}.${index & 255}`);
    const message = expect.stringContaining("1000000 rows, at most 32768");
    expect(judge({ services, serviceAddresses })).toMatchObject({ kind: "refused", message });
  });

  it("has its invalid workload and service addresses listed as problems", () => {
    const { record, problems } = stored({
      addresses: ["10.1.0.4", "10.1.0.400", "fe80::1", "10.1.0.5/33", "host-1"],
      serviceAddresses: ["10.1.0.6", ""],
    });
    expect(record.addresses).toEqual(["10.1.0.4"]);
    expect(problems.map(({ code, value, refused }) => [code, value, refused])).toEqual(
      ["", "10.1.0.400", "10.1.0.5/33", "host-1"].map((text) => ["address_unreadable", text, true]),
    );
  });

  it("becomes a record with parsed addresses, rows and outbounds", () => {
    const { record, problems } = stored({
      labels: { b: "2", a: "1" },
      addresses: ["fd00::1/64", "10.1.0.4/24", "::ffff:10.1.0.4", "127.0.0.1", "fe80::1"],
      services: ["shop/web", "shop/web"],
      annotations: {
        "endpoint.aether.io/port": "443",
        "endpoint.aether.io/ports": "9000=tcp",
        "metadata.endpoint.aether.io/zone": "a",
        "config.aether.io/upstreams": "shop/db, shop/cache,",
      },
      outbounds: ["shop/api"],
      namespace: "shop",
    });
    expect(problems).toEqual([]);
    expect(record).toMatchObject({
      labels: { a: "1", b: "2" },
      addresses: ["10.1.0.4", "fd00::1"],
      rows: [
        {
          service: "shop/web",
          port: 443,
          ports: [443, 9000],
          portClasses: { 443: PortClass.HTTP, 9000: PortClass.TCP },
          weight: 1024,
          metadata: { zone: "a" },
        },
      ],
      outbounds: ["shop/api", "shop/cache", "shop/db"],
      presence: Presence.LIVE,
      namespace: "shop",
    });
  });

  it("has its invalid rows refused with reasons, and the rest stored", () => {
    const { record, problems } = stored({
      addresses: ["10.1.0.4", "192.0.2.1"],
      services: ["Shop/Web", "other/db", "shared/metrics", "shop/web"],
      outbounds: ["redis"],
      namespace: "shop",
    });
    expect(record.rows.map((row) => row.service)).toEqual(["shared/metrics", "shop/web"]);
    expect(record.addresses).toEqual(["10.1.0.4"]);
    expect(problems.map(({ code, service, value }) => [code, service || value])).toEqual([
      ["service-key", "Shop/Web"],
      ["service_not_allowed", "other/db"],
      ["outbound", "redis"],
      ["address_not_allowed", "192.0.2.1"],
    ]);
    expect(problems.every((problem) => problem.refused)).toBe(true);
  });

  it("has every row refused whose annotations do not parse", () => {
    const { record, problems } = stored({
      services: ["a/web", "b/web"],
      annotations: { "endpoint.aether.io/ports": "80=grpc" },
    });
    expect(record.rows).toEqual([]);
    expect(problems.filter((each) => each.refused).map((each) => each.service)).toEqual([
      "a/web",
      "b/web",
    ]);
  });

  it("gets strict-check findings as warnings, or is refused in strict mode", () => {
    const annotations = { "endpoint.aether.io/port": "18001" };
    const lenient = stored({ services: ["a/web"], annotations });
    expect(lenient.record.rows).toHaveLength(1);
    expect(lenient.problems).toMatchObject([{ code: "port-reserved", refused: false }]);
    const strict = judge({ services: ["a/web"], annotations, strict: true });
    expect(strict).toMatchObject({ kind: "refused", code: "refused" });
    expect(strict.problems).toMatchObject([{ code: "port-reserved", refused: true }]);
  });

  it.each([
    ["an id out of grammar", { id: "Web.1" }, "workload id"],
    ["a label out of grammar", { labels: { "a b": "1" } }, "label key"],
    ["an empty label value", { labels: { a: "" } }, "value"],
    ["a namespace out of grammar", { namespace: "Shop" }, "namespace"],
    ["no source", { source: WorkloadSource.UNSPECIFIED }, "source"],
    ["too many addresses", { addresses: new Array(2_000).fill("10.0.0.1") }, "2000 addresses"],
    ["too large annotations", { annotations: { a: "x".repeat(300_000) } }, "300001 bytes"],
    ["too long attributes", { attributes: { a: "x".repeat(2_000) } }, "attribute a"],
  ] as const)("is refused entirely for %s", (_, request, words) => {
    const verdict = judge(request as Init);
    expect(verdict).toMatchObject({ kind: "refused", code: "invalid" });
    expect(verdict.kind === "refused" && verdict.message).toContain(words);
  });

  it("has all its validation errors listed at once", () => {
    const verdict = judge({ id: "A", namespace: "B", labels: { "": "" } });
    expect(verdict.kind === "refused" && verdict.message.split("; ").length).toBe(4);
  });

  it("never creates a workload when existingOnly is set", () => {
    expect(judge({ existingOnly: true })).toMatchObject({ code: "not_found" });
    expect(judge({ existingOnly: true }, existing({})).kind).toBe("record");
  });

  it("keeps the enforced mark, even across a removal", () => {
    expect(stored({}, existing({ enforced: true })).record.enforced).toBe(true);
    const enforcedAt = create(CommitPlaceSchema, { generation: 1n, configSequence: 7n });
    const returned = stored({}, undefined, { enforced: true, enforcedAt }).record;
    expect(returned).toMatchObject({ enforced: true, enforcedAt });
    expect(stored({}).record.enforced).toBe(false);
  });

  it("marks the workload DRAINING when it sets draining", () => {
    expect(stored({ draining: true }).record.presence).toBe(Presence.DRAINING);
  });
});

describe("an agent's report", () => {
  it("preserves the workload's current and retired keys", () => {
    const host = existing({ keys: ["NEW"], retiredKeys: ["OLD"], source: WorkloadSource.AGENT });
    const { record } = stored({ source: WorkloadSource.AGENT, addresses: ["10.1.0.4"] }, host);
    expect(record).toMatchObject({ keys: ["NEW"], retiredKeys: ["OLD"] });
  });

  const source = WorkloadSource.AGENT;

  it("cannot set labels", () => {
    expect(stored({ source, labels: { app: "db" } }).record.labels).toEqual({});
    const admitted = existing({ source: WorkloadSource.OPERATOR, labels: { app: "web" } });
    const { record } = stored({ source, labels: { app: "db" } }, admitted);
    expect(record).toMatchObject({ labels: { app: "web" }, source, leased: true });
  });

  it("can serve only services that its namespace allows, and none without a namespace", () => {
    expect(stored({ source, services: ["a/web"] }).problems).toMatchObject([
      { code: "service_not_allowed" },
    ]);
    const services = ["a/web", "b/web"];
    const { record } = stored({ source, services, namespace: "a" });
    expect(record.rows.map((row) => row.service)).toEqual(["a/web"]);
    const admitted = existing({ source: WorkloadSource.OPERATOR, namespace: "b" });
    expect(stored({ source, services }, admitted).record.rows).toMatchObject([
      { service: "b/web" },
    ]);
  });

  it("does not overwrite data from an adapter or a declaration", () => {
    const pod = existing({ source: WorkloadSource.KUBERNETES, addresses: ["10.0.0.1"] });
    const reported = { source, addresses: ["10.9.9.9"] };
    expect(stored(reported, pod).record).toBe(pod);
    const declared = existing({ source: WorkloadSource.INVENTORY, addresses: ["10.0.0.1"] });
    const { record, problems } = stored({ ...reported, draining: true }, declared);
    expect(record).toMatchObject({
      source: WorkloadSource.INVENTORY,
      addresses: ["10.0.0.1"],
      presence: Presence.DRAINING,
      leased: true,
    });
    expect(problems).toMatchObject([{ code: "source_owned", refused: false }]);
  });

  it("makes an expired workload LIVE again", () => {
    const silent = existing({ source, presence: Presence.EXPIRED, leased: true });
    expect(stored({ source }, silent).record.presence).toBe(Presence.LIVE);
  });
});

describe("an operator's report of an agent's workload", () => {
  const agents = existing({
    source: WorkloadSource.AGENT,
    namespace: "a",
    addresses: ["10.0.0.1"],
    rows: [{ service: "a/web", port: 80, ports: [80], portClasses: { 80: PortClass.HTTP } }],
    presence: Presence.STALE,
    leased: true,
  });

  it("sets labels and keeps the data that the agent reported", () => {
    const request = { source: WorkloadSource.OPERATOR, labels: { app: "web" } };
    const { record } = stored(request, agents);
    expect(record).toMatchObject({
      source: WorkloadSource.AGENT,
      labels: { app: "web" },
      addresses: ["10.0.0.1"],
      presence: Presence.STALE,
    });
    expect(record.rows).toHaveLength(1);
  });

  it("drops rows that the new namespace does not allow", () => {
    const request = { source: WorkloadSource.OPERATOR, namespace: "b" };
    expect(stored(request, agents).record.rows).toEqual([]);
  });

  it("does not change presence when it declares addresses", () => {
    const request = { source: WorkloadSource.INVENTORY, addresses: ["10.0.0.2"] };
    expect(stored(request, agents).record).toMatchObject({
      source: WorkloadSource.INVENTORY,
      addresses: ["10.0.0.2"],
      presence: Presence.STALE,
      leased: true,
    });
  });
});

describe("sameRecord", () => {
  it("detects changed content but ignores the write time", () => {
    const record = existing({ labels: { a: "1" }, timeUnixMs: 1n });
    expect(sameRecord(record, { ...record, timeUnixMs: 2n })).toBe(true);
    expect(sameRecord(record, { ...record, labels: { a: "2" } })).toBe(false);
  });
});

it("remembers what a host's agent supports until an agent reports again", () => {
  const fromAgent = { source: WorkloadSource.AGENT, addresses: ["10.0.0.1"] };
  for (const source of [WorkloadSource.AGENT, WorkloadSource.OPERATOR]) {
    const host = existing({ source, addresses: ["10.0.0.1"] });
    for (const flag of ["hasOldAgent", "takesNodeRoutes"] as const) {
      const old = stored({ ...fromAgent, [flag]: true }, host).record;
      const relabelled = stored(
        { source: WorkloadSource.OPERATOR, labels: { a: "b" } },
        old,
      ).record;
      const upgraded = stored(fromAgent, old).record;
      expect([old, relabelled, upgraded].map((each) => each[flag])).toEqual([
        true,
        true,
        undefined,
      ]);
      expect(sameRecord(old, upgraded)).toBe(false);
    }
  }
});
