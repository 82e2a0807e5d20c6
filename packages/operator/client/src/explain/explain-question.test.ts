import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { connectionVerdict, FleetModel } from "@ringwall/analysis";
import {
  assembleConfiguration,
  type Configuration,
  containsTraffic,
  effectiveWorkloads,
  quarantineRulesets,
  type RulesetSpec,
  readDocuments,
} from "@ringwall/policy";
import { orderedConfigurations, workloadLists } from "@ringwall/policy/testing";
import {
  Presence,
  Protocol,
  parseProtocol,
  WorkloadRecordSchema,
  WorkloadSource,
  WorkloadStatusSchema,
} from "@ringwall/wire";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { draftFor } from "./draft.ts";
import { explainQuestion, parseQuestion } from "./explain-question.ts";
import { connectionsOf, type KnownFleet } from "./question-connections.ts";
import { groupTitle, outcomeOf } from "./verdict-groups.ts";

type Workload = MessageInitShape<typeof WorkloadRecordSchema>;

function knownFleet(configuration: Configuration, workloads: readonly Workload[]): KnownFleet {
  const records = workloads.map((each) =>
    Object.assign(create(WorkloadRecordSchema, each), { leased: true }),
  );
  const statuses = records.map(({ id, host }) =>
    create(WorkloadStatusSchema, {
      workload: id,
      host,
      session: 1n,
      ackedVersion: 1n,
      facts: { always_accept: "" },
    }),
  );
  const model = new FleetModel(records, statuses);
  const fleet = {
    tree: { head: undefined, environment: "", files: [] },
    configuration,
    findings: [],
    registry: { revision: 0n, workloads: records, refused: [] },
    workloads: effectiveWorkloads(configuration, model.workloads),
    records: model.records,
  };
  return { fleet, model, areStatesKnown: true };
}

function parse(yaml: string): Configuration {
  const { documents, findings } = readDocuments(yaml, "rules.yaml");
  expect(findings).toEqual([]);
  return assembleConfiguration(documents).configuration;
}

const withRulesets = (configuration: Configuration, more: readonly RulesetSpec[]) => ({
  ...configuration,
  rulesets: [...configuration.rulesets, ...more],
});

function ask(
  configuration: Configuration,
  workloads: readonly Workload[],
  ...[from = "", to = "", target = ""]: string[]
) {
  const known = knownFleet(configuration, workloads);
  const answer = explainQuestion(known, { from, to, target });
  const draft = draftFor(configuration, known.model, answer);
  const afterDraft = () => {
    const drafted = withRulesets(configuration, parse(draft?.yaml ?? "").rulesets);
    return explainQuestion(knownFleet(drafted, workloads), { from, to, target });
  };
  return { ...answer, titles: answer.groups.map(groupTitle), draft, afterDraft };
}

const host = (id: string, role: string, ...addresses: string[]): Workload => ({
  id,
  labels: { role },
  addresses,
  enforced: true,
  presence: Presence.LIVE,
});
const HOSTS = [
  host("web-1", "web", "10.0.1.1", "fd00::1"),
  host("web-2", "web", "10.0.1.2"),
  host("db-1", "db", "10.0.2.1", "fd00::2"),
  host("db-2", "db", "10.0.2.2"),
];
const DB = parse(`kind: Ruleset
name: db
scope: role=db
rules: [{ peers: [{ cidr: 10.0.0.0/16, except: [10.0.1.2/32, 10.0.9.0/24] }], entries: [tcp/5432] }]
`);

describe("a question about many connections", () => {
  it("divides a source prefix by its workloads and by the rules' prefixes", () => {
    expect(ask(DB, HOSTS, "10.0.0.0/8", "db-1", "5432").titles).toEqual([
      "3 denied: web-2, the rest of 10.0.0.0/8, 10.0.9.0/24 → db-1 5432/tcp",
      "3 allowed: web-1, db-2, the rest of 10.0.0.0/16 → db-1 5432/tcp",
    ]);
  });

  it("searches the other rulesets for the nearest rule once for a group, not for each connection", () => {
    const readsFor = (count: number): number => {
      let reads = 0;
      const rule = {
        entries: [{ protocol: "tcp", ports: ["22"] }],
        get peers() {
          reads += 1;
          return [{ workloads: { role: ["web"] } }];
        },
      };
      const other = { name: "other", scope: { role: ["cache"] }, rules: [rule] };
      const hosts = ["web", "db"].flatMap((role, net) =>
        Array.from({ length: count }, (_, at) => host(`${role}-${at}`, role, `10.9.${net}.${at}`)),
      );
      const { groups, draft } = ask(withRulesets(DB, [other]), hosts, "role=web", "role=db", "22");
      expect(groups).toMatchObject([
        { connections: count ** 2, example: { nearest: { ruleset: "other" } } },
      ]);
      expect(draft?.allows).toBe(count ** 2);
      return reads;
    };
    expect(readsFor(10)).toBe(readsFor(2));
  });

  it("applies the inbound rules of the workloads in a destination prefix", () => {
    expect(ask(DB, HOSTS, "web-2", "10.0.2.0/24", "5432")).toMatchObject({
      verdict: "mixed",
      titles: [
        "2 denied: web-2 → db-1, db-2 5432/tcp",
        "1 allowed: web-2 → the rest of 10.0.2.0/24 5432/tcp",
      ],
    });
  });

  it("does not call a workload allowed if only some of its addresses are", () => {
    expect(ask(DB, HOSTS, "web-1", "role=db", "5432").verdict).toBe("partial");
  });

  it("takes a whole id in a selector for that workload only", () => {
    const hosts = [...HOSTS, host("guest-web-10", "guest", "10.0.1.10")];
    expect(ask(DB, hosts, "web-1|web-2", "db-1", "22").titles).toEqual([
      "2 denied: web-1, web-2 → db-1 22/tcp",
    ]);
  });

  it("evaluates the routes' virtual addresses in a destination prefix", () => {
    const rows = [
      { service: "shop/db", port: 5432, ports: [5432], portClasses: { 5432: 2 }, weight: 1 },
    ];
    const hosts = [
      { ...host("web-1", "web", "10.0.1.1"), outbounds: ["shop/db"] },
      { ...host("db-1", "db", "10.0.2.1"), rows },
    ];
    const egress = parse(`kind: Ruleset
name: web
scope: role=web
outbound: [{ peers: [{ workloads: role=db }], entries: [tcp/5432] }]
`);
    expect(
      ask(withRulesets(DB, egress.rulesets), hosts, "web-1", "240.0.0.0/4", "5432").titles,
    ).toEqual([expect.stringMatching(/^2 denied: /), expect.stringMatching(/^1 allowed: /)]);
  });

  it("refuses more connections than it can evaluate", () => {
    const many = Array.from({ length: 60 }, (_, at) => host(`w${at}`, "web", `10.1.0.${at}`));
    expect(() => ask(DB, many, "role=web", "role=web", "80")).toThrow("more than 2500 connections");
  });

  it("calls the rest of a crowded destination prefix unknown", { timeout: 120_000 }, () => {
    const many = Array.from({ length: 2_510 }, (_, at) =>
      host(`w${at}`, "db", `10.1.${at >> 8}.${at % 256}`),
    );
    const question = { from: "web-1", to: "10.1.0.0/16", target: "5432" };
    expect(explainQuestion(knownFleet(DB, [...HOSTS, ...many]), question)).toMatchObject({
      verdict: "mixed",
      groups: [
        { verdict: "unknown", connections: 11 },
        { verdict: "allowed", connections: 2_500 },
      ],
    });
  });

  it("does not select by a state that is unknown", () => {
    const known = { ...knownFleet(DB, HOSTS), areStatesKnown: false };
    const question = { from: "role=web state!=SYNCED", to: "db-1", target: "80" };
    expect(() => explainQuestion(known, question)).toThrow("states, which are unavailable");
  });

  it.each([
    ["we", "db-1", "80", 'workload "we" is not in the registry'],
    ["role=nope", "db-1", "80", 'no workload matches "role=nope"'],
    ["role=", "db-1", "80", "role has no value"],
    ["example.com", "db-1", "80", "neither a workload nor an address"],
    ["web-1", "10.0.2.1:80", "80", "not a valid address or prefix"],
    ["web-1", "shop/nope", "80", 'there is no pod or service "shop/nope"'],
    ["web-1", "db-1", "http", "not a port, a protocol or a Service"],
    ["web-1", "db-1", "70000", "not a valid port"],
    ["192.0.2.0/24", "198.51.100.1", "80", "is a workload, so no rule applies"],
  ])("explains what is wrong with %s → %s %s", (from, to, target, message) => {
    expect(() => ask(DB, HOSTS, from, to, target)).toThrow(message);
  });
});

describe("a question about pods", () => {
  const pod = (name: string, app: string, address: string): Workload => ({
    ...host(`shop_${name}`, "", address),
    labels: { app, "kubernetes.io/namespace": "shop", "pod-template-hash": name },
    source: WorkloadSource.KUBERNETES,
    namespace: "shop",
    attributes: { pod: name },
    host: "node-1",
    node: "node-1",
    clusterPorts:
      app === "db"
        ? [
            {
              service: "shop/db",
              addresses: ["10.96.0.1"],
              port: 80,
              targetPort: 5432,
              protocol: Protocol.TCP,
            },
          ]
        : [],
  });
  const PODS = [
    host("node-1", "node", "10.0.0.1"),
    pod("web", "web", "10.4.0.1"),
    pod("db", "db", "10.4.0.2"),
    pod("db-b", "db", "10.4.0.3"),
  ];
  const isolation = {
    name: "cluster:k8s.shop.db",
    description: "NetworkPolicy shop/db",
    scope: { app: ["db"] },
    rules: [],
  };
  const isolated = withRulesets(DB, [isolation]);

  it("takes namespace/name for the pod, and says how to name the service", () => {
    const { question, notes } = ask(isolated, PODS, "shop/web", "shop/db", "5432/tcp");
    expect([question.to.text, ...notes]).toEqual([
      "shop_db",
      expect.stringContaining("service:shop/db"),
    ]);
  });

  it.each(["service:shop/db", "10.96.0.1"])("drafts a rule for the target port behind %s", (to) => {
    const { draft, afterDraft } = ask(isolated, PODS, "shop/web", to, "80");
    expect(draft).toMatchObject({ needed: 2, allows: 2 });
    expect(draft?.yaml).not.toContain("pod-template-hash");
    expect(draft?.warnings.join()).toMatch(/NetworkPolicy shop\/db.*ingress rule/);
    expect(afterDraft().verdict).toBe("allowed");
  });

  it("warns that a rule for a pod cannot name the interface in question", () => {
    const known = knownFleet(isolated, PODS);
    const question = { from: "shop/web", to: "shop/db", target: "22", interface: "eth1" };
    const draft = draftFor(isolated, known.model, explainQuestion(known, question));
    expect(draft?.yaml).toContain("22");
    expect(draft?.yaml).not.toContain("eth1");
    expect(draft?.warnings.join()).toContain("on every interface");
  });

  it("evaluates the ClusterIPs in a destination prefix", () => {
    const egress = parse(`kind: Ruleset
name: web
scope: app=web
outbound: [{ peers: [{ workloads: app=db }], entries: [tcp/5432] }]
---
kind: Ruleset
name: db
scope: app=db
rules: [{ peers: [{ workloads: app=web }], entries: [tcp/5432] }]
`);
    expect(ask(egress, PODS, "app=web", "10.96.0.0/12", "80").titles).toEqual([
      "1 denied: shop_web → the rest of 10.96.0.0/12 80/tcp",
      "1 allowed: shop_web → 10.96.0.1 80/tcp",
    ]);
    expect(ask(egress, PODS, "app=web", "10.96.0.0/12", "81").verdict).toBe("denied");
  });

  it("names a service's ports if the question has another", () => {
    expect(() => ask(isolated, PODS, "shop/web", "service:shop/db", "81")).toThrow("it has 80/tcp");
  });

  it("points to the cluster's admin policy instead of drafting", () => {
    const rules = [
      { action: "deny", peers: [{ cidr: "0.0.0.0/0" }], entries: [{ protocol: "any" }] },
    ] as const;
    const admin = {
      ...isolation,
      description: "AdminNetworkPolicy lock",
      tier: "admin",
      rules,
    } as const;
    expect(ask(withRulesets(DB, [admin]), PODS, "shop/web", "shop/db", "80").draft).toMatchObject({
      yaml: "",
      obstacles: [expect.stringMatching(/^AdminNetworkPolicy lock .*in the cluster/)],
    });
  });
});

describe("a draft", () => {
  it("names the other workloads that it opens, and the traffic that it ends", () => {
    const baseline = parse(`kind: Ruleset
name: base
tier: baseline
scope: "*"
outbound: [{ action: deny, peers: [{ workloads: role=db }], entries: [tcp/22] }]
`);
    const { draft, afterDraft } = ask(baseline, HOSTS, "web-1", "db-1", "22");
    expect(draft).toMatchObject({
      alsoFrom: ["web-2"],
      alsoTo: ["db-2"],
      closes: { inbound: [], outbound: ["web-1", "web-2"] },
    });
    expect(draft?.warnings.join()).toContain("exception to the baseline rule base/outbound[0]");
    expect(afterDraft().verdict).toBe("allowed");
  });

  it("allows only the interface in question", () => {
    const known = knownFleet(DB, HOSTS);
    const question = { from: "web-1", to: "db-1", target: "22", interface: "eth1" };
    const draft = draftFor(DB, known.model, explainQuestion(known, question));
    expect(parse(draft?.yaml ?? "").rulesets[0]?.rules).toMatchObject([{ interfaces: ["eth1"] }]);
  });

  it("says that it leaves out the connections that are allowed in part", () => {
    const { draft } = ask(DB, HOSTS, "role=web", "db-1", "5432");
    expect(draft?.summary).toContain("only some");
    expect(draft?.warnings.join()).toContain("allowed in part");
  });

  it("names the other guests that share a masqueraded source's address", () => {
    const guests = ["a", "b"].map((id, at) => ({
      ...host(id, id, `172.17.0.${at + 2}`),
      host: "db-2",
      localAddresses: [`172.17.0.${at + 2}`],
      container: { project: "shop", service: id },
    }));
    expect(ask(DB, [...HOSTS, ...guests], "a", "web-2", "22").draft?.alsoFrom).toContain("b");
  });

  it("allows only the ICMP type in question", () => {
    const drafted = parse(ask(DB, HOSTS, "web-1", "db-1", "icmp/echo-request").draft?.yaml ?? "");
    expect(drafted.rulesets[0]?.rules?.[0]?.entries).toEqual([
      { protocol: "icmp", types: ["echo-request"] },
    ]);
  });

  it("takes another name if its own is in use", () => {
    const nameOf = (configuration: Configuration) =>
      parse(ask(configuration, HOSTS, "web-1", "db-1", "22").draft?.yaml ?? "").rulesets[0]?.name;
    const name = nameOf(DB) ?? "";
    expect(nameOf(withRulesets(DB, [{ name, scope: { role: ["x"] }, rules: [] }]))).toBe(
      `${name}-2`,
    );
  });

  it("says how to lift a quarantine", () => {
    const rulesets = quarantineRulesets({
      workload: "web-2",
      addresses: ["10.0.1.2/32"],
      allowedPrefixes: [],
      allowedWorkloads: [],
    });
    const labels = { role: "web", "ringwall/quarantine": "web-2" };
    const hosts = HOSTS.map((each) => (each.id === "web-2" ? { ...each, labels } : each));
    const inventory = [{ name: "web-2", workload: "web-2", labels }];
    expect(
      ask({ ...withRulesets(DB, rulesets), inventory }, hosts, "web-2", "db-1", "22").draft,
    ).toMatchObject({
      yaml: "",
      obstacles: [expect.stringContaining("`ringwall quarantine web-2 --release`")],
    });
  });

  it("allows a published container port at both ends", () => {
    const container = {
      ...host("app", "", "172.17.0.2"),
      host: "db-1",
      localAddresses: ["172.17.0.2"],
      container: { project: "shop", service: "app" },
      publishedPorts: [
        {
          protocol: Protocol.TCP,
          port: 80,
          hostPort: 8080,
          hostAddress: "0.0.0.0",
          addresses: ["172.17.0.2"],
        },
      ],
    };
    const closed = parse(
      `kind: Ruleset\nname: web\nscope: role=web\noutbound: []\n---\nkind: Containers\nname: shop\nhosts: role=db\nproject: shop\n`,
    );
    for (const [to, port] of [
      ["app", "80"],
      ["db-1", "8080"],
    ] as const)
      expect(ask(closed, [...HOSTS, container], "web-2", to, port).afterDraft().verdict).toBe(
        "allowed",
      );
  });
});

describe("on random policies", { timeout: 600_000 }, () => {
  const RUNS = { numRuns: Number(process.env.ANALYSIS_RUNS ?? 300) };
  const fleets = workloadLists
    .filter(({ length }) => length > 1)
    .map((list) =>
      list.map(
        ({ id, labels, addresses, enforced, presence }): Workload => ({
          id,
          labels,
          addresses: [...addresses],
          enforced,
          presence: presence === "expired" ? Presence.EXPIRED : Presence.LIVE,
        }),
      ),
    );
  const end = fc.oneof(
    fc.nat(),
    fc.constantFrom("app=*", "!nothing", "10.0.0.0/8", "::/0", "192.0.2.1"),
  );
  const target = fc.constantFrom("22", "85/udp", "443", "icmp", "icmp/echo-request", "gre");
  const NO_QUESTION = /no workload matches|no rule applies|different IP versions|does not exist in/;
  const LACKING = ["none", "mode", "no-agent"];
  const lacking = ({ connections }: ReturnType<typeof explainQuestion>) =>
    connections.filter(({ verdict }) => LACKING.includes(verdict.by));

  it("without a port, the class of each port has that port's verdict", async () => {
    const TRAFFIC = [0, 22, 23, 53, 80, 443, 8000, 8005, 65_535].flatMap((port) =>
      [Protocol.TCP, Protocol.UDP].map((protocol) => ({ protocol, port })),
    );
    TRAFFIC.push(
      ...[47, 50, 89].map((number) => ({ protocol: parseProtocol(`${number}`), port: 0 })),
    );
    let compared = 0;
    await fc.assert(
      fc.property(
        orderedConfigurations,
        fleets,
        fc.nat(),
        fc.nat(),
        (configuration, workloads, a, b) => {
          const [from, to] = [a, b].map((at) => workloads[at % workloads.length]?.id);
          if (from === to) return;
          const known = knownFleet(configuration, workloads);
          const text = { from, to, target: "" };
          const { classes, connections } = connectionsOf(known, parseQuestion(known.fleet, text));
          if (connections[0].lacksCommonVersion) return;
          const { groups } = explainQuestion(known, text);
          for (const traffic of TRAFFIC) {
            const own = classes.filter(({ ranges }) =>
              containsTraffic(ranges, traffic.protocol, traffic.port),
            );
            expect(own).toHaveLength(1);
            const { example } = groups.find(({ target }) => target === own[0].text);
            const { allowed, by } = connectionVerdict(configuration, known.model, {
              from,
              to,
              ...traffic,
            });
            expect(example).toMatchObject({ allowed, by });
            compared += 1;
          }
        },
      ),
      { numRuns: 100 },
    );
    expect(compared).toBeGreaterThan(500);
  });

  it("the draft's YAML allows what it claims to, and obstacles explain the rest", async () => {
    let drafted = 0;
    await fc.assert(
      fc.property(
        orderedConfigurations,
        fleets,
        end,
        end,
        target,
        (configuration, workloads, from, to, port) => {
          const nameOf = (each: number | string) =>
            typeof each === "string" ? each : (workloads[each % workloads.length]?.id ?? "");
          let answer: ReturnType<typeof ask>;
          try {
            answer = ask(configuration, workloads, nameOf(from), nameOf(to), port);
          } catch (error) {
            if (NO_QUESTION.test(String(error))) return;
            throw error;
          }
          const { needed = 0, allows = 0, obstacles = [], yaml = "" } = answer.draft ?? {};
          expect(lacking(answer)).toHaveLength(needed);
          if (allows < needed) expect(obstacles).not.toEqual([]);
          if (yaml === "") return;
          drafted += 1;
          if (obstacles.length === 0) expect(lacking(answer.afterDraft())).toEqual([]);
          const after = withRulesets(configuration, parse(yaml).rulesets);
          const { model } = knownFleet(after, workloads);
          const allowed = lacking(answer).filter(
            ({ query }) => !LACKING.includes(connectionVerdict(after, model, query).by),
          );
          expect(allowed.length).toBeGreaterThanOrEqual(allows);
        },
      ),
      RUNS,
    );
    expect(drafted).toBeGreaterThan(0);
  });

  it("the groups of a prefix have the verdict of every address in it", async () => {
    const ADDRESSES = [
      "10.0.0.1",
      "10.0.0.2",
      "10.0.0.3",
      "10.9.0.1",
      "10.1.0.1",
      "192.0.2.1",
      "8.8.8.8",
    ];
    const PEER = { ...host("peer", "", "172.16.0.1"), labels: { app: "a", env: "b" } };
    await fc.assert(
      fc.property(
        orderedConfigurations,
        fleets,
        fc.boolean(),
        (configuration, workloads, isSource) => {
          const known = knownFleet(configuration, [...workloads, PEER]);
          const ends = (other: string) =>
            isSource ? { from: other, to: "peer" } : { from: "peer", to: other };
          const { groups } = explainQuestion(known, { ...ends("0.0.0.0/0"), target: "22" });
          const outcomes = groups.flatMap(({ example }) => (example ? outcomeOf(example) : []));
          for (const address of ADDRESSES) {
            const query = { ...ends(address), port: 22, protocol: Protocol.TCP };
            expect(outcomes).toContain(
              outcomeOf(connectionVerdict(configuration, known.model, query)),
            );
          }
        },
      ),
      RUNS,
    );
  });
});
