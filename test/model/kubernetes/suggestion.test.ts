import { create } from "@bufbuild/protobuf";
import { FlowTable, type PolicySuggestion, suggestNetworkPolicies } from "@ringwall/analysis";
import { kubernetesReports } from "@ringwall/kubernetes";
import { readManifest } from "@ringwall/kubernetes/edits";
import { effectiveWorkloads, type WorkloadSpec } from "@ringwall/policy";
import { GuestRunSchema } from "@ringwall/wire";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { parseAllDocuments } from "yaml";
import {
  dayRecord,
  outboundRecord,
  type TestFlow,
} from "../../../packages/model/analysis/src/flows/testing/records.ts";
import type { PolicySuggestionRequest } from "../../../packages/model/analysis/src/network-policies/suggest-network-policies.ts";
import {
  networkPolicyLines,
  omittedJson,
  policyNoteLines,
} from "../../../packages/operator/cli/src/output/suggestion.ts";
import { createPodReader } from "../../../packages/operator/client/src/flows/suggest-policies.ts";
import {
  type ClusterPod,
  type Connection,
  connectionsOf,
  type End,
  kubectlList,
  type Labels,
} from "../../support/kubernetes/translated-cluster.ts";
import { evaluate, type Policy } from "./api-evaluator.ts";

const RUNS = Number(process.env.RINGWALL_TEST_CLUSTERS ?? 150);
const NUMBERS: Readonly<Record<string, number>> = { ICMP: 1, TCP: 6, UDP: 17, SCTP: 132 };
const HTTP = { protocol: "TCP", port: 80 };
const PROBES = [HTTP, { protocol: "UDP", port: 80 }, { protocol: "TCP", port: 81 }];
const EXTERNALS = ["192.0.2.1", "10.9.9.9"];
const NAMESPACES = { a: {}, b: {}, "kube-system": {} };
const REVISION_KEYS = [
  "pod-template-hash",
  "batch.kubernetes.io/job-name",
  "statefulset.kubernetes.io/pod-name",
  "version",
];

/** Gives every pod a label that Kubernetes does not have. */
const CONFIGURATION = {
  rulesets: [],
  services: [],
  addressGroups: [],
  routes: [],
  inventory: [
    { name: "site", selector: { "kubernetes.io/namespace?": ["*"] }, labels: { site: "x" } },
  ],
};

interface TestPod extends ClusterPod {
  readonly isDeleted?: boolean;
  readonly isUnrecorded?: boolean;
}

function pod(
  name: string,
  host: number,
  labels: Labels = { app: name },
  more: Partial<TestPod> = {},
): TestPod {
  return {
    ns: "a",
    name,
    labels,
    ips: [`10.0.0.${host}`],
    ports: [{ ...HTTP, name: "http" }],
    ...more,
  };
}

function call(from: TestPod | string, to: TestPod | string, probe = HTTP): Connection {
  const endOf = (end: TestPod | string): End =>
    typeof end === "string" ? { ip: end } : { pod: end, ip: end.ips[0] ?? "" };
  return { from: endOf(from), to: endOf(to), ...probe };
}

/** Records each connection at both ends, as nodes do, and returns the suggestion. */
function suggest(
  pods: readonly TestPod[],
  traffic: readonly Connection[],
  options: Partial<PolicySuggestionRequest> = {},
): PolicySuggestion {
  const all = pods.flatMap((each) => {
    const { reports } = kubernetesReports(
      kubectlList({ namespaces: {}, pods: [each], policies: [] }),
    );
    const specs = reports.map(
      ({ id, labels, addresses }): WorkloadSpec => ({
        id,
        labels,
        addresses,
        rows: [],
        outbounds: [],
        presence: "live",
        enforced: false,
      }),
    );
    return effectiveWorkloads(CONFIGURATION, specs).map((effective) => ({
      ...effective,
      pod: each,
    }));
  });
  const flowOf = ({ ip }: End, { port, protocol }: Connection): TestFlow => {
    const [first, ...others] = all
      .filter((each) => each.pod.ips.includes(ip))
      .map(({ workload, labels }) => ({ workload: workload.id, labels }));
    return { from: ip, port, protocol: NUMBERS[protocol] ?? 0, party: { ...first, others } };
  };
  const tables = { inbound: new FlowTable("inbound"), outbound: new FlowTable("outbound") };
  for (const { workload, labels, pod: own } of all.filter((each) => !each.pod.isUnrecorded)) {
    const received = traffic
      .filter(({ to }) => to.pod === own)
      .map((each) => flowOf(each.from, each));
    const sent = traffic
      .filter(({ from }) => from.pod === own)
      .map((each) => flowOf(each.to, each));
    tables.inbound.put({
      ...dayRecord(workload.id, 1, received, { run: create(GuestRunSchema, { sinceUnixS: 1n }) }),
      labels,
    });
    tables.outbound.put({ ...outboundRecord(workload.id, 1, sent), labels });
  }
  const workloads = all.filter((each) => !each.pod.isDeleted);
  return suggestNetworkPolicies({
    tables,
    span: { sinceS: 0, untilS: 200_000 },
    fleet: workloads.map(({ workload, labels }) => ({ ...workload, labels })),
    selector: {},
    configuration: CONFIGURATION,
    isEgressOnly: false,
    readPod: createPodReader({ configuration: CONFIGURATION, workloads }),
    ...options,
  });
}

/** Reads the printed policies as kubectl does, and returns a function that gives their verdicts. */
function verdictsOf(suggestion: PolicySuggestion): (connection: Connection) => string | undefined {
  const lines = networkPolicyLines(suggestion.policies).map(({ verbatim }) => verbatim);
  const documents = parseAllDocuments(lines.join("\n"), { version: "1.1" });
  const policies = documents.map((document): Policy => document.toJS());
  return (connection) => evaluate({ namespaces: NAMESPACES, pods: [], policies }, connection);
}

/** Few keys and values, so that one application's labels are often a subset of another's. */
const applications = fc.uniqueArray(
  fc.record({
    ns: fc.constantFrom("a", "a", "b"),
    labels: fc.dictionary(
      fc.constantFrom("app", "tier", "example.com/x"),
      fc.constantFrom("no", "no", "No", "", "1_0"),
      { minKeys: 1, maxKeys: 3 },
    ),
    revisionKey: fc.constantFrom(...REVISION_KEYS),
    isRunning: fc.boolean(),
  }),
  {
    minLength: 2,
    maxLength: 6,
    selector: ({ ns, labels }) => `${ns} ${Object.entries(labels).sort()}`,
  },
);

describe("suggested NetworkPolicies", { timeout: 60_000 + RUNS * 500 }, () => {
  it("allow exactly the observed pairs of applications and ports, after another rollout", async () => {
    await fc.assert(
      fc.property(applications, fc.array(fc.nat(), { maxLength: 12 }), (drawn, picks) => {
        const generation = (number: number): TestPod[] =>
          drawn.map(({ ns, labels, revisionKey, isRunning }, at) => {
            const isFirst = drawn.findIndex((other) => other.ns === ns) === at;
            const isDeleted = number === 0 || !(isRunning || isFirst);
            return pod(
              `app${at}-${number}`,
              number * 10 + at + 1,
              { ...labels, [revisionKey]: `r${number}` },
              { ns, isDeleted },
            );
          });
        const pods = [...generation(0), ...generation(1)];
        const possible = connectionsOf(pods, EXTERNALS, PROBES);
        const traffic = picks.flatMap((pick) => possible[pick % possible.length] ?? []);
        const keyOf = ({ from, to, protocol, port }: Connection): string =>
          `${[from, to].map((end) => end.pod?.name.split("-")[0] ?? end.ip)} ${protocol} ${port}`;
        const suggestion = suggest(pods, traffic);
        const verdict = verdictsOf(suggestion);
        const seen = new Set(traffic.map(keyOf));
        // Each end must refuse by itself, because the other end may not be enforced.
        const refusal = ({ from, to }: Connection): string =>
          from.pod && to.pod ? "both" : to.pod ? "ingress" : "egress";
        const wrong = connectionsOf([...generation(1), ...generation(2)], EXTERNALS, PROBES).find(
          (each) => verdict(each) !== (seen.has(keyOf(each)) ? undefined : refusal(each)),
        );
        expect(wrong).toBeUndefined();
        const { policies } = suggestion;
        const names = new Set(
          policies.map(({ metadata }) => `${metadata.namespace}/${metadata.name}`),
        );
        expect(names.size).toBe(drawn.length);
        for (const name of names) expect(name).toMatch(/^[ab]\/seen(-[a-z0-9]+)+$/);
        for (const { type } of readManifest({ items: policies }, undefined))
          expect(type).toBe("used");
        expect(suggest(pods.toReversed(), traffic.toReversed()).policies).toEqual(policies);
      }),
      { numRuns: RUNS },
    );
  });

  const [web, db] = [pod("web", 1), pod("db", 2)];

  it("are named after their applications", () => {
    const cache = pod("c", 3, {
      "app.kubernetes.io/name": "Redis",
      "app.kubernetes.io/managed-by": "Helm",
    });
    const { policies } = suggest(
      [web, cache, pod("w", 4, { app: "web", tier: "admin", team: "x" })],
      [],
    );
    expect(policies.map(({ metadata }) => metadata.name).sort()).toEqual([
      "seen-redis",
      "seen-web",
      "seen-web-admin",
    ]);
  });

  it("allow the cluster's DNS without a flow, and another resolver over TCP too", () => {
    const dns = pod("dns", 3, { "k8s-app": "kube-dns" }, { ns: "kube-system" });
    const verdict = verdictsOf(
      suggest([web, dns], [call(web, "169.254.20.10", { protocol: "UDP", port: 53 })]),
    );
    for (const to of [dns, "169.254.20.10"]) {
      for (const protocol of ["UDP", "TCP"])
        expect(verdict(call(web, to, { protocol, port: 53 }))).toBeUndefined();
    }
    expect(verdict(call(web, dns))).toBe("both");
  });

  it("keep pods out of a prefix that stands for the internet", () => {
    const verdict = verdictsOf(suggest([web, db], [call(web, "0.0.0.0/0")]));
    expect([verdict(call(web, "192.0.2.1")), verdict(call(web, db))]).toEqual([undefined, "both"]);
  });

  it("open no prefix that has a host or a node's next pods, and say what to do", () => {
    const fleet = [
      { id: "a_db", labels: {}, addresses: db.ips },
      { id: "node", labels: {}, addresses: ["192.0.2.1"], guestNetworks: ["2001:db8:0:1::/64"] },
    ];
    const suggestion = suggest([db], [call("192.0.2.0/24", db), call("2001:db8::/48", db)], {
      fleet,
    });
    expect(suggestion.policies).toMatchObject([{ spec: { policyTypes: ["Ingress", "Egress"] } }]);
    expect(suggestion.policies[0]?.spec.ingress).toBeUndefined();
    expect(suggestion.omitted.map(({ reason }) => reason)).toEqual([
      "workload-prefix",
      "workload-prefix",
    ]);
    expect(policyNoteLines(suggestion).join()).toContain("--flow-exact");
  });

  it("allow only the holder of a reused address that made the call, if the records show it", () => {
    const job = pod("job", 1, { app: "job" }, { isDeleted: true });
    const verdict = verdictsOf(suggest([web, job, db], [call(job, db)]));
    expect([verdict(call(job, db)), verdict(call(web, db))]).toEqual([undefined, "both"]);
    const unsure = suggest([{ ...web, isUnrecorded: true }, job, db], [call(job, db)]);
    expect(unsure.ambiguous).toMatchObject([{ workload: "a_db" }]);
    expect(verdictsOf(unsure)(call(web, db))).toBeUndefined();
  });

  it("keep the traffic of replicas that the selector misses", () => {
    const [old, next] = [
      pod("v1", 3, { app: "api", version: "1" }),
      pod("v2", 4, { app: "api", version: "2" }),
    ];
    const suggestion = suggest([old, next, db], [call(old, db)], { selector: { version: ["2"] } });
    expect(suggestion.policies).toHaveLength(1);
    expect(verdictsOf(suggestion)(call(next, db))).toBeUndefined();
  });

  it("can be grouped by some keys, and limited to egress", () => {
    const pods = [web, pod("w", 3, { app: "web", build: "7" })];
    const { policies } = suggest(pods, [], { groupBy: ["app"], isEgressOnly: true });
    expect(policies.map(({ spec }) => [spec.podSelector, spec.policyTypes])).toEqual([
      [{ matchLabels: { app: "web" } }, ["Egress"]],
    ]);
  });

  it("come with a list of the flows and pods that they cannot cover", () => {
    const job = pod("job", 3, { "job-name": "j-1" });
    const pods = [
      web,
      db,
      job,
      pod("new", 4, undefined, { isUnrecorded: true }),
      pod("host", 5, undefined, { hostNetwork: true }),
      pod("gone", 6, undefined, { ns: "b", isDeleted: true }),
    ];
    const { omitted, skipped } = suggest(pods, [
      call(web, db, { protocol: "ICMP", port: 0 }),
      call(job, db),
      call("10.0.0.0/24", db),
    ]);
    expect(omittedJson(omitted).map(({ from, reason }) => `${from} ${reason}`)).toEqual([
      "a_web unsupported-protocol",
      "a_job unlabelled-pod",
      "10.0.0.0/24 pod-address",
    ]);
    expect(skipped.map(({ workload, reason }) => `${workload} ${reason}`)).toEqual([
      "a_job no-labels",
      "a_new no-flow-data",
      "a_host not-a-pod",
      "b_gone empty-namespace",
    ]);
  });
});
