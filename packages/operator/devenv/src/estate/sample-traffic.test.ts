import { describe, expect, it } from "vitest";
import { readEstateFile } from "./read-estate.ts";
import { readSampleTraffic } from "./sample-traffic.ts";

const WORKLOADS = readEstateFile(
  `workloads:
  - { id: web, labels: { role: web }, addresses: [10.0.0.1/24, "fd00::1/64"] }
  - { id: db, labels: { role: db }, addresses: ["fd00::2/64"] }
  - { id: new, labels: { role: db } }`,
  "estate.yaml",
);

function read(flow: string) {
  return readSampleTraffic(`flows: [{ ${flow} }]`, "traffic.yaml", WORKLOADS);
}

describe("readSampleTraffic", () => {
  it("records a flow at both ends, in an address family that they share", () => {
    const traffic = read("from: role=web, to: role=db|web, port: 5432/tcp, perDay: 9");
    expect(Object.fromEntries(traffic)).toMatchObject({
      web: [{ address: "fd00::2", outbound: true, protocol: 6, port: 5432, perDay: 9 }],
      db: [{ address: "fd00::1", outbound: false }],
      new: [],
    });
  });

  it.each([
    ["from: 10.0.0.9, to: role=web, port: 70000/tcp, perDay: 1", "port must be"],
    ["from: 10.0.0.9, to: role=web, port: icmp", "perDay must be"],
    ["from: 10.0.0.9, port: icmp, perDay: 1", "from and to must"],
    ["from: 10.0.0, to: role=web, port: icmp, perDay: 1", "neither an address"],
    ["form: 10.0.0.9", 'unknown key "form"'],
  ])("refuses %s", (flow, message) => {
    expect(() => read(flow)).toThrow(message);
  });
});
