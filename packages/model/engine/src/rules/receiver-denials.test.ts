import type { Configuration, RuleSpec, RulesetSpec, WorkloadSpec } from "@ringwall/policy";
import { bodyRules, decideOne, enforcedPart, schemaLevelOf } from "@ringwall/rendered";
import { Protocol, RuleDirection } from "@ringwall/wire";
import { expect, it } from "vitest";
import { Engine } from "../engine.ts";
import { flush, renderPolicies } from "../testing/render-policies.ts";

const host = (id: string, address: string, enforced = true): WorkloadSpec => ({
  id,
  labels: { role: id, env: "prod" },
  addresses: [address],
  rows: [],
  outbounds: [],
  presence: "live",
  enforced,
});

const guest = (id: string, on: string, address: string, hostPort?: number): WorkloadSpec => {
  const addresses = [address];
  const port = { protocol: Protocol.TCP, hostAddress: "0.0.0.0", port: 80, addresses };
  const publishedPorts = hostPort ? [{ ...port, hostPort }] : [];
  return {
    ...host(id, address, hostPort !== undefined),
    host: on,
    local: { addresses, mayBeRouted: false, publishedPorts },
  };
};

const FLEET = [
  host("hv", "10.0.0.1"),
  host("db", "10.0.0.2"),
  host("trial", "10.0.0.3", false),
  guest("web", "hv", "172.18.0.2"),
  guest("cache", "db", "172.18.0.2", 8080),
];

const rule = (action: RuleSpec["action"] & string, role: string, port?: number): RuleSpec => ({
  name: `${action}-${role}`,
  action,
  peers: [{ workloads: role === "prod" ? { env: [role] } : { role: [role] } }],
  entries: [port ? { protocol: "tcp", ports: [`${port}`] } : { protocol: "any" }],
});

function configure(rules: RuleSpec[], more: Partial<RulesetSpec> = {}): Configuration {
  const rulesets = [
    { name: "guard", tier: "admin", scope: { env: ["prod"] }, rules, ...more } as const,
  ];
  return { rulesets, services: [], addressGroups: [], routes: [], inventory: [] };
}

/** Returns those of some calls that the host of `web` drops. */
function dropped(configuration: Configuration, fleet = FLEET): string[] {
  const policy = renderPolicies(configuration, fleet).get("web");
  const rules = bodyRules(policy && enforcedPart(policy));
  const calls = ["10.0.0.1", "10.0.0.2", "10.0.0.3"].flatMap((to) =>
    [443, 8080].map((port) => ({ to, port })),
  );
  return calls.flatMap(({ to, port }) => {
    const traffic = { direction: RuleDirection.OUTBOUND, protocol: Protocol.TCP, port };
    return decideOne(rules, traffic, ({ peerCidrs }) => peerCidrs.includes(`${to}/32`)).allowed
      ? []
      : `${to}:${port}`;
  });
}

const BOTH = ["10.0.0.2:443", "10.0.0.2:8080"];

it.each<[string, Configuration, string[]]>([
  ["at enforced receivers on other hosts", configure([rule("deny", "web")]), BOTH],
  [
    "less an earlier allow",
    configure([rule("allow", "web", 443), rule("deny", "web")]),
    ["10.0.0.2:8080"],
  ],
  ["not after a pass", configure([rule("pass", "web"), rule("deny", "web")]), []],
  [
    "in spite of an earlier rule for its host",
    configure([rule("allow", "hv"), rule("deny", "web")]),
    BOTH,
  ],
  [
    "not if the deny selects its host too",
    configure([rule("allow", "hv"), rule("deny", "prod")]),
    [],
  ],
  [
    "at a container's published port",
    configure([rule("deny", "web", 80)], { scope: { role: ["cache"] } }),
    ["10.0.0.2:8080"],
  ],
  [
    "not at that port for the host's baseline",
    configure([rule("deny", "web")], { tier: "baseline", scope: { role: ["db"] } }),
    ["10.0.0.2:443"],
  ],
])("drops a masqueraded guest's calls %s", (_, configuration, expected) => {
  expect(dropped(configuration)).toEqual(expected);
});

it("covers a VM on a private bridge whose address is not known to be local, but no routed one", () => {
  const vm = { ...host("web", "192.168.122.2", false), host: "hv" };
  const withBridge = { ...host("hv", "10.0.0.1"), privateSubnets: ["192.168.122.0/24"] };
  const [configuration, db] = [configure([rule("deny", "web")]), host("db", "10.0.0.2")];
  expect(dropped(configuration, [withBridge, db, vm])).toEqual(BOTH);
  expect(dropped(configuration, [host("hv", "10.0.0.1"), db, vm])).toEqual([]);
});

it("raises the schema level of that guest alone, and follows a receiver that is enforced later", () => {
  const configuration = configure([rule("deny", "web")]);
  const policies = [...renderPolicies(configuration, FLEET)];
  expect(policies.filter(([, policy]) => schemaLevelOf(policy) === 7).map(([id]) => id)).toEqual([
    "web",
  ]);
  const engine = new Engine();
  flush(engine, [
    { kind: "configuration", configuration },
    ...FLEET.map((workload) => ({ kind: "workload", workload }) as const),
  ]);
  const { heads } = flush(engine, [{ kind: "workload", workload: host("trial", "10.0.0.3") }]);
  expect([...heads.keys()].sort()).toEqual(["trial", "web"]);
});
