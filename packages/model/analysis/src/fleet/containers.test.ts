import { create } from "@bufbuild/protobuf";
import { assembleConfiguration, effectiveWorkloads, readDocuments } from "@ringwall/policy";
import {
  AgentState,
  bridgeAttributes,
  FlowVerdict,
  Protocol,
  WorkloadRecordSchema,
  WorkloadStatusSchema,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { testFindings } from "../connection-tests/test-findings.ts";
import { Reachability } from "../connections/reachability.ts";
import { currentVerdicts } from "../flows/current-verdicts.ts";
import { FlowTable } from "../flows/flow-table.ts";
import { suggestRules } from "../flows/suggest-rules.ts";
import { dayRecord, outboundRecord } from "../flows/testing/records.ts";
import { RouteDenials } from "../routes/route-denials.ts";
import { RouteModel } from "../routes/route-model.ts";
import { connectionVerdict } from "./connection-verdict.ts";
import { FleetModel } from "./fleet-model.ts";

const RULES = `kind: Containers
name: shop
project: shop
hosts: is=docker
namespace: shop
---
kind: Ruleset
name: db
scope: compose/service=db
rules: [{ peers: [{ workloads: compose/service=api }], entries: [tcp/5432] }]
---
kind: Ruleset
name: api
scope: compose/service=api
rules: [{ peers: [{ workloads: compose/service=web }, { workloads: is=docker }], entries: [tcp/80] }]
---
kind: Ruleset
name: hosts
scope: is=docker
rules: [{ peers: [{ workloads: is=office }], entries: [tcp/8080] }]
`;
const egress = (peer: string, port: number) => `---
kind: Ruleset
name: egress
scope: compose/service=web
outbound: [{ peers: [{ workloads: ${peer} }], entries: [tcp/${port}] }]
`;
const GUARD = `---
kind: Ruleset
name: guard
tier: admin
scope: is=docker
rules: [{ action: deny, peers: [{ workloads: is=docker }], entries: [tcp/8080] }]
`;
const PUBLIC = `---
kind: Ruleset
name: public
scope: compose/service=api
rules: [{ peers: [{ cidr: 0.0.0.0/0 }, { cidr: "::/0" }], entries: [tcp/80] }]
`;

const host = (id: string, address: string) => ({
  id,
  labels: { is: "docker" },
  addresses: [address, "172.18.0.1"],
  attributes: bridgeAttributes({ addresses: ["172.18.0.1"] }),
});

function container(service: string, on: string, last: number) {
  const addresses = [`172.18.0.${last}`];
  const port = service === "api" ? 80 : 5432;
  const published = { protocol: Protocol.TCP, hostPort: 8080, port, addresses };
  return {
    id: `${service}-${on}`,
    host: on,
    namespace: "shop",
    container: { project: "shop", service },
    addresses,
    localAddresses: addresses,
    rows: [
      { service: `shop/${service}`, port, ports: [port], portClasses: { [port]: 2 }, weight: 1 },
    ],
    publishedPorts:
      service === "api"
        ? ["0.0.0.0", "::"].map((hostAddress) => ({ ...published, hostAddress }))
        : [],
  };
}

/** One stack on two hosts with equal pools. `web-a` and `api-b` have the same address. */
const RECORDS = [
  { id: "office", labels: { is: "office" }, addresses: ["10.0.0.9", "fd00::9"] },
  host("a", "10.0.0.1"),
  { ...host("b", "10.0.0.2"), addresses: ["10.0.0.2", "172.18.0.1", "fd00::2"] },
  ...[container("web", "a", 2), container("api", "a", 3), container("db", "a", 4)],
  ...[container("api", "b", 2), container("web", "b", 3), container("db", "b", 4)],
];

/** Returns the records with other published ports for `api-b`, and with callers of one IP version. */
function publishing(...ports: readonly (readonly [string, number])[]) {
  const api = container("api", "b", 2);
  const publishedPorts = ports.map(([hostAddress, hostPort]) => ({
    ...{ protocol: Protocol.TCP, port: 80, addresses: api.addresses },
    ...{ hostAddress, hostPort },
  }));
  return [
    ...RECORDS.map((each) => (each.id === api.id ? { ...api, publishedPorts } : each)),
    { id: "only4", labels: { is: "office" }, addresses: ["10.0.0.8"] },
    { id: "only6", labels: { is: "office" }, addresses: ["fd00::8"] },
  ];
}

function setUp(more = "", agentVersion = "", records = RECORDS) {
  const model = new FleetModel(
    records.map((each) => create(WorkloadRecordSchema, { ...each, enforced: true })),
    records.map(({ id }) =>
      create(WorkloadStatusSchema, {
        workload: id,
        session: 1n,
        agentVersion,
        ackedVersion: 1n,
        state: AgentState.SYNCED,
        facts: { kernel: "6.1.0", always_accept: "", always_send: "" },
      }),
    ),
  );
  const treeOf = (text: string) => {
    const { documents, findings } = readDocuments(RULES + more + text, "policy.yaml");
    expect(findings).toEqual([]);
    return assembleConfiguration(documents);
  };
  const { configuration } = treeOf("");
  return {
    model,
    configuration,
    verdict: (from: string, to: string, port: number) =>
      connectionVerdict(configuration, model, { from, to, port, protocol: Protocol.TCP }),
    failures: (
      from: string,
      to: string,
      assertion: string,
      fleet: FleetModel | "rules" = model,
    ) => {
      const test = `{ from: "${from}", to: "${to}", ${assertion} }`;
      const tree = treeOf(`---\nkind: ConnectionTests\nname: t\ntests: [${test}]\n`);
      return testFindings(
        tree,
        model.workloads,
        undefined,
        fleet === "rules" ? undefined : fleet,
      ).map(({ message }) => message);
    },
  };
}

describe("explain", () => {
  const { verdict } = setUp();

  it("gives a container no access through another host's container at its address", () => {
    expect(verdict("web-a", "db-a", 5432).allowed).toBe(false);
    expect(verdict("api-a", "db-a", 5432)).toMatchObject({ by: "rule", notes: [] });
  });

  it("reads an address as the other end's host does, and refuses an ambiguous one", () => {
    expect(verdict("172.18.0.2", "db-a", 5432).allowed).toBe(false);
    expect(verdict("172.18.0.2", "db-b", 5432).allowed).toBe(true);
    expect(verdict("api-b", "172.18.0.4", 5432)).toMatchObject({
      allowed: true,
      destination: "db-b",
    });
    expect(() => verdict("office", "172.18.0.4", 5432)).toThrow(/name one of db-a.*db-b/);
  });

  it("reaches another host's container only through a published port, as the sending host", () => {
    expect(verdict("api-a", "db-b", 5432)).toMatchObject({
      allowed: false,
      gaps: [],
      reason: expect.stringContaining("b publishes no port"),
    });
    for (const [to, port] of [
      ["api-b", 80],
      ["b", 8080],
      ["10.0.0.2", 8080],
    ] as const) {
      expect(verdict("db-a", to, port)).toMatchObject({
        by: "rule",
        destination: "api-b",
        addresses: ["10.0.0.1/32"],
        gaps: [],
        notes: [
          "a masquerades db-a, so api-b sees the address of a",
          "port 8080 of b leads to port 80 of api-b",
        ],
      });
    }
  });

  it("lets the host's admin tier and the container decide a published port, and no other rule", () => {
    expect(verdict("office", "b", 8080)).toMatchObject({ allowed: false, destination: "api-b" });
    expect(verdict("office", "fd00::2", 8080)).toMatchObject({
      allowed: false,
      notes: expect.arrayContaining([expect.stringContaining("docker-proxy")]),
    });
    expect(setUp(GUARD).verdict("web-a", "api-b", 80)).toMatchObject({
      allowed: false,
      destination: "b",
      deniedBy: { rule: { ruleset: "guard" } },
    });
  });

  it("applies a container's rules to the callers of docker-proxy", () => {
    const open = setUp(PUBLIC).verdict;
    expect(open("office", "fd00::2", 8080)).toMatchObject({ by: "rule", destination: "api-b" });
    expect(open("db-a", "a", 8080)).toMatchObject({ by: "rule", gaps: [] });
    expect(verdict("db-a", "a", 8080)).toMatchObject({ allowed: false, gaps: [] });
    expect(verdict("api-a", "a", 8080)).toMatchObject({ allowed: true, gaps: [] });
  });

  it("doubts both verdicts of a container whose host runs an unsupported agent", () => {
    const gaps = [{ kind: "agent-too-old", workload: "a" }];
    const ask = (rules: string, release: string) =>
      setUp(rules, release).verdict("db-a", "a", 8080);
    expect(ask(PUBLIC, "0.7.0")).toMatchObject({ allowed: true, gaps });
    expect(ask("", "0.7.0")).toMatchObject({ allowed: false, mayPass: true, gaps });
    expect(ask(PUBLIC, "0.8.0")).toMatchObject({ allowed: true, gaps: [] });
  });

  it("has a gap only if a neighbour's outbound rules tell the two ports apart", () => {
    for (const more of [egress("compose/service=api", 80), egress("is=docker", 8080)])
      expect(setUp(more).verdict("web-a", "a", 8080).gaps).toMatchObject([
        { kind: "docker-proxy" },
      ]);
  });

  it("applies the sender's outbound rules to the address and port that it dials", () => {
    expect(
      setUp(egress("compose/service=api", 80)).verdict("web-a", "api-b", 80).deniedBy?.end,
    ).toBe("source");
    expect(setUp(egress("compose/service=api", 80)).verdict("web-a", "api-a", 80).allowed).toBe(
      true,
    );
    expect(setUp(egress("is=docker", 8080)).verdict("web-a", "api-b", 80).by).toBe("rule");
  });
});

describe("connection tests", () => {
  it.each(["", GUARD, PUBLIC, egress("compose/service=api", 80), egress("is=docker", 8080)])(
    "agree with explain on every pair (%#)",
    (more) => {
      const { verdict, failures } = setUp(more);
      const targets = [
        ["api-a", 80],
        ["api-b", 80],
        ["db-b", 5432],
        ["a", 8080],
      ] as const;
      for (const from of ["office", "b", "web-a", "api-a", "db-b", "api-b"]) {
        for (const [to, port] of targets.filter(([id]) => ![id, `api-${id}`].includes(from))) {
          const { allowed } = verdict(from, to, port);
          const holds = (list: string) => failures(from, to, `${list}: [${port}/tcp]`).length === 0;
          expect([holds("allowed"), holds("denied")], `${from} ${to}`).toEqual([allowed, !allowed]);
        }
      }
    },
  );

  it.each<[string, Parameters<typeof publishing>, string, string, number, boolean]>([
    ["a bridge, from its host's guest", [["172.18.0.1", 8080]], "web-b", "b", 8080, true],
    ["a bridge, from another host", [["172.18.0.1", 8080]], "web-a", "b", 8080, false],
    ["a bridge, by its container", [["172.18.0.1", 8080]], "web-a", "api-b", 80, false],
    ["a bridge, where the host's rule decides", [["172.18.0.1", 8080]], "only4", "b", 8080, true],
    ["loopback", [["127.0.0.1", 8080]], "web-a", "api-b", 80, false],
    ["one address", [["10.0.0.2", 8080]], "web-a", "api-b", 80, true],
    [
      "another port for IPv6",
      [
        ["0.0.0.0", 8080],
        ["::", 8081],
      ],
      "only6",
      "b",
      8080,
      true,
    ],
  ])("agree with explain on a port published at %s", (_where, ports, from, to, port, isOpen) => {
    const { verdict, failures } = setUp(from === "only6" ? PUBLIC : "", "", publishing(...ports));
    expect(verdict(from, to, port).allowed).toBe(isOpen);
    expect(failures(from, to, `denied: [${port}/tcp]`).length > 0).toBe(isOpen);
    expect(failures(from, to, `allowed: [${port}/tcp]`).length === 0).toBe(isOpen);
  });

  it.each([
    ["a port that is published there", 8080, "{ workloads: is=docker }", true],
    ["a port that is published there", 8080, "{ cidr: 172.16.0.0/12 }", true],
    ["a port that is published there", 8080, "{ cidr: 10.0.0.0/8 }", false],
    ["the host's own port", 9100, "{ cidr: 172.16.0.0/12 }", true],
    ["the host's own port", 9100, "{ cidr: 192.0.2.0/24 }", false],
  ])(
    "try a guest's call at its bridge to %s (%i), under a rule for %s",
    (_what, port, peer, isOpen) => {
      const rules = `---
kind: Ruleset
name: egress
scope: compose/service=web
outbound: [{ peers: [${peer}], entries: [tcp/${port}] }]
---
kind: Ruleset
name: metrics
scope: is=docker
rules: [{ peers: [{ workloads: compose/service=web }], entries: [tcp/9100] }]
`;
      const { verdict, failures } = setUp(rules, "", publishing(["172.18.0.1", 8080]));
      expect(verdict("web-b", "b", port).allowed).toBe(isOpen);
      expect(failures("web-b", "b", `denied: [${port}/tcp]`)).toEqual(
        isOpen ? [expect.stringContaining(`${port}/tcp passes from web-b to b`)] : [],
      );
    },
  );

  it("do not take a private bridge's address for a caller of other hosts", () => {
    const { failures } = setUp();
    for (const from of ["is=docker", "172.18.0.1/32"])
      expect(failures(from, "office", "denied: [80/tcp]")).toEqual([]);
    expect(failures("a", "b", "allowed: [8080/tcp]")).toEqual([]);
    expect(failures("a", "db-b", "denied: [5432/tcp]")).toEqual([]);
    expect(failures("a", "db-a", "allowed: [5432/tcp]")).toEqual([]);
  });

  it("follow calls through docker-proxy", () => {
    const overIpv6 = ["fd00::9", "fd00::2"] as const;
    expect(setUp(PUBLIC).failures(...overIpv6, "allowed: [8080/tcp]")).toEqual([]);
    expect(setUp(PUBLIC).failures(...overIpv6, "denied: [8080/tcp]")).toHaveLength(1);
    expect(setUp().failures(...overIpv6, "denied: [8080/tcp]")).toEqual([]);
    expect(setUp().failures("db-a", "a", "denied: [8080/tcp]")).toEqual([]);
    expect(setUp().failures("api-a", "a", "allowed: [8080/tcp]")).toEqual([]);
  });

  it("expect each copy of a stack to reach only its own unpublished containers", () => {
    const { failures } = setUp();
    expect(failures("compose/service=api", "compose/service=db", "allowed: [5432/tcp]")).toEqual(
      [],
    );
    expect(failures("compose/service=web", "compose/service=db", "denied: [5432/tcp]")).toEqual([]);
    expect(failures("compose/service=api", "db-b", "allowed: [5432/tcp]")).toEqual([
      expect.stringMatching(/from api-a to db-b: b publishes no port/),
    ]);
    expect(failures("compose/service=db", "compose/service=api", "denied: [80/tcp]")).toEqual([
      expect.stringMatching(/masquerades db-/),
    ]);
  });

  it("keep equal addresses apart by the rules alone, which decide commits", () => {
    const { failures } = setUp();
    expect(
      failures("compose/service=web", "compose/service=db", "denied: [5432/tcp]", "rules"),
    ).toEqual([]);
    expect(failures("web-a", "api-b", "denied: [80/tcp]", "rules")).toEqual([
      expect.stringContaining("from web-a to api-b"),
    ]);
  });
});

it("the matrix does not mistake containers at equal addresses for each other", () => {
  const { configuration, model } = setUp();
  const { workloads } = model;
  const reach = new Reachability(configuration, workloads, model);
  const callers = reach.workloadsIn(
    reach.into(workloads.findIndex(({ id }) => id === "db-a")).anybody,
  );
  expect(callers.map((at) => workloads[at]?.id).sort()).toEqual(["api-a", "api-b"]);
});

describe("a route to containers", () => {
  function routeOf(from: string, service: string, more = "") {
    const { configuration, model } = setUp(more);
    const { workloads } = model;
    const routes = new RouteModel(configuration, workloads);
    const [caller] = routes.fleet.filter(({ workload }) => workload.id === from);
    if (caller === undefined) throw new Error(`no workload ${from}`);
    const route = routes.routeOf(caller, service);
    const denials = new RouteDenials(
      { configuration, workloads, model },
      [caller.workload],
      [route],
    );
    return {
      excluded: route.excluded,
      sockets: route.ports.flatMap(({ endpoints }) =>
        endpoints.map(({ address, port }) => `${address}:${port}`),
      ),
      denied: denials
        .denied(caller.workload, route)
        .flatMap(({ endpoints }) => endpoints.map(({ workload }) => workload)),
    };
  }

  it("leads to the container on the caller's host, and to the published port on others", () => {
    expect(routeOf("web-a", "shop/api")).toEqual({
      sockets: ["172.18.0.3:80", "10.0.0.2:8080"],
      excluded: [],
      denied: [],
    });
    expect(routeOf("office", "shop/api")).toMatchObject({
      sockets: ["10.0.0.1:8080", "10.0.0.2:8080"],
      denied: ["api-a", "api-b"],
    });
    expect(routeOf("web-a", "shop/api", GUARD).denied).toEqual(["api-b"]);
    expect(routeOf("db-a", "shop/api").denied).toEqual(["api-a"]);
  });

  it("leaves out another host's container without a published port", () => {
    expect(routeOf("api-a", "shop/db")).toMatchObject({
      sockets: ["172.18.0.4:5432"],
      excluded: [{ workload: "db-b", reason: "not-published" }],
    });
  });
});

describe("flows", () => {
  const { configuration, model } = setUp();
  const flow = (workload: string, from: string, port: number) => ({
    from,
    port,
    party: { workload },
  });

  it("are evaluated for the container that had the address on the recording host", () => {
    const table = new FlowTable("inbound");
    const days = [
      dayRecord("db-a", 1, [flow("web-a", "172.18.0.2", 5432)]),
      dayRecord("db-b", 1, [flow("api-b", "172.18.0.2", 5432)]),
    ].map((record) => ({ id: record.workload, flows: [...table.put(record).flows()] }));
    const evaluate = currentVerdicts(configuration, model.workloads, table, ["db-a", "db-b"]);
    const verdicts = days.flatMap(({ id, flows }) =>
      flows.map((each) => evaluate(id, each).verdict),
    );
    expect(verdicts).toEqual([FlowVerdict.NOT_ALLOWED, FlowVerdict.ALLOWED]);
  });

  it("lead to rules that keep the calls within and between hosts, and no others", () => {
    const [inbound, outbound] = [new FlowTable("inbound"), new FlowTable("outbound")];
    inbound.put(dayRecord("db-a", 1, [flow("api-a", "172.18.0.3", 5432)]));
    inbound.put(dayRecord("api-b", 1, [flow("a", "10.0.0.1", 80)]));
    outbound.put(outboundRecord("web-a", 1, [flow("b", "10.0.0.2", 8080)]));
    const empty = { ...configuration, rulesets: [] };
    const fleet = effectiveWorkloads(empty, model.workloads).map(
      ({ workload: { id, addresses }, labels }) => ({ id, addresses, labels }),
    );
    const request = { fleet, configuration: empty, selector: {}, span: { sinceS: 0, untilS: 1e6 } };
    const rulesets = [inbound, outbound].flatMap(
      (table) => suggestRules({ ...request, table }).rulesets,
    );
    const passes = (from: string, to: string, port: number) =>
      connectionVerdict({ ...empty, rulesets }, model, { from, to, port, protocol: Protocol.TCP })
        .allowed;
    expect(rulesets[0]?.scope).toEqual({ "compose/project": ["shop"], "compose/service": ["api"] });
    expect([passes("api-b", "db-b", 5432), passes("web-a", "b", 8080)]).toEqual([true, true]);
    expect([passes("db-a", "api-a", 80), passes("office", "b", 8080)]).toEqual([false, false]);
  });
});
