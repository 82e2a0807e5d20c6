/** Random NetworkPolicies, through the routes' cached verdicts and through `explain`'s way back to Kubernetes' terms. */
import { explainConnection, PodVerdicts, toPolicyRule } from "@ringwall/analysis";
import { kubernetesRulesets } from "@ringwall/kubernetes/policies";
import { Protocol } from "@ringwall/wire";
import * as fc from "fast-check";
import { expect, it } from "vitest";

const [NAMESPACES, APPS, PORTS] = [
  ["pay", "shop"],
  ["a", "b", "c"],
  [80, 81, 90],
];
const PODS = NAMESPACES.flatMap((namespace, n) =>
  APPS.map((app, a) => ({
    id: `${namespace}_${app}`,
    labels: { "kubernetes.io/namespace": namespace, app },
    address: `10.${n}.${a}.1`,
  })),
);
const PAIRS = PODS.flatMap((from) =>
  PODS.filter((to) => to !== from).flatMap((to) => PORTS.map((port) => ({ from, to, port }))),
);

const selector = (key: string, values: readonly string[]) =>
  fc.oneof(
    fc.constant({}),
    fc.constantFrom(...values).map((value) => ({ matchLabels: { [key]: value } })),
    fc
      .record({
        operator: fc.constantFrom("In", "NotIn"),
        values: fc.subarray([...values], { minLength: 1 }),
      })
      .map((term) => ({ matchExpressions: [{ key, ...term }] })),
  );
const podSelector = selector("app", APPS);
const peer = fc.oneof(
  fc.record({ podSelector }),
  fc.record({
    podSelector,
    namespaceSelector: selector("kubernetes.io/metadata.name", NAMESPACES),
  }),
  fc.constantFrom(
    { ipBlock: { cidr: "10.0.0.0/16" } },
    { ipBlock: { cidr: "10.0.0.0/8", except: ["10.1.1.0/24"] } },
  ),
);
const ports = fc.subarray([{ port: 80 }, { port: 80, endPort: 85 }, { protocol: "UDP" }]);
const rules = (key: string) =>
  fc.array(fc.record({ [key]: fc.array(peer, { maxLength: 2 }), ports }), { maxLength: 2 });
const policies = fc.array(
  fc.record({
    namespace: fc.constantFrom(...NAMESPACES),
    spec: fc.record({
      podSelector,
      policyTypes: fc.subarray(["Ingress", "Egress"], { minLength: 1 }),
      ingress: rules("from"),
      egress: rules("to"),
    }),
  }),
  { maxLength: 4 },
);

function translate(some) {
  const items = some.map(({ namespace, spec }, at) => ({
    kind: "NetworkPolicy",
    metadata: { namespace, name: `p${at}` },
    spec,
  }));
  return kubernetesRulesets({ kind: "List", items }).rulesets;
}

function cachedVerdicts(rulesets) {
  const verdicts = new PodVerdicts(rulesets);
  return PAIRS.map(({ from, to, port }) => verdicts.allows(from, to, Protocol.TCP, port));
}

it("the cached verdicts are those of explain", { timeout: 120_000 }, async () => {
  const workloads = PODS.map(
    ({ id, labels, address }) =>
      ({
        id,
        labels,
        addresses: [address],
        rows: [],
        outbounds: [],
        presence: "live",
        enforced: true,
      }) as const,
  );
  await fc.assert(
    fc.property(policies, (some) => {
      const rulesets = translate(some);
      const configuration = {
        rulesets,
        services: [],
        addressGroups: [],
        routes: [],
        inventory: [],
      };
      expect(cachedVerdicts(rulesets)).toEqual(
        PAIRS.map(
          ({ from, to, port }) =>
            explainConnection(configuration, workloads, from.id, to.id, port, Protocol.TCP).allowed,
        ),
      );
    }),
    { numRuns: 60 },
  );
});

it("a rule that is written back allows what its original does", { timeout: 120_000 }, async () => {
  await fc.assert(
    fc.property(policies, (some) => {
      const rulesets = translate(some);
      const rewritten = some.map(({ namespace, spec }, at) => {
        const ruleset = rulesets.find(({ name }) => name === `k8s.${namespace}.p${at}`);
        const back = (list) => ruleset[list]?.map((rule) => toPolicyRule(ruleset, list, rule));
        return { namespace, spec: { ...spec, ingress: back("rules"), egress: back("outbound") } };
      });
      expect(cachedVerdicts(translate(rewritten))).toEqual(cachedVerdicts(rulesets));
    }),
    { numRuns: 100 },
  );
});
