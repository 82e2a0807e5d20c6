import { ALL_PORTS, parseTarget } from "@ringwall/policy";
import { Protocol } from "@ringwall/wire";
import { expect, it } from "vitest";
import { cellPorts } from "./cell-ports.ts";

const NOT_TCP = { protocol: Protocol.ANY, ...ALL_PORTS, except: [Protocol.TCP] };

it.each([
  [{}, ""],
  [{ icmp: 3, "443/tcp": 3 }, "443/tcp, icmp"],
  [{ icmp: 3, "443/tcp": 1 }, "icmp; for some: 443/tcp"],
  [{ icmp: 2, "443/tcp": 1 }, "for some: 443/tcp, icmp"],
  [{ "80-90/tcp": 2, "85-99/tcp": 1 }, "85-90/tcp; for some: 80-84, 91-99/tcp"],
  [{ icmp: 3, "80-81/tcp": 2, "80/tcp": 1, "81/tcp": 1 }, "80-81/tcp, icmp"],
  [{ "80/tcp": 2, "0-65535/tcp": 1 }, "80/tcp; for some: every tcp port"],
  [{ "0-65535/tcp": 3, icmp: 1 }, "every tcp port; for some: icmp"],
  [{ "80/tcp": 2, "0-65535/tcp": 1, others: 1 }, "80/tcp; for some: any"],
  [
    { "0-21/tcp": 3, "22/tcp": 1, "23-65535/tcp": 3, others: 3 },
    "any except 22/tcp; for some: 22/tcp",
  ],
])("cellPorts formats the pair counts %j as %j", (counts, text) => {
  const ports = Object.entries(counts).map(([target, pairs]) => ({
    ...(target === "others" ? NOT_TCP : parseTarget(target)),
    pairs,
    partly: 0,
  }));
  expect(cellPorts({ of: 3, pairs: 3, partly: 0, ports })).toBe(text);
});

it("cellPorts marks rare ports when every pair is allowed only in part", () => {
  const ports = [
    { ...parseTarget("icmp"), pairs: 3, partly: 3 },
    { ...parseTarget("22/tcp"), pairs: 1, partly: 1 },
  ];
  expect(cellPorts({ of: 3, pairs: 3, partly: 3, ports })).toBe("icmp; for some: 22/tcp");
});
