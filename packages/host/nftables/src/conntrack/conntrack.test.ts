import { expect, it } from "vitest";
import { readPortFlows } from "./conntrack.ts";

const TO_HIGH_PORT =
  "tcp 6 300 ESTABLISHED src=10.0.0.2 dst=10.0.0.1 sport=443 dport=40000 src=10.0.0.1 dst=10.0.0.2 sport=40000 dport=443";

it.each([
  ["inbound if that port is listening", new Set([40_000]), 1],
  ["inbound if the listening ports are unknown", undefined, 1],
  ["a reversed outbound one otherwise", new Set([22]), 0],
])("a connection from a low port to an ephemeral one is %s", (_, listening, inbound) => {
  expect(readPortFlows(TO_HIGH_PORT, new Set(["10.0.0.1"]), listening)).toHaveLength(inbound);
});
