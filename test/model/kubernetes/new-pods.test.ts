import { renderPolicies } from "@ringwall/engine/testing";
import { kubernetesReports, podWorkloadId } from "@ringwall/kubernetes";
import {
  type Configuration,
  type InventorySpec,
  NAMESPACE_LABEL,
  NewPodDecider,
  NODE_LABEL,
  quarantineRulesets,
  type RuleSpec,
  type RulesetSpec,
  type SelectorSpec,
  type WorkloadSpec,
  withClusterPolicies,
  withNewPodDecision,
} from "@ringwall/policy";
import {
  bodyDigest,
  bodyRules,
  decideOne,
  readNewPodDecision,
  schemaLevelOf,
} from "@ringwall/rendered";
import { EnforcementMode, Protocol, RuleDirection, type WorkloadPolicy } from "@ringwall/wire";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import {
  type Cluster,
  followedConfiguration,
  kubectlList,
} from "../../support/kubernetes/translated-cluster.ts";
import { clusters } from "./random-cluster.ts";

const RUNS = Number(process.env.RINGWALL_TEST_CLUSTERS ?? 500);
const NAMESPACES = ["a", "b", "c"];
const PODS = { [`${NAMESPACE_LABEL}?`]: ["*"] };
const NODES = { [NODE_LABEL]: ["true"] };
const EVERYWHERE = ["0.0.0.0/0", "::/0"];
const ALLOW_ALL: RuleSpec = {
  peers: EVERYWHERE.map((cidr) => ({ cidr })),
  entries: [{ protocol: "any" }],
};
const ENFORCE: InventorySpec = { name: "pods", selector: PODS, mode: "enforced" };
const FOLLOWED: Configuration = {
  rulesets: [],
  services: [],
  addressGroups: [],
  routes: [],
  inventory: [ENFORCE],
  kubernetesPolicies: [{ name: "cluster", scope: PODS }],
};

const decideNewPods: NewPodDecider["decide"] = (...inputs) => new NewPodDecider().decide(...inputs);
const inNamespace = (name: string) => ({ [NAMESPACE_LABEL]: [name] });

function workload(
  id: string,
  labels: WorkloadSpec["labels"],
  more: Partial<WorkloadSpec> = {},
): WorkloadSpec {
  return {
    id,
    labels,
    addresses: [],
    rows: [],
    outbounds: [],
    presence: "live",
    enforced: false,
    ...more,
  };
}

function merged(authored: Partial<Configuration>, cluster: Partial<Cluster> = {}): Configuration {
  const namespaces = { a: {}, b: { team: "x" }, c: {} };
  const list = kubectlList({ namespaces, pods: [], policies: [], ...cluster });
  return followedConfiguration(list, { ...FOLLOWED, ...authored });
}

/** Tries every peer and port that the policy names, and others that it does not. */
function dropsAnything(policy: WorkloadPolicy | undefined): boolean {
  const rules = bodyRules(policy);
  const peers = new Set([...EVERYWHERE, ...rules.flatMap(({ peerCidrs }) => peerCidrs)]);
  const traffic = [RuleDirection.INBOUND, RuleDirection.OUTBOUND].flatMap((direction) => [
    { direction, protocol: Protocol.ANY, port: 0 },
    ...rules.map(({ protocol, ports }) => ({ direction, protocol, port: ports[0]?.start ?? 1 })),
  ]);
  const isDenied = (peer: string) => {
    const covers = (cidr: string) =>
      cidr === peer || cidr === (peer.includes(":") ? "::/0" : "0.0.0.0/0");
    return traffic.some(
      (each) => !decideOne(rules, each, ({ peerCidrs }) => peerCidrs.some(covers)).allowed,
    );
  };
  return policy?.mode === EnforcementMode.ENFORCED && [...peers].some(isDenied);
}

const pick = fc.constantFrom;
const term = pick<SelectorSpec>(
  PODS,
  NODES,
  ...NAMESPACES.map(inNamespace),
  { [`${NAMESPACE_LABEL}!`]: ["a"] },
  { [`${NAMESPACE_LABEL}!`]: ["*"] },
  { [`${NODE_LABEL}!`]: ["*"] },
  { "app?": ["*"] },
  { "app!": ["a"] },
);
const selector = fc
  .array(term, { minLength: 1, maxLength: 2 })
  .map((terms): SelectorSpec => Object.assign({}, ...terms));
const rule = pick<RuleSpec>(
  ALLOW_ALL,
  ALLOW_ALL,
  { ...ALLOW_ALL, enabled: false },
  { ...ALLOW_ALL, peers: [{ cidr: "0.0.0.0/0" }] },
  { ...ALLOW_ALL, peers: [{ cidr: "0.0.0.0/0", except: ["128.0.0.0/1"] }, { cidr: "::/0" }] },
  { ...ALLOW_ALL, entries: [{ protocol: "tcp" }] },
);
const tieredRule = fc
  .tuple(rule, pick("allow", "deny", "pass"))
  .map(([each, action]): RuleSpec => ({ ...each, action }));
const listsOf = (each: fc.Arbitrary<RuleSpec>) => ({
  rules: fc.array(each, { maxLength: 2 }),
  outbound: fc.array(each, { maxLength: 1 }),
});
const ruleset = fc.oneof(
  fc.record(
    { scope: selector, enabled: pick(true, true, false), ...listsOf(rule) },
    { requiredKeys: ["scope"] },
  ),
  fc.record(
    { scope: selector, tier: pick("admin", "baseline"), ...listsOf(tieredRule) },
    { requiredKeys: ["scope", "tier"] },
  ),
);
const effects = {
  mode: pick("enforced", "simulation"),
  labels: pick<Record<string, string>>(
    { app: "a" },
    { [NODE_LABEL]: "true" },
    { [NAMESPACE_LABEL]: "b" },
  ),
};
const unit = fc.oneof(
  fc.constant(ENFORCE),
  fc.record({ selector, ...effects }, { requiredKeys: ["selector"] }),
  fc.record(
    { workload: pick("a_pod0", "b_pod1", "c_pod1"), ...effects },
    { requiredKeys: ["workload"] },
  ),
);
const named = <Unit>(each: fc.Arbitrary<Unit>, maxLength: number) =>
  fc.array(each, { maxLength }).map((all) => all.map((one, at) => ({ ...one, name: `n${at}` })));
const authored = fc.record({
  rulesets: named(ruleset, 2),
  inventory: named(unit, 3),
  kubernetesPolicies: fc.oneof(
    fc.constant([{ name: "cluster", scope: PODS }]),
    named(fc.record({ scope: selector }), 2),
  ),
});

describe("the decision for new pods", () => {
  it("opens no namespace in which a new pod's rendered policy drops anything", {
    tags: "core",
    timeout: 60_000 + RUNS * 100,
  }, async () => {
    const seen = new Set<string>();
    await fc.assert(
      fc.property(
        clusters,
        authored,
        fc.subarray(NAMESPACES),
        fc.nat(9),
        (drawn, documents, marked, at) => {
          const cluster = { ...drawn, policies: drawn.policies.slice(at, at + 2) };
          const before = merged(documents, { ...cluster, pods: cluster.pods.slice(3) });
          const { openNamespaces } = decideNewPods(before, NAMESPACES, new Set(marked));
          const workloads = kubernetesReports(kubectlList(cluster)).reports.map(
            ({ id, labels, addresses, namespace }) =>
              workload(id, labels, { addresses, enforced: marked.includes(namespace) }),
          );
          const policies = renderPolicies(merged(documents, cluster), workloads);
          for (const { ns, name } of cluster.pods.filter(({ hostNetwork }) => !hostNetwork)) {
            const policy = policies.get(podWorkloadId(ns, name));
            if (openNamespaces.has(ns)) expect(dropsAnything(policy), `${ns}/${name}`).toBe(false);
            if (dropsAnything(policy)) seen.add("restricted");
            else if (openNamespaces.has(ns) && policy?.mode === EnforcementMode.ENFORCED)
              seen.add("open");
          }
        },
      ),
      { numRuns: RUNS },
    );
    expect(seen).toEqual(new Set(["open", "restricted"]));
  });

  it("equals that of a fresh start after any changes", { tags: "core" }, async () => {
    const step = fc.tuple(
      fc.nat(5),
      fc.constantFrom(0, 0, 0, 1),
      fc.subarray(NAMESPACES),
      fc.subarray(NAMESPACES, { minLength: 2 }),
    );
    const [allowing = [], holding = []] = [
      merged({}),
      withClusterPolicies(FOLLOWED, { index: undefined, rulesets: new Map() }),
    ].map(({ rulesets }) => rulesets.slice(-1));
    await fc.assert(
      fc.property(
        named(ruleset, 4),
        named(unit, 3),
        fc.array(step, { minLength: 20 }),
        (drawn, units, steps) => {
          const pool = [...drawn, ...allowing, ...holding];
          const present = new Set(allowing);
          const decider = new NewPodDecider();
          for (const [at, enforcesAll, marked, namespaces] of steps) {
            const toggled = pool[at];
            if (toggled !== undefined && !present.delete(toggled)) present.add(toggled);
            const inventory = enforcesAll ? FOLLOWED.inventory : units;
            const inputs = [
              { ...FOLLOWED, rulesets: [...present], inventory },
              namespaces,
              new Set(marked),
            ] as const;
            expect(decider.decide(...inputs)).toEqual(decideNewPods(...inputs));
          }
        },
      ),
    );
  });

  it.each([20, 200])(
    "reads only the rulesets of the changed one of %i namespaces",
    { tags: "core" },
    (length) => {
      const namespaces = Array.from({ length }, (_, at) => `n${at}`);
      const read = new Set<string>();
      const watched = (name: string): RulesetSpec => ({
        name,
        rules: [],
        get scope() {
          read.add(name);
          return inNamespace(name);
        },
      });
      const configuration = { ...FOLLOWED, rulesets: namespaces.map(watched) };
      const decider = new NewPodDecider();
      decider.decide(configuration, namespaces, new Set());
      read.clear();
      decider.decide(configuration, namespaces, new Set(["n3"]));
      const rulesets = configuration.rulesets.with(7, watched("n7"));
      decider.decide({ ...configuration, rulesets }, [...namespaces], new Set(["n3"]));
      expect([...read]).toEqual(["n3", "n7"]);
    },
  );

  const isolating = (scope: SelectorSpec): { rulesets: RulesetSpec[] } => ({
    rulesets: [{ name: "r", scope, rules: [] }],
  });
  const labelling = (key: string, value: string) => ({
    inventory: [ENFORCE, { name: "u", workload: "a_web", labels: { [key]: value } }],
  });
  const networkPolicy = {
    kind: "NetworkPolicy",
    metadata: { namespace: "a", name: "p" },
    spec: { podSelector: { matchLabels: { zone: "x" } } },
  };
  const ingress = [{ action: "Deny", from: [{ namespaces: {} }], ports: [{ namedPort: "web" }] }];
  const adminPolicy = {
    kind: "AdminNetworkPolicy",
    metadata: { name: "p" },
    spec: { priority: 1, subject: { namespaces: { matchLabels: { team: "x" } } }, ingress },
  };
  const labels = {
    ...Object.fromEntries(Array.from({ length: 70 }, (_, at) => [`k${at}`, "x"])),
    zone: "x",
  };
  const overflowing = { ns: "a", name: "big", labels, ips: ["10.0.0.1"] };
  const quarantine = { workload: "db", addresses: [], allowedPrefixes: [], allowedWorkloads: [] };

  it.each([
    ["rules for nodes", "abc", merged(isolating(NODES))],
    [
      "rules for hosts only",
      "abc",
      merged(isolating({ role: ["db"], [`${NAMESPACE_LABEL}!`]: ["*"] })),
    ],
    ["rules for a label that any pod can have", "", merged(isolating({ role: ["db"] }))],
    ["a NetworkPolicy", "bc", merged({}, { policies: [networkPolicy] })],
    [
      "a selected pod with too many labels",
      "bc",
      merged({}, { policies: [networkPolicy], pods: [overflowing] }),
    ],
    ["a denial of a port that no pod has yet", "ac", merged({}, { policies: [adminPolicy] })],
    [
      "one followed namespace",
      "a",
      merged({ kubernetesPolicies: [{ name: "k", scope: inNamespace("a") }] }),
    ],
    [
      "one enforced namespace",
      "bc",
      merged({ kubernetesPolicies: [], inventory: [{ ...ENFORCE, selector: inNamespace("a") }] }),
    ],
    [
      "a unit that labels a pod as a node",
      "bc",
      merged({ ...isolating(NODES), ...labelling(NODE_LABEL, "true") }),
    ],
    [
      "a unit that moves a pod",
      "c",
      merged({ ...isolating(inNamespace("b")), ...labelling(NAMESPACE_LABEL, "b") }),
    ],
    ["a quarantine", "", merged({ rulesets: quarantineRulesets(quarantine) })],
    [
      "unread policies",
      "",
      withClusterPolicies(FOLLOWED, { index: undefined, rulesets: new Map() }),
    ],
  ])("with %s opens %j", { tags: "core" }, (_name, open, configuration) => {
    expect([...decideNewPods(configuration, NAMESPACES, new Set()).openNamespaces]).toEqual([
      ...open,
    ]);
  });

  it("finds the inventory unit of a pod whose id is truncated", { tags: "core" }, () => {
    const long = "n".repeat(63);
    const inventory = [
      { name: "u", workload: podWorkloadId(long, "web"), mode: "enforced" as const },
    ];
    const configuration = merged({ kubernetesPolicies: [], inventory });
    expect(decideNewPods(configuration, [long, "a"], new Set()).openNamespaces).toEqual(
      new Set("a"),
    );
  });

  it("does not take a mode for hosts as a reason to close pods", { tags: "core" }, () => {
    const enforces = (scope: SelectorSpec) =>
      decideNewPods(merged({ inventory: [{ ...ENFORCE, selector: scope }] }), [], new Set())
        .enforcesPods;
    expect([PODS, NODES, { role: ["db"] }].map(enforces)).toEqual([true, false, false]);
  });

  it("reaches only nodes, and changes neither their rules nor their schema level", {
    tags: "core",
  }, async () => {
    const decision = { enforcesPods: true, openNamespaces: new Set(["a", "a-b"]) };
    const fleet = [
      workload("node", { [NODE_LABEL]: "true", app: "b" }),
      workload("host", { app: "b" }),
    ];
    await fc.assert(
      fc.property(named(ruleset, 3), (rulesets) => {
        const configuration = { ...FOLLOWED, rulesets };
        const summarize = (policies: ReadonlyMap<string, WorkloadPolicy>) => [
          bodyDigest(policies.get("host")),
          bodyRules(policies.get("node")),
          schemaLevelOf(policies.get("node")),
        ];
        const decided = renderPolicies(withNewPodDecision(configuration, decision), fleet);
        expect(readNewPodDecision(decided.get("node"))).toEqual(decision);
        expect(summarize(decided)).toEqual(summarize(renderPolicies(configuration, fleet)));
      }),
    );
  });
});
