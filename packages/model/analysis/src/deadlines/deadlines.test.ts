import { create } from "@bufbuild/protobuf";
import {
  type Configuration,
  configurationAt,
  documentPath,
  NAMESPACE_LABEL,
  type ParsedTree,
  readTree,
  type WorkloadSpec,
} from "@ringwall/policy";
import { Protocol, WorkloadRecordSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { failedTests } from "../connection-tests/failed-tests.ts";
import { laterFailures } from "../connection-tests/test-deadlines.ts";
import {
  lintTestFindings,
  testDeadlineFindings,
  testFindings,
} from "../connection-tests/test-findings.ts";
import {
  type ConnectionChanges,
  closingWorkloads,
  connectionChanges,
} from "../connections/connection-changes.ts";
import { connectionMatrix, withLaterCells } from "../connections/connection-matrix.ts";
import { Reachability } from "../connections/reachability.ts";
import { SetNames } from "../connections/set-names.ts";
import { draftRules } from "../drafts/draft-rules.ts";
import { connectionVerdict } from "../fleet/connection-verdict.ts";
import { FleetModel } from "../fleet/fleet-model.ts";
import { toNetworkPolicy } from "../network-policies/ruleset-policy.ts";
import { shadowedRules } from "../shadowing/shadowed-rules.ts";
import { changeTimeline } from "./change-timeline.ts";
import { endedRuleFindings } from "./ended-findings.ts";
import { laterVerdicts } from "./verdict-deadline.ts";

const NOW = Date.parse("2030-01-01T12:00Z");
const at = (hour: number) => `2030-01-01T${hour}:00:00Z`;

const MODEL = new FleetModel(
  ["web-1", "web-2", "db-1"].map((id, index) =>
    create(WorkloadRecordSchema, {
      id,
      labels: { role: id.slice(0, -2) },
      addresses: [`10.0.0.${index + 1}`],
    }),
  ),
);
const FLEET: WorkloadSpec[] = MODEL.workloads.map((each) => ({ ...each, enforced: true }));

const rule = (name: string, port: number, hour?: number, more = "peers: [role=web]") =>
  `{ name: ${name}, ports: [${port}], ${more}${hour ? `, expires: ${at(hour)}` : ""} }`;
const db = (...rules: string[]) => `kind: Ruleset\nname: db\nscope: role=db\nrules: [${rules}]`;
const admin = (...rules: string[]) =>
  `${db(...rules).replace("name: db", "name: admin")}\ntier: admin`;
const deny = (port: number, hour?: number) =>
  rule("no", port, hour, "action: deny, peers: [role=web]");
const grant = (hour: number, peer = "ringwall/workload=web-1", id = hour) =>
  `kind: Ruleset\nname: grant.${`${id}`.padStart(8, "0")}\nscope: ringwall/workload=db-1\nrules: [${rule("allow", 5432, hour, `peers: [${peer}]`)}]`;
const tests = (assertion: string) =>
  `kind: ConnectionTests\nname: t\ntests: [{ from: web-1, to: db-1, ${assertion} }]`;

function authored(...texts: string[]): ParsedTree {
  const tree = readTree(
    texts.map((text) => {
      const [, kind, name = ""] = /^kind: (\w+)\nname: (\S+)/.exec(text) ?? [];
      return { layer: "core", path: documentPath(kind as "Ruleset", name), text };
    }),
  );
  expect(tree.findings).toEqual([]);
  return tree;
}

function treeOf(...texts: string[]): ParsedTree {
  const tree = authored(...texts);
  return { ...tree, configuration: configurationAt(tree.configuration, NOW) };
}

const rules = (...texts: string[]): Configuration => treeOf(...texts).configuration;
const QUERY = { from: "web-1", to: "db-1", port: 5432, protocol: Protocol.TCP };
const verdictOf = (configuration: Configuration) => connectionVerdict(configuration, MODEL, QUERY);

describe("verdicts", () => {
  it("an ended allow rule allows nothing, and is named as the nearest", () => {
    const configuration = rules(db(rule("other", 22), rule("sql", 5432, 11)));
    const { rules: allowing, nearest } = verdictOf(configuration);
    expect(allowing).toEqual([]);
    expect(nearest?.misses).toEqual([{ check: "ended", reason: `it ended at ${at(11)}` }]);
    const [[cell] = []] = connectionMatrix(new Reachability(configuration, FLEET), [[0]], [[2]]);
    expect(cell?.ports).toMatchObject([{ start: 22 }]);
  });

  it("an ended deny rule does not count", () => {
    expect(verdictOf(rules(db(rule("sql", 5432)), admin(deny(5432, 11)))).by).toBe("rule");
  });

  it("follows the rules that take over, and skips the deadlines of all others", () => {
    const configuration = rules(
      admin(deny(5432, 13)),
      db(rule("ssh", 22, 14)),
      grant(15),
      grant(16),
    );
    const later = [...laterVerdicts(configuration, MODEL, QUERY, verdictOf(configuration))];
    expect(later.map(({ from, verdict }) => [from, verdict.by === "rule"])).toEqual([
      [at(13), true],
      [at(15), true],
      [at(16), false],
    ]);
  });

  it("a matrix cell has its first change", () => {
    const reach = new Reachability(rules(db(rule("ssh", 22)), grant(14), grant(15)), FLEET);
    const cells = withLaterCells(reach, (then) => connectionMatrix(then, [[0], [1]], [[2]]));
    expect(cells.flat().map(({ later }) => later)).toMatchObject([
      { from: at(15), isExact: true, ports: [{ start: 22 }] },
      undefined,
    ]);
  });
});

describe("changeTimeline", () => {
  const compare = (before: Configuration, after: Configuration) =>
    connectionChanges(before, after, FLEET);
  const linesOf = (changes: ConnectionChanges) =>
    (["opens", "closes"] as const).flatMap((verb) =>
      changes[verb].map(
        ({ connections: [set], until }) =>
          `${verb} ${set?.ports.map(({ start }) => start)}${until ? ` until ${until}` : ""}`,
      ),
    );
  const timeline = (before: string[], after: string[]) => {
    const { later = [], ...now } = changeTimeline([rules(...before), rules(...after)], compare);
    return [
      ...linesOf(now),
      ...later.flatMap((each) => linesOf(each).map((line) => `${each.from ?? "later"} ${line}`)),
    ];
  };
  const sql = (hour?: number) => [db(rule("sql", 5432, hour))];

  it.each([
    ["a new rule", [db()], sql(14), [`opens 5432 until ${at(14)}`]],
    ["a grant", [db()], [db(), grant(14)], [`opens 5432 until ${at(14)}`]],
    ["a new deadline", sql(), sql(14), [`${at(14)} closes 5432`]],
    ["an earlier one", sql(15), sql(14), [`${at(14)} closes 5432`]],
    ["a temporary deny", sql(), [...sql(), admin(deny(5432, 14))], [`closes 5432 until ${at(14)}`]],
    ["its removal", [...sql(), admin(deny(5432, 14))], sql(), ["opens 5432"]],
    ["a later one", sql(14), sql(15), [`${at(14)} opens 5432 until ${at(15)}`]],
    ["a removed one", sql(14), sql(), [`${at(14)} opens 5432`]],
    ["a renewed rule", sql(11), sql(14), [`opens 5432 until ${at(14)}`]],
    ["a rule that has ended already", [db()], sql(11), []],
    [
      "a permanent rule behind a grant",
      [db(), grant(14, "role=web")],
      [...sql(), grant(14, "role=web")],
      ["later opens 5432"],
    ],
    [
      "an unrelated change",
      [db(), grant(11), grant(14, "192.0.2.7")],
      [db(rule("ssh", 22, undefined, "peers: [192.0.2.0/24]")), grant(11), grant(14, "192.0.2.7")],
      ["opens 22"],
    ],
  ])("previews %s", (_, before, after, expected) => {
    expect(timeline(before, after)).toEqual(expected);
  });

  it("lists a moved deadline even if no connection depends on it", () => {
    const sides = [
      rules(...sql(14), admin(deny(5432))),
      rules(...sql(), admin(deny(5432))),
    ] as const;
    expect(changeTimeline(sides, compare)).toEqual({
      opens: [],
      closes: [],
      deadlines: [{ rule: "db/sql", was: { expires: at(14) } }],
    });
  });

  it("a rule that has ended closes nothing in a later commit", () => {
    const [before, after] = [rules(...sql(11), grant(11)), rules(db())];
    expect(closingWorkloads(before, after, FLEET).inbound).toEqual([]);
  });
});

describe("connection tests", () => {
  const warnings = (...texts: string[]) =>
    testDeadlineFindings(treeOf(...texts), FLEET).map(({ message }) => message);
  const ALLOWED = tests("allowed: [5432/tcp]");

  it("pass until the last rule that they need ends", () => {
    expect(warnings(ALLOWED, db(), grant(13), grant(15), grant(17, "192.0.2.7"))).toEqual([
      `passes only until ${at(15)}; then 5432/tcp does not pass from web-1 to db-1`,
    ]);
    expect(warnings(ALLOWED, db(rule("sql", 5432)), grant(13))).toEqual([]);
  });

  it("notice a failure between two deadlines", () => {
    expect(warnings(tests("denied: [5432/tcp]"), admin(deny(5432, 13)), db(), grant(15))).toEqual([
      `passes only until ${at(13)}; then 5432/tcp passes from web-1 to db-1`,
    ]);
  });

  it("are run once for any number of grants that they do not need", () => {
    const grants = [13, 14, 15, 16, 17].map((hour) => grant(hour));
    let runs = 0;
    laterFailures(rules(ALLOWED, db(rule("sql", 5432)), ...grants), (later) => {
      runs += 1;
      return failedTests(later, FLEET);
    });
    expect(runs).toBe(1);
  });

  it("fail once their rule has ended, but only warn in lint and in a later commit", () => {
    const tree = treeOf(ALLOWED, db(rule("sql", 5432, 11)));
    const [failure] = testFindings(tree, FLEET);
    expect(failure?.message).toContain(`it ended at ${at(11)}`);
    expect(failure?.warning).toBeUndefined();
    expect(lintTestFindings(tree, FLEET)).toEqual([{ ...failure, warning: true }]);
    expect(testFindings(tree, FLEET, tree.configuration)).toEqual([{ ...failure, warning: true }]);
    const wrong = treeOf(ALLOWED, db(rule("ssh", 22, 11)));
    expect(lintTestFindings(wrong, FLEET).map(({ warning }) => warning)).toEqual([undefined]);
  });
});

it("warns of an ended rule with its line, and in a commit only if it is new", () => {
  const tree = authored(db(rule("ssh", 22, 13), rule("sql", 5432, 11)));
  expect(endedRuleFindings(tree, NOW)).toMatchObject([
    { rule: "rule-ended", path: "rules[1].expires", line: 4, warning: true },
  ]);
  expect(endedRuleFindings(tree, NOW, authored(db()).configuration)).toHaveLength(1);
  expect(endedRuleFindings(tree, NOW, authored(db(rule("sql", 5432, 11))).configuration)).toEqual(
    [],
  );
});

describe("temporary access is not taken for permanent", () => {
  it.each([
    [14, undefined, 0],
    [14, 15, 0],
    [15, 14, 1],
    [undefined, 14, 1],
  ])("a deny until %s and an allow until %s: %i shadowed", (first, second, count) => {
    const { configuration } = authored(admin(deny(5432, first)), db(rule("sql", 5432, second)));
    expect(shadowedRules(configuration)).toHaveLength(count);
  });

  it("a draft covers the end that only a grant opens, and never names the grant's label", () => {
    const configuration = rules(
      "kind: Ruleset\nname: web\nscope: role=web\noutbound: []",
      grant(14),
    );
    const draft = draftRules(configuration, MODEL, [
      { query: QUERY, verdict: verdictOf(configuration) },
    ]);
    expect(draft?.rulesets).toMatchObject([
      { scope: { role: ["web"] }, outbound: [{}] },
      { scope: { role: ["db"] }, rules: [{}] },
    ]);
    expect(JSON.stringify(draft)).not.toContain("ringwall/workload");
    expect(new SetNames(configuration, FLEET).ofWorkloads(["web-1"]).selector).toBeUndefined();
  });

  it("an expiring rule has no NetworkPolicy", () => {
    const policyOf = (hour?: number) => {
      const text = db(rule("sql", 5432, hour, "peers: [10.0.0.0/8]"));
      const [ruleset] = rules(text.replace("role=db", `${NAMESPACE_LABEL}=shop`)).rulesets;
      return ruleset && toNetworkPolicy(ruleset, "sql");
    };
    expect([policyOf()?.kind, policyOf(14)]).toEqual(["NetworkPolicy", undefined]);
  });
});
