import { expect, it } from "vitest";
import { parseOutboundConnections } from "./outbound-connections.ts";

const HERE = "10.0.0.1";

/** Formats a line of `conntrack -L`. `server` is the address and port after DNAT. */
function line(protocol: string, client: string, dialled: string, server = dialled): string {
  const tuple = (from: string, to: string) => {
    const [[src, sport], [dst, dport]] = [from.split(":"), to.split(":")];
    return `src=${src} dst=${dst} sport=${sport} dport=${dport}`;
  };
  return `${protocol}      6 431999 ${tuple(client, dialled)} ${tuple(server, client)} [ASSURED] use=1`;
}

it.each([
  ["a connection to another host", line("tcp", `${HERE}:40000`, "10.0.0.2:443"), ["10.0.0.2:443"]],
  [
    "a routed connection",
    line("tcp", `${HERE}:40000`, "240.0.0.1:80", "10.0.0.2:8080"),
    ["10.0.0.2:8080"],
  ],
  [
    "a connection first tracked by a reply",
    line("tcp", "10.0.0.2:443", `${HERE}:40000`),
    ["10.0.0.2:443"],
  ],
  ["an inbound connection", line("tcp", "10.0.0.2:40000", `${HERE}:22`), []],
  [
    "an inbound connection first tracked by a reply",
    line("tcp", `${HERE}:22`, "10.0.0.2:40000"),
    [],
  ],
  [
    "a reversed connection that only outbound rules can keep",
    line("tcp", `${HERE}:50051`, "10.0.0.2:2000"),
    ["10.0.0.2:2000"],
  ],
  ["a reversed UDP stream", line("udp", `${HERE}:22`, "10.0.0.2:40000"), ["10.0.0.2:40000"]],
  ["a container's connection", line("tcp", "172.17.0.2:40000", "10.0.0.2:443"), []],
  ["a local connection", line("tcp", `${HERE}:40000`, `${HERE}:80`), []],
  ["a DHCP renewal", line("udp", `${HERE}:68`, "10.0.0.2:67"), []],
])("parseOutboundConnections finds the destinations of %s", (_, text, expected) => {
  const found = parseOutboundConnections(text, new Set([HERE]), new Set([22, 50_051]));
  expect(found.map(({ destination, port }) => `${destination}:${port}`)).toEqual(expected);
});
