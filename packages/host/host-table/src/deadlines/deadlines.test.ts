import { create } from "@bufbuild/protobuf";
import { formatTransaction } from "@ringwall/nftables";
import { canonical } from "@ringwall/rendered";
import {
  EnforcementMode,
  Protocol,
  RuleAction,
  RuleDirection,
  RuleTier,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { compileNftables, compileRuleset } from "../table/compile.ts";
import { planIncrementalUpdate } from "../table/incremental-update.ts";
import { DeadlineAlarm } from "./deadline-alarm.ts";
import { SYSTEM_CLOCK } from "./system-clock.ts";
import { TableTimers } from "./table-timers.ts";

const { ALLOW, DENY, PASS } = RuleAction;
const NOW_S = 1_800_000_000;
const [A, B] = ["10.0.0.1/32", "10.0.0.2/32"];

/** Each rule is an action and the seconds until its deadline. */
const policyOf = (rules, peerCidrs = [A]) =>
  canonical(
    create(WorkloadPolicySchema, {
      mode: EnforcementMode.ENFORCED,
      orderedRules: rules.map(([action, leftS, more], at) => ({
        match: {
          ruleId: `r${at}/tcp`,
          protocol: Protocol.TCP,
          ports: [{ start: 22, end: 22 }],
          peerCidrs,
        },
        action,
        direction: RuleDirection.INBOUND,
        tier: RuleTier.ADMIN,
        order: at,
        expiresUnixS: NOW_S + leftS,
        ...more,
      })),
    }),
  );
const tableOf = (...rules) => compileRuleset(policyOf(rules), {});

beforeEach(() => {
  vi.useFakeTimers({ now: NOW_S * 1000 });
});
afterEach(() => {
  vi.useRealTimers();
});

it("puts the deadline on every path that matches a rule's peers", () => {
  const policy = policyOf([
    [PASS, 60],
    [DENY, 60, { tier: RuleTier.BASELINE }],
    [DENY, 60, { tier: RuleTier.ORDINARY }],
    [ALLOW, 60, { interfaces: ["wg0"] }],
    [ALLOW, 60, { direction: RuleDirection.OUTBOUND, domains: ["a.test"] }],
  ]);
  const ports = [{ protocol: 6, hostPort: 22, address: "172.17.0.2", port: 2222 }];
  const { chains, named, addressSets } = compileRuleset(policy, {
    engineNetworks: { ownBridges: [], lookalikes: [], subnets: [], ports },
  });
  const sets = [...addressSets.filter(({ action }) => action), ...named.sets];
  const matching = chains
    .filter((chain) => !named.chains.includes(chain))
    .flatMap(({ rules }) => rules)
    .filter((rule) => sets.some(({ name }) => rule.includes(`@${name} `)));
  expect(matching.length).toBeGreaterThan(30);
  expect(matching.filter((rule) => !rule.includes(`${NOW_S + 60}`))).toEqual([]);
});

it("gives each load the time that remains, and no timer a length of 0", () => {
  const [timers, table] = [new TableTimers(SYSTEM_CLOCK), tableOf([ALLOW, 60], [DENY, 90_000])];
  vi.advanceTimersByTime(20_500);
  expect(timers.replace(table)).toContain(`allow_timers { ${NOW_S + 60} timeout 0d39s500ms }`);
  expect(timers.replace(table)).toContain(`deny_timers { ${NOW_S + 90_000} timeout 1d3579s500ms }`);
  vi.advanceTimersByTime(39_499);
  expect(timers.replace(table)).toContain("timeout 0d0s50ms");
  vi.advanceTimersByTime(1);
  expect(timers.replace(table)).not.toContain("allow_timers {");
});

it("starts only an update's new timers, before its rules", () => {
  const [timers, from] = [new TableTimers(SYSTEM_CLOCK), tableOf([ALLOW, 60])];
  const first = (policy) => {
    const update = planIncrementalUpdate(policy, {}, from);
    const [transaction] = timers.prepare(from, update.ruleset, update).transactions;
    return formatTransaction(from.name, transaction);
  };
  expect(first(policyOf([[ALLOW, 60]], [A, B]))).not.toContain("timers");
  expect(first(policyOf([[ALLOW, 70]]))).toBe(
    `add element inet ringwall allow_timers { ${NOW_S + 70} timeout 0d70s0ms }\n`,
  );
});

it("takes the timers for wrong after a step of the clock, but not after one has run out", () => {
  const [timers, table] = [new TableTimers(SYSTEM_CLOCK), tableOf([ALLOW, 60])];
  timers.replace(table);
  vi.advanceTimersByTime(61_000);
  timers.compare(table, new Map());
  expect(timers.areWrong(table)).toBe(false);
  vi.setSystemTime(Date.now() - 1000);
  expect(timers.areWrong(table)).toBe(true);
});

it("wakes once at each deadline, and does not spin for a distant one", () => {
  const { deadlines } = tableOf([ALLOW, 60], [DENY, 60], [ALLOW, 30 * 86_400]);
  const wakes = [];
  const alarm = new DeadlineAlarm(SYSTEM_CLOCK, async () => {
    wakes.push(Math.floor(Date.now() / 1000) - NOW_S);
    alarm.set(deadlines, SYSTEM_CLOCK.read());
  });
  alarm.set(deadlines, SYSTEM_CLOCK.read());
  vi.runAllTimers();
  expect(wakes).toEqual([60, 60 + Math.floor(2 ** 31 / 1000), 30 * 86_400]);
});

it("limits a stored allow rule to the time since it was written, and gives a deny rule no timer", () => {
  const script = compileNftables(
    policyOf([
      [ALLOW, 60],
      [DENY, 70],
      [ALLOW, -1],
      [DENY, -2],
    ]),
    {},
  );
  expect(new Set(script.match(/(meta time \S+ \d+ )+/g))).toEqual(
    new Set([
      `meta time >= ${NOW_S} meta time < ${NOW_S + 60} `,
      `meta time < ${NOW_S + 70} `,
      "meta time < 1 ",
    ]),
  );
  expect(script.match(/^add element .*/gm)).toEqual([
    `add element inet ringwall allow_timers { ${NOW_S + 60} timeout 0d60s0ms }`,
  ]);
});
