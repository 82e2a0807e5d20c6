import { expect, it } from "vitest";
import { ADDRESSES, BRIDGE, GuestLab, tableOf } from "../../support/kernel/guest-lab.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { kernelSuite } from "./kernel-suite.ts";

kernelSuite("a guest's neighbour on a private bridge", () => {
  it("is named while it is neither listed nor in a guest network", async () => {
    await using lab = await GuestLab.open("un");
    await lab.unexpected([{ from: "bridged2", to: "node", dial: BRIDGE }]);
    const backend = lab.backend();
    const neighbours = async (...args: Parameters<typeof tableOf>) => {
      await backend.install(tableOf(...args));
      await backend.survey.findGaps();
      return backend.survey.unlistedNeighbours;
    };
    const alone = { bridged1: enforced([]) };
    expect(await neighbours(alone, false)).toEqual([`${ADDRESSES.bridged2[0]} on cni0`]);
    expect(await neighbours(alone, true)).toEqual([]);
    expect(await neighbours({ ...alone, bridged2: "open" }, false)).toEqual([]);
  });
});
