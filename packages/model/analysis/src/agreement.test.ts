/** Compares every analysis with brute force over rendered policies, on random configurations. */
import type { Configuration, PartySpec, WorkloadSpec } from "@ringwall/policy";
import { containsCidr, containsTraffic, modeChange } from "@ringwall/policy";
import { orderedConfigurations, workloadLists } from "@ringwall/policy/testing";
import {
  icmpPort,
  icmpTypesOfPorts,
  Protocol,
  protocolOfIpNumber,
  RuleDirection,
} from "@ringwall/wire";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { failedTests } from "./connection-tests/failed-tests.ts";
import { partPath } from "./connection-tests/test-part.ts";
import { closingWorkloads, connectionChanges } from "./connections/connection-changes.ts";
import { connectionMatrix } from "./connections/connection-matrix.ts";
import type { OutboundChange } from "./connections/outbound-changes.ts";
import { Reachability } from "./connections/reachability.ts";
import { RecordedConnections } from "./connections/recorded-connections.ts";
import { explainConnection } from "./explain/explain-connection.ts";
import { containsAddress, countCoveringChanges } from "./testing/covering-changes.ts";
import { addressesFor, type Packet, RenderedFleet } from "./testing/rendered-fleet.ts";

const RUNS = { numRuns: Number(process.env.ANALYSIS_RUNS ?? 120) };
const TIMEOUT_MS = 600_000;
const { INBOUND, OUTBOUND } = RuleDirection;

/** At least one address of each class that the generated prefixes make. */
const ADDRESSES = [
  ...[
    "10.0.0.1",
    "10.0.0.2",
    "10.0.0.3",
    "10.9.0.1",
    "10.9.0.2",
    "10.1.0.1",
    "192.0.2.1",
    "8.8.8.8",
  ],
  ...["fd00::1", "fd00::2", "fd00::3", "fd00:9::1", "fd01::1", "2001:db8::1"],
];
const isV6 = (address: string) => address.includes(":");
const GRE = protocolOfIpNumber(47);

/** Each target as tests write it, and as a packet of either IP version. */
const TARGETS: readonly { text: string; packet: (address: string) => Packet }[] = [
  ...[22, 23, 80, 85, 443].map((port) => fixed(`${port}/tcp`, Protocol.TCP, port)),
  fixed("85/udp", Protocol.UDP, 85),
  fixed("22/sctp", Protocol.SCTP, 22),
  fixed("gre", GRE, 0),
  fixed("ip-89", protocolOfIpNumber(89), 0),
  fixed("ip-200", protocolOfIpNumber(200), 0),
  { text: "icmp/echo-request", packet: (at) => icmp(isV6(at) ? 128 : 8, at) },
  { text: "icmp/13", packet: (at) => icmp(13, at) },
];

function fixed(text: string, protocol: Protocol, port: number) {
  return { text, packet: () => ({ protocol, port }) };
}

function icmp(type: number, address: string): Packet {
  return { protocol: Protocol.ICMP, port: icmpPort(type, isV6(address) ? 6 : 4) };
}

const target = fc.constantFrom(...TARGETS);
const fleets = fc.oneof(
  workloadLists,
  workloadLists.map((list) => list.map((each) => ({ ...each, enforced: true }))),
  // Without shared addresses, one workload's rules are not hidden by another's.
  workloadLists.map((list) =>
    list.map((each, at) => ({
      ...each,
      enforced: true,
      addresses:
        [["10.0.0.1", "10.9.0.1"], ["10.0.0.2", "fd00::2"], ["fd00::1"], ["10.0.0.3"]][at] ?? [],
    })),
  ),
);

/** Pairs of configurations. Most differ in only one part, like a real change. */
const changes = fc
  .tuple(
    orderedConfigurations,
    orderedConfigurations,
    fc.constantFrom("all", "rulesets", "inventory", "addressGroups", "services", "one"),
  )
  .map(([before, other, part]): [Configuration, Configuration] => {
    if (part === "one") return [before, { ...before, rulesets: before.rulesets.slice(1) }];
    return [before, part === "all" ? other : { ...before, [part]: other[part] }];
  });

function renderChange(before: Configuration, after: Configuration, workloads: WorkloadSpec[]) {
  const { weakened } = modeChange(before, after, workloads);
  const later = workloads.map((each) =>
    weakened.includes(each.id) ? { ...each, enforced: false } : each,
  );
  return [new RenderedFleet(before, workloads), new RenderedFleet(after, later)] as const;
}

/** Renders a fleet as tests and the matrix see it: with every workload enforced. */
function renderEnforced(configuration: Configuration, workloads: readonly WorkloadSpec[]) {
  return new RenderedFleet(
    configuration,
    workloads.map((each) => ({ ...each, enforced: true })),
  );
}

function sourcesOf({ presence, addresses }: WorkloadSpec): readonly string[] {
  return presence === "expired" ? [] : addresses;
}

function explain(c: Configuration, list: WorkloadSpec[], from: string, to: string, packet: Packet) {
  const icmpTypes = icmpTypesOfPorts([{ start: packet.port, end: packet.port }]);
  return explainConnection(c, list, from, to, packet.port, packet.protocol, { icmpTypes });
}

describe("analyses agree with rendered policies", { timeout: TIMEOUT_MS }, () => {
  it("explain, between addresses and workloads", async () => {
    const address = fc.constantFrom(...ADDRESSES);
    const property = fc.property(
      orderedConfigurations,
      fleets,
      target,
      address,
      (c, list, { packet }, other) => {
        const rendered = new RenderedFleet(c, list);
        for (const workload of list) {
          for (const from of [other, "10.0.0.1", "fd00::2"]) {
            const found = explain(c, list, from, workload.id, packet(from));
            expect(found.allowed, found.reason).toBe(
              rendered.passes(from, workload, packet(from)).includes(true),
            );
            expect(found.reason).not.toMatch(/undefined|: $/);
          }
          if (rendered.holdersOf(other).length > 0) continue;
          expect(explain(c, list, workload.id, other, packet(other)).allowed).toBe(
            rendered.allows(workload.id, OUTBOUND, other, packet(other)),
          );
        }
      },
    );
    await fc.assert(property, RUNS);
  });

  it("explain, from a workload to a workload or a prefix", async () => {
    const property = fc.property(
      orderedConfigurations,
      fleets,
      target,
      (c, list, { text, packet }) => {
        fc.pre(!text.startsWith("icmp"));
        const rendered = new RenderedFleet(c, list);
        const sent = packet("");
        const canSend = (id: string) => (to: string) => rendered.allows(id, OUTBOUND, to, sent);
        for (const source of list) {
          const inside = ADDRESSES.filter((each) => containsCidr("10.0.0.0/8", each));
          expect(explain(c, list, source.id, "10.0.0.0/8", sent).allowed).toBe(
            inside.some(canSend(source.id)),
          );
          for (const to of source.addresses.length === 0 ? [] : list) {
            const passes = source.addresses.some(
              (from) =>
                rendered.allows(to.id, INBOUND, from, sent) &&
                addressesFor(from, to).some(canSend(source.id)),
            );
            const found = explain(c, list, source.id, to.id, sent);
            expect(found.allowed, found.reason).toBe(passes);
            expect(found.reason).not.toMatch(/undefined|: $/);
          }
        }
      },
    );
    await fc.assert(property, RUNS);
  });

  it("connection changes, inside and out of the fleet", async () => {
    const property = fc.property(changes, fleets, target, ([before, after], list, { packet }) => {
      const [then, now] = renderChange(before, after, list);
      const { opens, closes, outbound } = connectionChanges(before, after, list);
      for (const to of list) {
        for (const from of ADDRESSES) {
          const isHeld = then.holdersOf(from).length > 0;
          const probe = { from, to: to.id, ...packet(from) };
          const [was, is] = [then.passes(from, to, probe), now.passes(from, to, probe)];
          for (const [found, first, second] of [
            [opens, is, was],
            [closes, was, is],
          ] as const) {
            const changed = first.map((passes, at) => passes && !second[at]);
            const count = (kind: string, partly?: true) =>
              countCoveringChanges(
                found.filter((each) => each.kind === kind && each.partly === partly),
                probe,
                isHeld,
              );
            if (count("all-but") > 0) {
              expect([second.includes(true), count("these"), count("these", true)]).toEqual([
                false,
                0,
                0,
              ]);
              continue;
            }
            const isWhole = changed.every(Boolean);
            expect([count("these"), count("these", true)], JSON.stringify(probe)).toEqual([
              Number(isWhole),
              Number(!isWhole && changed.includes(true)),
            ]);
          }
          if (isHeld) continue;
          const [could, can] = [then, now].map((side) => side.allows(to.id, OUTBOUND, from, probe));
          const count = (found: readonly OutboundChange[] = []) =>
            found.filter(
              ({ callers, destinations, ports }) =>
                callers.includes(to.id) &&
                containsAddress(
                  { prefixes: destinations, whole: false, addresses: [] },
                  from,
                  false,
                ) &&
                containsTraffic(ports, probe.protocol, probe.port),
            ).length;
          expect([count(outbound?.opens), count(outbound?.closes)]).toEqual([
            Number(can && !could),
            Number(could && !can),
          ]);
        }
      }
    });
    await fc.assert(property, RUNS);
  });

  it("recorded connections, in both directions", async () => {
    const property = fc.property(changes, fleets, target, ([before, after], list, { packet }) => {
      const [then, now] = renderChange(before, after, list);
      const parties = ADDRESSES.map((address) => {
        const holders = then.holdersOf(address);
        const source = `${address}/${isV6(address) ? 128 : 32}`;
        return { source, holders, mayBeNonWorkload: holders.length === 0 };
      });
      const recorded = new RecordedConnections(before, after, list, parties);
      const closing = closingWorkloads(before, after, list);
      for (const { id } of list) {
        for (const [at, address] of ADDRESSES.entries()) {
          const sent = packet(address);
          for (const [direction, outcome, ids] of [
            [INBOUND, recorded.outcome(id, at, sent.protocol, sent.port), closing.inbound],
            [
              OUTBOUND,
              recorded.outboundOutcome(id, at, sent.protocol, sent.port),
              closing.outbound,
            ],
          ] as const) {
            const isClosed =
              then.allows(id, direction, address, sent) &&
              !now.allows(id, direction, address, sent);
            if (isClosed) expect(ids).toContain(id);
            if (sent.protocol === Protocol.ICMP && outcome === "unclear") continue;
            expect(outcome).toBe(isClosed ? "closed" : "same");
          }
        }
      }
    });
    await fc.assert(property, RUNS);
  });

  it("the matrix", async () => {
    const property = fc.property(orderedConfigurations, fleets, (c, list) => {
      const rendered = renderEnforced(c, list);
      const groups = list.map((_, at) => [at]);
      const cells = connectionMatrix(new Reachability(c, list), groups, groups);
      for (const [row, source] of list.entries()) {
        for (const [column, to] of list.entries()) {
          for (const { packet } of row === column ? [] : TARGETS) {
            const sent = packet("");
            const passes = sourcesOf(source).some((from) =>
              rendered.passes(from, to, sent).includes(true),
            );
            expect(
              containsTraffic(cells[row]?.[column]?.ports ?? [], sent.protocol, sent.port),
            ).toBe(passes);
          }
        }
      }
    });
    await fc.assert(property, RUNS);
  });

  it("connection tests", async () => {
    const to = fc.constantFrom<PartySpec[]>(
      { workload: "w1" },
      { workload: "w2" },
      { cidr: "10.0.0.2/32" },
      { cidr: "10.9.0.1/32" },
      { cidr: "fd00::1/128" },
      { cidr: "8.8.8.8/32" },
    );
    const from = fc.constantFrom("10.0.0.1", "10.0.0.3", "fd00::2", "192.0.2.1");
    const property = fc.property(
      orderedConfigurations,
      fleets,
      from,
      to,
      (c, list, source, party) => {
        const rendered = renderEnforced(c, list);
        const address = party.cidr?.replace(/\/.*/, "");
        const called =
          address === undefined
            ? list.filter(({ id }) => id === party.workload)
            : rendered.holdersOf(address);
        fc.pre(address === undefined ? called.length > 0 : isV6(address) === isV6(source));
        // Tests ignore a workload that calls itself.
        fc.pre(called.every(({ addresses }) => !addresses.includes(source)));
        const verdicts = (packet: Packet) => {
          if (address === undefined)
            return called.flatMap((each) => rendered.passes(source, each, packet));
          const accepted = called.map(({ id }) => rendered.allows(id, INBOUND, source, packet));
          return (called.length === 0 ? [true] : accepted).map(
            (each) => each && rendered.canSend(source, address, packet),
          );
        };
        const texts = TARGETS.map(({ text }) => text);
        const ends = { from: { cidr: source }, to: party };
        const tests = [
          { ...ends, allowed: texts, denied: texts },
          { ...ends, allowed: [] },
        ];
        const failed = failedTests({ ...c, connectionTests: [{ name: "t", tests }] }, list);
        const all = TARGETS.map(({ packet }) => verdicts(packet(source)));
        expect(failed.filter(({ test }) => test === 0).map(({ part }) => partPath(part))).toEqual([
          ...all.flatMap((each, at) => (each.includes(false) ? [`allowed[${at}]`] : [])),
          ...all.flatMap((each, at) => (each.includes(true) ? [`denied[${at}]`] : [])),
        ]);
        if (all.flat().includes(true))
          expect(failed.at(-1)).toMatchObject({ test: 1, part: { kind: "nothing-allowed" } });
      },
    );
    await fc.assert(property, RUNS);
  });
});
