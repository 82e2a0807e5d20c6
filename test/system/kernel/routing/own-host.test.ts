import { afterAll, beforeAll, expect, it } from "vitest";
import {
  API,
  apiCall,
  BASE_DOCUMENTS,
  deviations,
  RouteFleet,
} from "../../../support/kernel/route-fleet.ts";
import type { RouteGuest } from "../../../support/kernel/route-guest.ts";
import type { RouteHost } from "../../../support/kernel/route-host.ts";
import { kernelSuite } from "../kernel-suite.ts";

const annotations = {
  "endpoint.aether.io/port": "8080",
  "endpoint.ringwall.io/service-ports": "80:8080",
  "endpoint.ringwall.io/check": "tcp",
};
const HOSTS_CALL = "kind: Inventory\nname: hosts-call\nselector: role=api\noutbounds: [shop/api]";

kernelSuite("a host that serves through a published port", () => {
  let fleet: RouteFleet;
  let near: RouteHost;
  let guest: RouteGuest;

  beforeAll(async () => {
    fleet = await RouteFleet.start();
    const serving = { service: API, hasV6: true, annotations };
    near = await fleet.add("near", { ...serving, hasGuests: true });
    await fleet.add("far", { ...serving, ports: [{ protocol: "tcp", port: 8080 }] });
    guest = await fleet.addGuest(near, "web", { role: "web" });
    const ports = [{ protocol: "tcp", port: 80 }] as const;
    const { addresses } = await fleet.addGuest(near, "box", { role: "web", ports });
    const rules = `fib daddr type local tcp dport 8080 dnat ip to ${addresses[0]}:80
      fib daddr type local tcp dport 8080 dnat ip6 to [${addresses[1]}]:80`;
    const chains = ["prerouting", "output"].map(
      (hook) => `chain ${hook} { type nat hook ${hook} priority -100\n${rules}\n}`,
    );
    await near.sh(`nft 'table inet engine {\n${chains.join("\n")}\n}'`);
    await fleet.ringwall("apply -f -", `${BASE_DOCUMENTS}---\n${HOSTS_CALL}`);
    await fleet.untilHealth({ near: "healthy", far: "healthy" });
  });

  afterAll(() => fleet?.[Symbol.asyncDispose]());

  it("gets the share of its own calls and of its guest's that explain route states", async () => {
    for (const caller of [near, guest]) {
      for (const call of [apiCall(8080), apiCall(80), apiCall(80, "tcp", 6)]) {
        expect(await fleet.explained(caller, call)).toEqual({ near: 0.5, far: 0.5 });
        const counts = await caller.peer.spread(call, 200, 16, 20_000);
        expect(deviations(counts, { box: 0.5, far: 0.5 })).toEqual([]);
      }
    }
  });
});
