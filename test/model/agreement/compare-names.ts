/** Compares the answers about a name, rather than an address, with the reference evaluator. */
import { explainConnection, failedTests, nameColumn, Reachability } from "@ringwall/analysis";
import { containsTraffic } from "@ringwall/policy";
import { Protocol } from "@ringwall/wire";
import type { DrawnFleet } from "../../support/agreement/draw-fleet.ts";
import { NAMES } from "../../support/agreement/draw-names.ts";
import { ADDRESSES, isIpv6 } from "../../support/agreement/probes.ts";
import { type Packet, PacketOracle } from "../../support/oracle/packets.ts";

const PORTS = [22, 443];

/** Asks `explain`, the matrix and a connection test about each workload, name and port. */
export function compareNames({ configuration, workloads }: DrawnFleet): string[] {
  const live = workloads.filter(({ presence }) => presence === "live");
  const oracle = new PacketOracle(configuration, live);
  const reach = new Reachability(configuration, live);
  const questions = live.flatMap(({ id }, at) =>
    NAMES.flatMap((name) => PORTS.map((port) => ({ id, at, name, port }))),
  );
  const tests = questions.map(({ id, name, port }) => ({
    from: { workload: id },
    to: { domain: name },
    denied: [`${port}/tcp`],
  }));
  const failed = failedTests({ ...configuration, connectionTests: [{ name: "all", tests }] }, live);
  return questions.flatMap(({ id, at, name, port }, index) => {
    const isAllowed = packetsTo(name, id, port).some(
      (each) => oracle.decide(id, "outbound", each).allowed,
    );
    const explained = explainConnection(configuration, live, id, name, port, Protocol.TCP);
    const [cell] = nameColumn(reach, name, [[at]]);
    const answers = {
      explain: explained.by === "rule",
      matrix: containsTraffic(cell?.ports ?? [], Protocol.TCP, port),
      test: failed.some(({ test }) => test === index),
    };
    return Object.entries(answers)
      .filter(([, answer]) => answer !== isAllowed)
      .map(([asked, answer]) => `${asked}: ${id} to ${name}, ${port}/tcp: ${answer}`);
  });
}

/** The name has public addresses, which only the prefixes of length 0 cover. */
function packetsTo(name: string, sender: string, port: number): Packet[] {
  return (ADDRESSES.get(sender) ?? []).map((source) => {
    const destination = isIpv6(source) ? "2001:db8::7" : "203.0.113.7";
    return { source, destination, protocol: 6, port, names: [name] };
  });
}
