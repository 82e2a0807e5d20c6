/** Compares the analyses with brute force over rendered policies, for hosts that pass some traffic without a rule. */
import { create } from "@bufbuild/protobuf";
import { containsTraffic, modeChange } from "@ringwall/policy";
import { orderedConfigurations, workloadLists } from "@ringwall/policy/testing";
import {
  AgentState,
  Protocol,
  RuleDirection,
  WorkloadRecordSchema,
  WorkloadStatusSchema,
} from "@ringwall/wire";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { failedTests } from "./connection-tests/failed-tests.ts";
import { connectionChanges } from "./connections/connection-changes.ts";
import { onlyFallbacks } from "./connections/exemption-rules.ts";
import { narrowedFallbacks } from "./connections/narrowed-fallbacks.ts";
import { openFallbacks } from "./connections/open-fallbacks.ts";
import { connectionVerdict } from "./fleet/connection-verdict.ts";
import { FleetModel } from "./fleet/fleet-model.ts";
import { containsAddress, countCoveringChanges } from "./testing/covering-changes.ts";
import { RenderedFleet } from "./testing/rendered-fleet.ts";

const RUNS = { numRuns: Number(process.env.ANALYSIS_RUNS ?? 120) };
const { INBOUND, OUTBOUND } = RuleDirection;
const OWN = ["10.0.0.1", "10.0.0.2", "10.0.0.3", "10.9.0.1"];
const OUTSIDE = ["10.0.0.77", "10.9.0.2", "10.1.0.1", "192.0.2.1", "8.8.8.8"];
const OUTSIDE_V6 = ["fd00::1", "fd00::77", "fd00:9::1", "fd01::1", "2001:db8::1"];
const PORTS = [22, 23, 80, 85];
const tcp = (port) => ({ protocol: Protocol.TCP, port });

const list = (...entries) => fc.subarray(entries).map((some) => some.join());
const facts = fc.record({
  always_accept: list("tcp/22@10.0.0.0/30", "tcp/80@192.0.2.1/32", "tcp/85"),
  always_send: list("tcp/80@8.8.8.8/32", "tcp/22@10.0.0.2/32"),
  fallback: list("tcp/22-23", "tcp/80"),
  fallback_send: list("tcp/23", "tcp/80"),
});

/** Up to four hosts with an address each. Most are enforced. */
const models = fc
  .tuple(workloadLists, fc.array(facts, { minLength: 4, maxLength: 4 }))
  .map(([all, reports]) => {
    const hosts = all.slice(0, OWN.length);
    return new FleetModel(
      hosts.map(({ id, labels, enforced }, at) =>
        create(WorkloadRecordSchema, {
          id,
          labels,
          addresses: [OWN[at]],
          leased: true,
          enforced: enforced || at < 3,
        }),
      ),
      hosts.map(({ id }, at) =>
        create(WorkloadStatusSchema, {
          workload: id,
          state: AgentState.SYNCED,
          session: 1n,
          ackedVersion: 1n,
          facts: reports[at],
        }),
      ),
    );
  });

const enforced = ({ workloads }) => workloads.map((each) => ({ ...each, enforced: true }));
const sourcesFor = ({ workloads }, to) =>
  [...OUTSIDE, ...workloads.flatMap(({ addresses }) => addresses)].filter(
    (each) => !to.addresses.includes(each),
  );

function renderChange(before, after, workloads, exemptions) {
  const { weakened } = modeChange(before, after, workloads);
  const later = workloads.map((each) =>
    weakened.includes(each.id) ? { ...each, enforced: false } : each,
  );
  return [
    new RenderedFleet(before, workloads, exemptions),
    new RenderedFleet(after, later, exemptions),
  ];
}

describe("with absolute entries and fallbacks, rendered policies agree with", {
  timeout: 600_000,
}, () => {
  it("explain", async () => {
    const property = fc.property(
      orderedConfigurations,
      models,
      fc.constantFrom(...PORTS),
      (c, model, port) => {
        const rendered = new RenderedFleet(c, model.workloads, model.exemptions);
        for (const to of model.workloads) {
          for (const from of sourcesFor(model, to)) {
            const { allowed, reason, notes } = connectionVerdict(c, model, {
              from,
              to: to.id,
              ...tcp(port),
            });
            expect([allowed], `${from} ${to.id}: ${reason}`).toEqual(
              rendered.passes(from, to, tcp(port)),
            );
            expect([reason, ...notes].join()).not.toContain("undefined");
          }
          for (const address of OUTSIDE) {
            const { allowed } = connectionVerdict(c, model, {
              from: to.id,
              to: address,
              ...tcp(port),
            });
            expect(allowed).toBe(rendered.allows(to.id, OUTBOUND, address, tcp(port)));
          }
        }
      },
    );
    await fc.assert(property, RUNS);
  });

  it("connection tests", async () => {
    const property = fc.property(orderedConfigurations, models, (c, model) => {
      const rendered = new RenderedFleet(c, enforced(model), model.exemptions);
      const cases = model.workloads.flatMap((to) =>
        sourcesFor(model, to).flatMap((from) => PORTS.map((port) => ({ from, to, port }))),
      );
      const tests = cases.map(({ from, to, port }) => ({
        from: { cidr: from },
        to: { workload: to.id },
        allowed: [`${port}/tcp`],
        denied: [`${port}/tcp`],
      }));
      const failed = failedTests(
        { ...c, connectionTests: [{ name: "t", tests }] },
        model.workloads,
        undefined,
        model,
      );
      expect(failed.map(({ part }) => part.kind)).toEqual(
        cases.map(({ from, to, port }) =>
          rendered.passes(from, to, tcp(port))[0] ? "denied" : "allowed",
        ),
      );
    });
    await fc.assert(property, RUNS);
  });

  it("previews", async () => {
    const property = fc.property(
      orderedConfigurations,
      orderedConfigurations,
      models,
      (before, after, model) => {
        const fallbacks = onlyFallbacks(model.exemptions);
        const [then, now] = renderChange(before, after, model.workloads, fallbacks);
        const { opens, closes } = connectionChanges(before, after, model.workloads, [], fallbacks);
        for (const to of model.workloads) {
          for (const from of sourcesFor(model, to)) {
            for (const port of PORTS) {
              const probe = { from, to: to.id, ...tcp(port) };
              const [was, is] = [then, now].map((side) => side.passes(from, to, probe)[0]);
              const lists = (changes, kind) =>
                countCoveringChanges(
                  changes.filter((each) => each.kind === kind),
                  probe,
                  !OUTSIDE.includes(from),
                ) > 0;
              if (lists(opens, "all-but")) expect(was).toBe(false);
              else expect(lists(opens, "these")).toBe(is && !was);
              if (lists(closes, "all-but")) expect(is).toBe(false);
              else expect(lists(closes, "these")).toBe(was && !is);
            }
          }
        }
      },
    );
    await fc.assert(property, RUNS);
  });

  it("the fallback ports beside a matrix", async () => {
    const property = fc.property(orderedConfigurations, models, (c, model) => {
      const byRules = new RenderedFleet(c, enforced(model));
      const rendered = new RenderedFleet(c, enforced(model), onlyFallbacks(model.exemptions));
      const open = openFallbacks(c, model.workloads, model.exemptions);
      for (const to of model.workloads) {
        for (const from of sourcesFor(model, to)) {
          for (const port of PORTS) {
            const isListed = open.some(
              (each) =>
                each.workloads.includes(to.id) &&
                containsTraffic([each.port], Protocol.TCP, port) &&
                !(
                  each.denied && containsAddress(each.denied.callers, from, !OUTSIDE.includes(from))
                ),
            );
            const allows = (side) => side.allows(to.id, INBOUND, from, tcp(port));
            expect(isListed || allows(byRules)).toBe(allows(rendered));
          }
        }
      }
    });
    await fc.assert(property, RUNS);
  });

  it("the fallback ports that a change narrows", async () => {
    const property = fc.property(
      orderedConfigurations,
      orderedConfigurations,
      models,
      (before, after, model) => {
        const [then, now] = renderChange(before, after, model.workloads, model.exemptions);
        const narrowed = narrowedFallbacks(before, after, model.workloads, model.exemptions);
        for (const { id } of model.workloads) {
          const ports = narrowed.flatMap((each) => (each.workloads.includes(id) ? each.ports : []));
          const { fallback } = model.exemptions.get(id).inbound;
          for (const port of PORTS) {
            const isFallback = fallback.some((each) =>
              each.ports.some(({ start, end }) => start <= port && port <= end),
            );
            const isLost = [...OWN, ...OUTSIDE, ...OUTSIDE_V6, "fd00::2", "fd00::3"].some(
              (from) =>
                then.allows(id, INBOUND, from, tcp(port)) &&
                !now.allows(id, INBOUND, from, tcp(port)),
            );
            expect(containsTraffic(ports, Protocol.TCP, port)).toBe(isFallback && isLost);
          }
        }
        expect(narrowedFallbacks(after, after, model.workloads, model.exemptions)).toEqual([]);
      },
    );
    await fc.assert(property, RUNS);
  });
});
