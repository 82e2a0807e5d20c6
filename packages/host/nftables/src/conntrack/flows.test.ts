import { expect, it } from "vitest";
import { L4 } from "../rules/l4-protocol.ts";
import type { Tuple } from "./entry.ts";
import { inboundFlowOf } from "./flows.ts";

const HERE = "10.0.0.1";

function tuple(from: string, to: string): Tuple {
  const [[source = "", fromPort], [destination = "", toPort]] = [from.split(":"), to.split(":")];
  return { source, sourcePort: Number(fromPort), destination, destinationPort: Number(toPort) };
}

/** `server` is the address and port after DNAT. */
function flowOf(client: string, dialled: string, server = dialled, listening?: readonly number[]) {
  const ends = { original: tuple(client, dialled), reply: tuple(server, client) };
  const rest = { icmp: undefined, status: 0, tcpState: 0, labels: 0, zone: 0, id: 0 };
  const entry = { protocol: L4.tcp, ...ends, ...rest };
  return inboundFlowOf(entry, new Set([HERE]), listening && new Set(listening));
}

const FROM_PEER = { family: "ip", protocol: "tcp", source: "10.0.0.2", sourcePort: 40_000 };

it.each([
  ["a local port", `${HERE}:8080`, { port: 8080 }],
  ["a redirected port", `${HERE}:80`, { port: 80, dialledPort: 8080 }],
  ["a container's published port", "172.17.0.2:80", { port: 8080 }],
])("a connection to %s is inbound", (_, server, ports) => {
  expect(flowOf("10.0.0.2:40000", `${HERE}:8080`, server)).toEqual({ ...FROM_PEER, ...ports });
});

it.each([
  ["the host", `${HERE}:50000`, "10.0.0.9:443"],
  ["a container", "172.17.0.2:50000", "10.0.0.9:443"],
  ["the host to itself", `${HERE}:50000`, `${HERE}:80`],
])("a connection from %s is not inbound", (_, client, server) => {
  expect(flowOf(client, server)).toBeUndefined();
});

it("a connection that predates tracking is inbound if its local port is listening", () => {
  const ends = [`${HERE}:5432`, "10.0.0.2:40000", undefined] as const;
  expect(flowOf(...ends, [5432])).toEqual({ ...FROM_PEER, port: 5432 });
  expect(flowOf(...ends, [80])).toBeUndefined();
});

it.each([
  ["inbound if that port is listening", [40_000], true],
  ["inbound if the listening ports are unknown", undefined, true],
  ["a reversed outbound one otherwise", [22], false],
])("a connection from a low port to an ephemeral one is %s", (_, listening, isInbound) => {
  expect(flowOf("10.0.0.2:443", `${HERE}:40000`, undefined, listening) !== undefined).toBe(
    isInbound,
  );
});
