/** The calls that are made in a drawn cluster, and what the oracle and the product predict for them. */
import { connectionVerdict, failedTests } from "@ringwall/analysis";
import { assignVirtualAddresses } from "@ringwall/routes/virtual-addresses";
import { ADDRESSES, type Name } from "../kernel/guest-lab.ts";
import { PacketOracle } from "../oracle/packets.ts";
import {
  type DrawnCluster,
  MACHINES,
  machineOf,
  PROTOCOLS,
  TARGETS,
  type Target,
  WORKLOADS,
} from "./draw-cluster.ts";

/** New connections from one machine to one dialled address. */
export interface Call extends Target {
  readonly from: Name;
  readonly source: string;
  readonly dialled: string;
  /** The machine that has the dialled address. Absent if the address is translated. */
  readonly to?: Name;
  /** Number of places to which the call can be sent. */
  readonly endpoints: number;
  /** Where the oracle expects packets to arrive, as `machine:port`. */
  readonly expected: readonly string[];
}

/** Where the packets of each call arrived. */
export type Arrivals = ReadonlyMap<Call, ReadonlySet<string>>;

/** Lists the calls from every machine to every other and to every service, in both families. */
export function callsOf({ configuration, model, services, exemptions }: DrawnCluster): Call[] {
  const oracle = new PacketOracle(configuration, model.workloads, (id) => exemptions.get(id));
  const virtual = assignVirtualAddresses(services.map(({ name }) => name));
  const isHost = (name: Name) => exemptions.has(name);
  const callsFrom = (from: Name, family: 0 | 1): Call[] => {
    const source = ADDRESSES[from][family];
    const passes = (to: Name, { protocol, port }: Target) => {
      if (from === to || (from === "node" && !isHost(to))) return true;
      return oracle.passes(from, to, {
        source,
        destination: ADDRESSES[to][family],
        protocol: protocol === "tcp" ? 6 : 17,
        port,
      });
    };
    const call = (dialled: string, ends: readonly Name[], { protocol, port }: Target): Call => ({
      from,
      source,
      dialled,
      protocol,
      port,
      endpoints: ends.length,
      expected: ends.filter((to) => passes(to, { protocol, port })).map((to) => `${to}:${port}`),
    });
    const direct = MACHINES.filter((to) => to !== from).flatMap((to) =>
      TARGETS.map((target) => ({ ...call(ADDRESSES[to][family], [to], target), to })),
    );
    const toClusterIps = services.map((service) => ({
      ...call(service.clusterIps[family] ?? "", service.ready.map(machineOf), service),
      port: service.clusterPort,
    }));
    const routed = services.map((service) => {
      const ends = service.ready.filter((_, at) => service.weights[at] !== 0).map(machineOf);
      return call(virtual.get(service.name)?.[family === 0 ? "v4" : "v6"] ?? "", ends, service);
    });
    // Only the node translates ClusterIPs, and only hosts have routes.
    return [...direct, ...(from === "far" ? [] : toClusterIps), ...(isHost(from) ? routed : [])];
  };
  return MACHINES.flatMap((from) => [...callsFrom(from, 0), ...callsFrom(from, 1)]);
}

/** Returns one line for each answer of the oracle, `explain` or a connection test that packets contradict. */
export function compareWithPackets(cluster: DrawnCluster, arrivals: Arrivals): string[] {
  const wrong: string[] = [];
  for (const [call, arrived] of arrivals) {
    const actual = outcomeText(arrived.size === call.endpoints, [...arrived]);
    const oracle = outcomeText(call.expected.length === call.endpoints, call.expected);
    const answers = [
      [`oracle ${call.from} ${call.dialled}`, oracle],
      ...explanations(cluster, call),
    ];
    for (const [question, answer] of answers.filter(([, each]) => each !== actual)) {
      wrong.push(`${question} ${call.port}/${call.protocol}: predicted ${answer}, was ${actual}`);
    }
  }
  return [...wrong, ...wrongTests(cluster, arrivals)];
}

function outcomeText(isAllowed: boolean, places: readonly string[]): string {
  return `${isAllowed ? "allowed" : "denied"} [${places.toSorted()}]`;
}

/** Asks by address and by the id of every workload at each end. One address fixes the family. */
function explanations({ configuration, model }: DrawnCluster, call: Call): [string, string][] {
  const on = (machine?: Name) => WORKLOADS.filter((id) => machineOf(id) === machine);
  const questions = [
    ...[call.source, ...on(call.from)].map((from) => ({ from, to: call.dialled })),
    ...on(call.to).map((to) => ({ from: call.source, to })),
  ];
  return questions.map((ends) => {
    const query = { ...ends, port: call.port, protocol: PROTOCOLS[call.protocol] };
    const { allowed, endpoints } = connectionVerdict(configuration, model, query);
    const places = (endpoints ?? [{ address: call.dialled, port: call.port, allowed }])
      .filter((each) => each.allowed)
      .map(({ address, port }) => {
        return `${MACHINES.find((name) => ADDRESSES[name].some((each) => each === address))}:${port}`;
      });
    return [`explain ${ends.from} ${ends.to}`, outcomeText(allowed, places)];
  });
}

/** A test that expects a denial must fail exactly if a packet arrived. Tests assume enforced ends. */
function wrongTests({ configuration, model }: DrawnCluster, arrivals: Arrivals): string[] {
  const oracle = new PacketOracle(configuration, model.workloads);
  const enforced = WORKLOADS.filter((id) => oracle.isEnforced(machineOf(id)));
  const open = new Set(
    [...arrivals].flatMap(([{ from, to, port, protocol }, { size }]) =>
      size > 0 ? [`${from} ${to} ${port}/${protocol}`] : [],
    ),
  );
  const tests = enforced.flatMap((from) =>
    enforced
      .filter((to) => machineOf(to) !== machineOf(from))
      .flatMap((to) =>
        TARGETS.map(({ port, protocol }) => ({
          from: { workload: from },
          to: { workload: to },
          denied: [`${port}/${protocol}`],
        })),
      ),
  );
  const tested = { ...configuration, connectionTests: [{ name: "all", tests }] };
  const failed = new Set(
    failedTests(tested, model.workloads, undefined, model).map(({ test }) => test),
  );
  return tests.flatMap(({ from: { workload: from }, to: { workload: to }, denied }, at) =>
    failed.has(at) === open.has(`${machineOf(from)} ${machineOf(to)} ${denied}`)
      ? []
      : [`test ${from} ${to} denied ${denied}: wrongly ${failed.has(at) ? "failed" : "passed"}`],
  );
}
