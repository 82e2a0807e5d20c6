import { L4, type Tuple } from "@ringwall/nftables";
import { expect, it } from "vitest";
import { outboundConnectionOf } from "./outbound-connections.ts";

const HERE = "10.0.0.1";

/** `server` is the address and port after DNAT. */
function entry(protocol: "tcp" | "udp", client: string, dialled: string, server = dialled) {
  const tuple = (from: string, to: string): Tuple => {
    const [[source = "", fromPort], [destination = "", toPort]] = [from.split(":"), to.split(":")];
    return { source, sourcePort: Number(fromPort), destination, destinationPort: Number(toPort) };
  };
  return { protocol: L4[protocol], original: tuple(client, dialled), reply: tuple(server, client) };
}

it.each([
  ["a connection to another host", entry("tcp", `${HERE}:40000`, "10.0.0.2:443"), ["10.0.0.2:443"]],
  [
    "a routed connection",
    entry("tcp", `${HERE}:40000`, "240.0.0.1:80", "10.0.0.2:8080"),
    ["10.0.0.2:8080"],
  ],
  [
    "a connection first tracked by a reply",
    entry("tcp", "10.0.0.2:443", `${HERE}:40000`),
    ["10.0.0.2:443"],
  ],
  ["an inbound connection", entry("tcp", "10.0.0.2:40000", `${HERE}:22`), []],
  [
    "an inbound connection first tracked by a reply",
    entry("tcp", `${HERE}:22`, "10.0.0.2:40000"),
    [],
  ],
  [
    "a reversed connection that only outbound rules can keep",
    entry("tcp", `${HERE}:50051`, "10.0.0.2:2000"),
    ["10.0.0.2:2000"],
  ],
  ["a reversed UDP stream", entry("udp", `${HERE}:22`, "10.0.0.2:40000"), ["10.0.0.2:40000"]],
  ["a container's connection", entry("tcp", "172.17.0.2:40000", "10.0.0.2:443"), []],
  ["a local connection", entry("tcp", `${HERE}:40000`, `${HERE}:80`), []],
  ["a DHCP renewal", entry("udp", `${HERE}:68`, "10.0.0.2:67"), []],
])("outboundConnectionOf finds the destinations of %s", (_, tracked, expected) => {
  const found = outboundConnectionOf(tracked, new Set([HERE]), new Set([22, 50_051]));
  expect(found ? [`${found.destination}:${found.port}`] : []).toEqual(expected);
});
