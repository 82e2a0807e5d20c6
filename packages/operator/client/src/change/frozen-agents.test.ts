import { create } from "@bufbuild/protobuf";
import {
  type Configuration,
  configurationAt,
  PROJECT_LABEL,
  type RulesetSpec,
  WORKLOAD_LABEL,
} from "@ringwall/policy";
import { WorkloadRecordSchema, WorkloadStatusSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { findFrozenAgents, frozenLines } from "./frozen-agents.ts";

const PEERS = [{ cidr: "10.9.0.0/16" }];
const PLAIN: RulesetSpec = {
  name: "db",
  scope: { role: ["db"] },
  rules: [{ peers: PEERS, services: ["sql"] }],
};
const tree = (rulesets: RulesetSpec[], more: Partial<Configuration> = {}): Configuration => ({
  rulesets,
  services: [{ name: "sql", entries: [{ protocol: "tcp", ports: ["5432"] }] }],
  addressGroups: [],
  routes: [],
  inventory: [],
  ...more,
});
const record = (id: string, role: string, keys = ["key"]) =>
  create(WorkloadRecordSchema, { id, labels: { role }, keys });
const status = (workload: string, schemaLevel: number) =>
  create(WorkloadStatusSchema, { workload, schemaLevel, session: 1n });
const RECORDS = [
  record("old", "db"),
  record("new", "db"),
  record("away", "db"),
  record("agentless", "db", []),
  record("web", "web"),
];
const STATUSES = [status("old", 1), status("new", 2), status("web", 1)];
const find = (before: Configuration, after: Configuration) =>
  findFrozenAgents({ before, after }, RECORDS, STATUSES);
const CLOSED = tree([{ ...PLAIN, outbound: [] }]);

describe("findFrozenAgents", () => {
  it.each<[string, Configuration]>([
    ["an empty outbound list", CLOSED],
    ["a tier", tree([{ ...PLAIN, tier: "baseline" }])],
    [
      "a new protocol in a service",
      tree([PLAIN], { services: [{ name: "sql", entries: [{ protocol: "gre" }] }] }),
    ],
  ])("names the old and the unknown agents in the scope of %s", (_title, after) => {
    expect(find(tree([PLAIN]), after)).toEqual({ frozen: ["old"], maybeFrozen: ["away"] });
  });

  it("names nobody for rules that old agents understand, or once the others are gone", () => {
    const except = [{ cidr: "10.0.0.0/8", except: ["10.1.0.0/16"] }];
    const after = tree([{ ...PLAIN, rules: [{ peers: except, services: ["sql"] }] }]);
    expect(find(tree([]), after)).toEqual({});
    expect(find(CLOSED, tree([{ ...PLAIN, outbound: [], enabled: false }]))).toEqual({});
  });

  it("names the node of a pod that takes a route with clusterIP", () => {
    const labels = { role: "cart", "kubernetes.io/namespace": "shop" };
    const records = [...RECORDS, create(WorkloadRecordSchema, { id: "pod", host: "new", labels })];
    const routed = (role: string) => {
      const [tags, sources] = [{ service: "shop/pay" }, [{ role }]];
      const split = [{ weight: 1, tags }];
      const routes = [{ name: "r", clusterIP: true, sources, destinations: [tags], split }];
      return findFrozenAgents({ before: tree([]), after: tree([], { routes }) }, records, STATUSES);
    };
    expect(routed("cart")).toEqual({ frozen: ["new"] });
    expect(routed("db")).toEqual({});
  });

  it("names the agents of the callers that take a route with resetConnections", () => {
    const tags = { service: "shop/db" };
    const split = [{ weight: 1, tags }];
    const route = { name: "r", sources: [{ role: "*" }], destinations: [tags], split };
    const resetting = { ...route, resetConnections: true };
    const inventory = [{ name: "calls", workload: "new", outbounds: ["shop/db"] }];
    const routed = (...routes: (typeof route)[]) => find(tree([]), tree([], { routes, inventory }));
    expect(routed(resetting)).toEqual({ frozen: ["new"] });
    expect(routed(resetting, { ...route, name: "a-winner" })).toEqual({});
  });

  it("tells an agent that a label change freezes from one that was frozen before", () => {
    const inventory = [{ name: "web", workload: "web", labels: { role: "db" } }];
    const agents = find(CLOSED, { ...CLOSED, inventory });
    expect(agents).toEqual({ frozen: ["web"], stillFrozen: ["old"] });
    expect(frozenLines(agents).filter((line) => line.length > 80)).toEqual([]);
  });
});

describe("findFrozenAgents at schema level 3", () => {
  const outbound = [{ peers: [{ domain: "example.com" }], services: ["sql"] }];
  const BY_NAME = tree([{ ...PLAIN, outbound }]);
  const hosts = ["level-1", "level-2", "level-3", "offline"];
  const labels = { role: "db", "kubernetes.io/namespace": "shop" };
  const records = hosts.flatMap((host) => [
    record(host, "node"),
    ...["a", "b"].map((name) => create(WorkloadRecordSchema, { id: host + name, host, labels })),
  ]);
  const statuses = [1, 2, 3].map((level) => status(`level-${level}`, level));
  const findHosts = (before: Configuration, after: Configuration) =>
    findFrozenAgents({ before, after }, records, statuses);
  const OLD_HOSTS = { frozen: ["level-2"], maybeFrozen: ["offline"] };

  it("compares each agent's level with that of its policy", () => {
    const rules = [{ peers: PEERS, interfaces: ["wg0"], services: ["sql"] }];
    for (const after of [BY_NAME, tree([{ ...PLAIN, rules }])]) {
      expect(find(CLOSED, after)).toEqual({
        frozen: ["new"],
        stillFrozen: ["old"],
        maybeFrozen: ["away"],
      });
    }
  });

  it("names the host of frozen guests once", () => {
    expect(findHosts(tree([PLAIN]), CLOSED)).toEqual({});
    expect(findHosts(CLOSED, BY_NAME)).toEqual(OLD_HOSTS);
    expect(findHosts(BY_NAME, BY_NAME)).toEqual({ stillFrozen: ["level-2"] });
  });

  it("asks once when domainNames is turned on, before any policy has one", () => {
    const following = (domainNames: boolean) =>
      tree([], { kubernetesPolicies: [{ name: "k", scope: PLAIN.scope, domainNames }] });
    expect(findHosts(following(false), following(true))).toEqual(OLD_HOSTS);
    expect(findHosts(following(true), following(true))).toEqual({});
  });
});

describe("findFrozenAgents at schema level 8", () => {
  const rule = { peers: PEERS, services: ["sql"], expires: "2099-01-01T00:00Z" };
  const records = [
    create(WorkloadRecordSchema, {
      id: "host",
      keys: ["key"],
      labels: { role: "host" },
      addresses: ["10.0.0.1"],
    }),
    create(WorkloadRecordSchema, {
      id: "guest",
      host: "host",
      container: { project: "app" },
    }),
    create(WorkloadRecordSchema, { id: "db", labels: { role: "db" }, addresses: ["10.0.0.2"] }),
  ];
  const frozenBy = (before: Configuration, ruleset: RulesetSpec) => {
    const others = before.rulesets.filter(({ name }) => name !== ruleset.name);
    const after = configurationAt({ ...before, rulesets: [...others, ruleset] }, 0);
    return findFrozenAgents({ before, after }, records, [status("host", 7)]).frozen;
  };
  const grant = (id: string) => ({
    name: "grant.0000000a",
    scope: { [WORKLOAD_LABEL]: [id] },
    rules: [rule],
  });
  const deny = {
    peers: [{ workloads: { [PROJECT_LABEL]: ["app"] } }],
    services: ["sql"],
    action: "deny",
  } as const;
  const guard = { name: "guard", tier: "admin", scope: { role: ["db"] }, rules: [deny] } as const;
  const DENYING = tree([guard], { inventory: [{ name: "db", workload: "db", mode: "enforced" }] });

  it("names the agent of a host or guest that a grant names by id", () => {
    expect(frozenBy(tree([]), grant("host"))).toEqual(["host"]);
    expect(frozenBy(tree([]), grant("guest"))).toEqual(["host"]);
    expect(frozenBy(tree([]), grant("db"))).toBeUndefined();
  });

  it("does so beside a route and beside a receiver's denial", () => {
    const tags = { service: "shop/db" };
    const route = {
      name: "r",
      sources: [{ role: "*" }],
      destinations: [tags],
      split: [{ weight: 1, tags }],
    };
    const inventory = [{ name: "calls", workload: "host", outbounds: ["shop/db"] }];
    const routed = tree([], { routes: [{ ...route, resetConnections: true }], inventory });
    expect(frozenBy(routed, grant("host"))).toEqual(["host"]);
    expect(frozenBy(DENYING, grant("guest"))).toEqual(["host"]);
  });

  it("names the host of a masqueraded guest whose receiver's denial ends", () => {
    expect(frozenBy(DENYING, guard)).toBeUndefined();
    expect(frozenBy(DENYING, { ...guard, rules: [{ ...deny, expires: rule.expires }] })).toEqual([
      "host",
    ]);
  });
});
