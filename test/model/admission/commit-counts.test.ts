import {
  type Document,
  NAMESPACE_LABEL,
  NODE_LABEL,
  type RuleSpec,
  type RulesetSpec,
} from "@ringwall/policy";
import { describe, expect, it, vi } from "vitest";
import { profilesOf } from "../../../packages/model/analysis/src/connections/profiles.ts";
import { admitHead } from "../../../services/version-keeper/src/commits/tree-digest.ts";
import { times } from "../../support/kubernetes/heavy-tenants.ts";
import { SimulatedCommits } from "../../support/plane/simulated-commits.ts";

/** The rulesets that each service has checked and compiled, as `<service> <ruleset>`. */
const work = vi.hoisted(() => ({ service: "", checked: [] as string[], compiled: [] as string[] }));

vi.mock(import("../../../packages/model/policy/src/admission/ruleset.ts"), async (original) => {
  const real = await original();
  const checkRuleset: typeof real.checkRuleset = (spec, ...rest) => {
    work.checked.push(`${work.service} ${spec.name}`);
    real.checkRuleset(spec, ...rest);
  };
  return { ...real, checkRuleset };
});

vi.mock(import("../../../packages/model/policy/src/compile-ruleset.ts"), async (original) => {
  const real = await original();
  const compileRuleset: typeof real.compileRuleset = (spec, context) => {
    work.compiled.push(`${work.service} ${spec.name}`);
    return real.compileRuleset(spec, context);
  };
  return { ...real, compileRuleset };
});

vi.mock("../../../packages/model/analysis/src/connections/profiles.ts", { spy: true });
vi.mock("../../../services/version-keeper/src/commits/tree-digest.ts", { spy: true });

function around<Result>(service: string, step: () => Result): Result {
  work.service = service;
  return step();
}

function workOf(action: () => void): { checked: string[]; compiled: string[] } {
  [work.checked, work.compiled] = [[], []];
  action();
  return { checked: work.checked.toSorted(), compiled: work.compiled.toSorted() };
}

const ID = "00000000-0000-4000-8000-000000000001";
const app = (at: number) => ({ app: [`a${at}`] });
const tcp = (ports: string) => ({ entries: [{ protocol: "tcp", ports: [ports] }] });
const specOf = (at: number, rule: Partial<RuleSpec> = {}): RulesetSpec => ({
  name: `r${at}`,
  scope: app(at),
  rules: [{ peers: [{ workloads: app(at + 1) }], ...tcp("80"), ...rule }],
});
const ruleset = (at: number, rule?: Partial<RuleSpec>): Document => ({
  kind: "Ruleset",
  spec: specOf(at, rule),
});
const SSH: Document = { kind: "Service", spec: { name: "ssh", ...tcp("22") } };
const FOLLOW: Document = {
  kind: "KubernetesPolicies",
  spec: { name: "k", scope: { [NAMESPACE_LABEL]: ["shop"] } },
};

function start(
  size: number,
  hasCluster: boolean,
  options: { keepers?: string[]; guard?: number } = {},
) {
  const plane = new SimulatedCommits({ around, ...options });
  plane.register([
    { id: "node", labels: { [NODE_LABEL]: "true" } },
    ...times(size, (at) => ({
      id: `w${at}`,
      labels: { app: `a${at}`, [NAMESPACE_LABEL]: "shop" },
      addresses: [`10.0.0.${at}`],
    })),
  ]);
  if (hasCluster)
    plane.storeCluster(
      times(size, (at) => specOf(at)),
      ["shop"],
    );
  const rulesets = times(size, (at) => ruleset(at, at < 2 ? { services: ["ssh"] } : {}));
  expect(plane.commit(plane.draft([SSH, ...rulesets, ...(hasCluster ? [FOLLOW] : [])]))).toEqual([
    "accepted",
  ]);
  plane.checkFlows();
  return plane;
}

describe.each([
  [20, false],
  [200, false],
  [20, true],
  [200, true],
])("with %i rulesets (Kubernetes policies: %s)", (size, hasCluster) => {
  it("each service checks a committed ruleset once, even after a preview, and no other", () => {
    const plane = start(size, hasCluster);
    expect(workOf(() => plane.commit(plane.draft([ruleset(5, tcp("81"))])))).toEqual({
      checked: ["keeper r5", "renderer r5"],
      compiled: ["keeper r5", "renderer r5"],
    });
    expect(workOf(() => plane.checkFlows()).checked).toEqual(["flows r5"]);

    const draft = plane.draft([ruleset(6, tcp("81"))]);
    const previewed = workOf(() => {
      plane.checkFlows(draft);
      plane.commit({ ...draft, dryRun: true });
      plane.commit(draft);
      plane.checkFlows();
    });
    expect(previewed.checked).toEqual(["flows r6", "keeper r6", "renderer r6"]);
  });

  it("deleting a service checks only the rulesets that name it", () => {
    const plane = start(size, hasCluster);
    const { checked } = workOf(() => {
      expect(plane.commit(plane.draft([], [SSH]))).toEqual([
        "service-unknown,service-unknown,in-use",
      ]);
    });
    expect(checked).toEqual(["keeper r0", "keeper r1"]);
    expect(plane.commit(plane.draft([ruleset(5, { services: ["ssh"] })]))).toEqual(["accepted"]);
  });
});

it.each([20, 200])("an edit of one of %i Kubernetes policies compiles only that one", (size) => {
  const plane = start(size, true);
  const edited = times(size, (at) => specOf(at, at === 5 ? tcp("81") : {}));
  expect(workOf(() => plane.storeCluster(edited, ["shop"]))).toEqual({
    checked: [],
    compiled: ["renderer k:r5"],
  });
});

it.each([20, 200])("the flow guard and connection tests skip the others of %i rulesets", (size) => {
  const plane = start(size, true, { guard: 3_600_000 });
  const tests = [{ from: "app=a9", to: "app=a8", allowed: ["80/tcp"] }];
  const document = { kind: "ConnectionTests" as const, spec: { name: "t", tests } };
  expect(plane.commit(plane.draft([document]))).toEqual(["accepted"]);
  vi.mocked(profilesOf).mockClear();
  const { compiled } = workOf(() => {
    expect(plane.commit(plane.draft([ruleset(5, tcp("80-81"))]))).toEqual(["accepted"]);
  });
  const modelled = vi.mocked(profilesOf).mock.calls.map(([, workloads]) => workloads.length);
  expect(modelled).toEqual([2, 2]);
  const names = new Set(compiled.map((each) => each.split(" ")[1]));
  expect(names).toEqual(new Set(["r5", "k:r5"]));
  expect(plane.commit(plane.draft([ruleset(8, tcp("80-81"))], [FOLLOW]))).toEqual(["accepted"]);
  expect(plane.commit(plane.draft([ruleset(8, tcp("81"))]))).toEqual(["test-failed"]);
});

it("a keeper does not load a commit of its own again", () => {
  const plane = start(20, false);
  vi.mocked(admitHead).mockClear();
  for (let at = 0; at < 10; at += 1) plane.commit(plane.draft([ruleset(at, tcp("81"))]));
  expect(admitHead).not.toHaveBeenCalled();
});

it("dry runs, refused commits and lost races neither take nor free a rule id", () => {
  const plane = start(20, false, { keepers: ["one", "two"] });
  const claim = (at: number) => plane.draft([ruleset(at, { id: ID })]);
  let races = 0;
  for (let round = 0; round < 8; round += 1) {
    expect(plane.commit({ ...claim(2), dryRun: true })).toEqual(["accepted"]);
    expect(plane.commit(plane.draft([ruleset(3, { id: ID, peers: [] })]))).toEqual([
      "peers-required",
    ]);
    let outcomes: string[] = [];
    const { checked } = workOf(() => {
      outcomes = plane.commit(claim(4), claim(5));
    });
    expect(outcomes.toSorted()).toEqual(["accepted", "conflict"]);
    const [winner, loser] = outcomes[0] === "accepted" ? [4, 5] : [5, 4];
    if (checked.some((each) => each.endsWith(` r${loser}`))) races += 1;
    const release = plane.draft([ruleset(winner)]);
    expect(plane.commit({ ...release, dryRun: true })).toEqual(["accepted"]);
    expect(plane.commit(claim(loser))).toEqual(["rule-id-duplicate"]);
    expect(plane.commit(release)).toEqual(["accepted"]);
  }
  expect(races).toBeGreaterThan(0);
});
