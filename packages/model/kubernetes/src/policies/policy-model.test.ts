import { describe, expect, it } from "vitest";
import { KubernetesModel } from "../workloads/kubernetes-model.ts";
import { PolicyModel } from "./policy-model.ts";

const policy = (name: string, ingress: object, podSelector = {}) => ({
  kind: "NetworkPolicy",
  metadata: { namespace: "shop", name },
  spec: { podSelector, ingress: [ingress] },
});
const pod = (name: string, ports: readonly number[], labels = {}) => ({
  kind: "Pod",
  metadata: { namespace: "shop", name, labels },
  spec: { containers: [{ ports: ports.map((containerPort) => ({ name: "sql", containerPort })) }] },
});

const manyLabels = Object.fromEntries(Array.from({ length: 70 }, (_, at) => [`k${at + 10}`, "v"]));

function cluster(...objects: readonly object[]) {
  const [pods, policies] = [new KubernetesModel(), new PolicyModel()];
  const put = (...more: readonly object[]) => {
    for (const object of more) {
      pods.put(object);
      policies.put(object);
    }
    return policies.translate(pods.pods());
  };
  return { put, first: put(...objects) };
}

describe("PolicyModel", () => {
  it.each([
    ["a replica with the same port", pod("b", [1]), []],
    [
      "a new number of a port name",
      pod("b", [2]),
      ["k8s.shop.named", "k8s.shop.named_sql.tcp.1", "k8s.shop.named_sql.tcp.2"],
    ],
    [
      "a namespace",
      { kind: "Namespace", metadata: { name: "lab", labels: { a: "b" } } },
      ["k8s.shop.team"],
    ],
    ["a policy", policy("plain", {}), ["k8s.shop.plain"]],
  ])("translates only the policies that depend on %s", (_, object, names) => {
    const { put, first } = cluster(
      pod("a", [1]),
      policy("plain", { ports: [{ port: 80 }] }),
      policy("named", { ports: [{ port: "sql" }] }),
      policy("team", { from: [{ namespaceSelector: { matchLabels: { a: "b" } } }] }),
    );
    const changed = put(object).rulesets.filter((spec) => !first.rulesets.includes(spec));
    expect(changed.map(({ name }) => name)).toEqual(names);
  });

  it("prepares one new policy in each step, and then translates the latest ones", () => {
    const model = new PolicyModel();
    for (const name of ["a", "b", "c"]) model.put(policy(name, {}));
    const steps = Array.from(
      model.prepare(() => []),
      () => model.delete(policy("b", {})),
    );
    expect(steps).toHaveLength(3);
    expect([...model.prepare(() => [])]).toEqual([]);
    expect(model.translate([]).rulesets).toMatchObject([
      { name: "k8s.shop.a" },
      { name: "k8s.shop.c" },
    ]);
  });

  it("selects a new pod by a label that does not fit among its registered ones", () => {
    const { put } = cluster(policy("last", {}, { matchLabels: { k79: "v" } }));
    const names = put(pod("a", [], manyLabels)).rulesets.map(({ name }) => name);
    expect(names).toEqual(["k8s.shop.last", "k8s.shop.last_by-digest"]);
  });

  it("isolates the namespace with the most rulesets if the cluster has too many", () => {
    const model = new PolicyModel();
    for (const name of ["a", "b", "c"]) model.put(policy(name, {}));
    model.put({ ...policy("d", {}), metadata: { namespace: "lab", name: "d" } });
    expect(model.translate([], 4).problems).toEqual([]);
    const { rulesets, problems } = model.translate([], 3);
    expect(rulesets).toMatchObject([
      { name: "k8s.lab.d" },
      { name: "k8s-isolated.shop", rules: [], outbound: [] },
    ]);
    expect(problems).toMatchObject([{ object: "Namespace shop" }]);
  });

  const from = Array.from({ length: 200 }, (_, at) => ({ ipBlock: { cidr: `10.0.${at}.0/24` } }));

  it("isolates the namespace with the largest rulesets if they are too large together", () => {
    const model = new PolicyModel();
    model.put(policy("large", { from }));
    for (const name of ["a", "b"]) {
      model.put({ ...policy(name, {}), metadata: { namespace: "lab", name } });
    }
    const { rulesets, problems } = model.translate([], 10, 4_000);
    expect(rulesets.map(({ name }) => name)).toEqual([
      "k8s.lab.a",
      "k8s.lab.b",
      "k8s-isolated.shop",
    ]);
    expect(problems[0]?.message).toMatch(/more than 4000 bytes/);
  });

  it("closes the pods of a policy whose port names multiply its size", () => {
    const ports = Array.from({ length: 150 }, (_, at) => at + 1);
    const { first } = cluster(pod("a", ports), policy("named", { from, ports: [{ port: "sql" }] }));
    expect(first.rulesets).toMatchObject([{ name: "k8s.shop.named", rules: [] }]);
    expect(first.problems[0]?.message).toMatch(/too large/);
  });

  it("closes the pods of a policy that needs too many rulesets", () => {
    const ports = Array.from({ length: 300 }, (_, at) => at + 1);
    const { first } = cluster(pod("a", ports), policy("named", { ports: [{ port: "sql" }] }));
    expect(first.rulesets).toMatchObject([{ name: "k8s.shop.named", rules: [] }]);
    expect(first.problems[0]?.message).toMatch(/limit is 256.*allows nothing for its pods/);
  });
});

describe("a port name with too many numbers in one namespace", () => {
  const NAMESPACE = "kubernetes.io/namespace";
  const manyPorts = (name: string, first: number, length: number, namespace = "lab") => ({
    ...pod(
      name,
      Array.from({ length }, (_, at) => first + at),
    ),
    metadata: { namespace, name },
  });
  const admin = (spec: object) => ({
    kind: "AdminNetworkPolicy",
    metadata: { name: "sql" },
    spec: { priority: 1, subject: { namespaces: {} }, ...spec },
  });
  const rule = { action: "Deny", ports: [{ namedPort: "sql" }] };
  const SQL = [{ protocol: "tcp", ports: ["5432"] }];
  const DENY_ALL = { action: "deny", entries: [{ protocol: "any" }] };

  it("closes only those namespaces to the ingress rules of a cluster-wide policy", () => {
    const { rulesets, problems } = cluster(
      pod("db", [5432]),
      manyPorts("a", 1, 300),
      manyPorts("b", 1_000, 280, "test"),
      admin({ ingress: [{ ...rule, from: [{ namespaces: {} }] }] }),
    ).first;
    const others = { [`${NAMESPACE}!`]: ["lab", "test"] };
    expect(rulesets).toMatchObject([
      { scope: others, rules: [] },
      { scope: others, rules: [{ action: "deny", entries: SQL }] },
      { scope: { [NAMESPACE]: ["lab", "test"] }, tier: "admin", priority: 1, rules: [DENY_ALL] },
    ]);
    expect(problems[0]?.message).toMatch(/denies connections to pods in .*: lab, test$/);
  });

  it("denies only connections to that namespace in the egress rules of a cluster-wide policy", () => {
    const egress = [{ ...rule, to: [{ namespaces: {} }] }];
    const { first } = cluster(pod("db", [5432]), manyPorts("a", 1, 1_001), admin({ egress }));
    const toLab = { ...DENY_ALL, peers: [{ workloads: { [NAMESPACE]: ["lab"] } }] };
    expect(first.rulesets).toMatchObject([{ outbound: [toLab, { action: "deny", entries: SQL }] }]);
  });

  it("keeps the other destinations in another namespace's NetworkPolicy", () => {
    const spec = { podSelector: {}, egress: [{ ports: [{ port: "sql" }] }] };
    const objects = [pod("db", [5432]), manyPorts("a", 1, 1_001), { ...policy("out", {}), spec }];
    const { first } = cluster(...objects);
    expect(first.rulesets).toMatchObject([{ outbound: [{ entries: SQL }] }]);
    expect(first.problems[0]?.message).toMatch(/allows no named port of pods in .*: lab$/);
  });
});

describe("PolicyModel.latest", () => {
  const plain = policy("plain", { ports: [{ port: 80 }] }, { matchLabels: { k79: "v" } });
  const named = policy("named", { ports: [{ port: "sql" }] });
  const egress = [{ to: [{ ipBlock: { cidr: "10.0.0.0/24" } }], ports: [{ port: "sql" }] }];
  const addressed = { ...named, spec: { podSelector: {}, policyTypes: ["Egress"], egress } };
  const at = (podIP: string, object: object) => ({ ...object, status: { podIP } });

  function follow(followed: object) {
    const policies = new PolicyModel();
    const pods = new KubernetesModel({ onPod: (was, is) => policies.podChanged(was, is) });
    policies.put(followed);
    return { policies, pods };
  }

  it.each([
    ["a port number", plain],
    ["a port name", named],
  ])("needs no translation while replicas are replaced under a policy with %s", (_, followed) => {
    const { policies, pods } = follow(followed);
    for (const name of ["a", "r0"]) pods.put(pod(name, [1]));
    const translation = policies.translate(pods.pods());
    for (let index = 1; index < 10; index += 1) {
      pods.delete(pod(`r${index - 1}`, [1]));
      pods.put(at(`10.0.0.${index}`, pod(`r${index}`, [1])));
    }
    policies.replace("AdminNetworkPolicy", []);
    expect(pods.pods()).toHaveLength(2);
    expect(policies.latest).toBe(translation);
  });

  it.each([
    ["a port number", plain],
    ["a port name", named],
    ["a port name within a network", addressed],
  ])("is never outdated by changes of pods under a policy with %s", (_, followed) => {
    const variants = (name: string) => [
      at("10.0.0.1", pod(name, [1])),
      at("10.0.0.2", pod(name, [1])),
      pod(name, [2]),
      pod(name, [], manyLabels),
    ];
    const changes = ["a", "b"].flatMap((name) => [
      ...variants(name).map((each) => (pods: KubernetesModel) => pods.put(each)),
      (pods: KubernetesModel) => pods.delete(pod(name, [])),
    ]);
    const results = new Set<string>();
    const reference = follow(followed).policies;
    for (const sequence of changes.flatMap((a) =>
      changes.map((b) => [a, b, ...changes.slice(4)]),
    )) {
      const { policies, pods } = follow(followed);
      for (const change of sequence) {
        change(pods);
        const used = JSON.stringify(policies.latest ?? policies.translate(pods.pods()));
        expect(used).toBe(JSON.stringify(reference.translate(pods.pods())));
        results.add(used);
      }
    }
    expect(results.size).toBeGreaterThan(1);
  });

  it.each([
    ["added", (model: PolicyModel) => model.put(named)],
    ["deleted", (model: PolicyModel) => model.delete(plain)],
    ["listed again", (model: PolicyModel) => model.replace("NetworkPolicy", [])],
  ])("is dropped when policies are %s", (_, change) => {
    const { policies } = follow(plain);
    policies.translate([]);
    change(policies);
    expect(policies.latest).toBeUndefined();
  });
});
