/** Runs the same cases on the kernel of each Debian release. Each kernel boots once. */
import { afterAll, beforeAll, describe, expect } from "vitest";
import type { Machines } from "../../support/kernel/guest-lab.ts";
import { nodeLocalDnsCases } from "../../support/kernel/node-local-dns-cases.ts";
import { ownEndpointCases } from "../../support/kernel/own-endpoint-cases.ts";
import { bridgePortCases } from "./cases/bridge-ports.ts";
import { deadlineCases } from "./cases/deadlines.ts";
import { ipvsCases } from "./cases/ipvs.ts";
import { layoutCases } from "./cases/layouts.ts";
import { resetCases } from "./cases/resets.ts";
import { sourceCheckCases } from "./cases/source-checks.ts";
import { openVirtualLab } from "./machine/virtual-lab.ts";
import { DEBIAN_KERNELS, VirtualMachine } from "./machine/virtual-machine.ts";

/** Each of these gets a node with routed and bridged guests of its own. */
const LAB_CASES = {
  IPVS: ipvsCases,
  NodeLocal: nodeLocalDnsCases,
  OwnEndpoint: ownEndpointCases,
  Ports: bridgePortCases,
  Resets: resetCases,
  Sources: sourceCheckCases,
};

describe.each(DEBIAN_KERNELS)("Linux %s of %s", (version, release) => {
  let vm: VirtualMachine;

  beforeAll(async () => {
    vm = await VirtualMachine.boot(release);
    expect(await vm.sh("uname -r | cut -d. -f1,2")).toBe(`${version}\n`);
  });

  afterAll(() => vm?.[Symbol.asyncDispose]());

  describe("layouts", () => layoutCases(() => vm));

  describe("deadlines", () => deadlineCases(() => vm));

  describe.each(Object.entries(LAB_CASES))("%s", (name, cases) => {
    let lab: Machines;
    beforeAll(async () => {
      lab = await openVirtualLab(vm, name);
    });
    cases(() => lab);
  });
});
