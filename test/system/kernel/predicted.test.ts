import { Netlab } from "@ringwall/devenv";
import { EnforcementMode } from "@ringwall/wire";
import { afterAll, beforeAll, expect, it } from "vitest";
import { ANSWER_MS } from "../../support/kernel/calls.ts";
import { Machine } from "../../support/kernel/machine.ts";
import { policyOf } from "../../support/kernel/policies.ts";
import { Witness } from "../../support/kernel/witness.ts";
import { kernelSuite } from "./kernel-suite.ts";

const RESCUE = [{ protocol: "tcp", port: 22 }] as const;
const TARGETS = [
  ...[22, 80, 443].map((port) => ({ protocol: "tcp", port }) as const),
  ...[53, 80].map((port) => ({ protocol: "udp", port }) as const),
  { protocol: "icmp", port: 0 },
] as const;
const NUMBERS = { tcp: [6, 6], udp: [17, 17], icmp: [1, 58] } as const;

kernelSuite("flows that were recorded in simulation", () => {
  let lab: Netlab;
  let server: Machine;
  let callers: readonly Machine[];

  beforeAll(async () => {
    lab = await Netlab.open("p");
    const ports = TARGETS.flatMap((target) => (target.protocol === "icmp" ? [] : [target]));
    server = await Machine.add(lab, "server", {
      addresses: ["10.1.0.1/16", "fd00:1::1/64"],
      ports,
      backend: { compile: { alwaysAccept: RESCUE } },
    });
    callers = await Promise.all(
      [2, 3].map((at) =>
        Machine.add(lab, `caller${at}`, { addresses: [`10.1.0.${at}/16`, `fd00:1::${at}/64`] }),
      ),
    );
  });

  afterAll(async () => {
    for (const machine of [server, ...(callers ?? [])]) await machine?.[Symbol.asyncDispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  it("are dropped in enforced mode exactly if they were recorded as not allowed", {
    tags: "core",
  }, async () => {
    const [friend, stranger] = callers;
    const rules = [
      { to: "tcp 80,443", from: [friend?.cidr(4) ?? "", "fd00:1::/64"] },
      { to: "udp 53", from: [stranger?.cidr(4) ?? ""] },
      { to: "icmp", from: [friend?.cidr(6) ?? ""] },
    ];
    const cells = callers.flatMap((caller) =>
      ([4, 6] as const).flatMap((family) => TARGETS.map((target) => ({ caller, family, target }))),
    );
    const predicted: string[] = [];
    const outcomes = () =>
      Promise.all(
        cells.map(({ caller, family, target }, at) =>
          caller.peer.try(
            { ...target, address: server.address(family) },
            predicted[at] === "silent" ? 1000 : ANSWER_MS,
          ),
        ),
      );
    {
      const { SIMULATION } = EnforcementMode;
      await using witness = await Witness.start(server, policyOf(SIMULATION, rules), RESCUE);
      expect(new Set(await outcomes())).toEqual(new Set(["open"]));
      for (const { caller, family, target } of cells) {
        const number = NUMBERS[target.protocol][family === 4 ? 0 : 1];
        const seen = await witness.told(`${caller.cidr(family)} ${number} ${target.port}`);
        predicted.push(seen.verdict === "NOT_ALLOWED" ? "silent" : "open");
      }
    }
    await server.enforce(policyOf(EnforcementMode.ENFORCED, rules));
    await server.forgetFlows();
    expect(await outcomes()).toEqual(predicted);
    expect(new Set(predicted)).toEqual(new Set(["open", "silent"]));
  });
});
