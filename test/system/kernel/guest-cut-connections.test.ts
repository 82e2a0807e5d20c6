import { systemClock } from "@ringwall/actor";
import { TableEnforcer } from "@ringwall/agent";
import type { Canonical } from "@ringwall/rendered";
import { eventually } from "@ringwall/testkit";
import { EnforcementMode, type WorkloadPolicy } from "@ringwall/wire";
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from "vitest";
import { standInFor } from "../../../packages/host/guest-tables/src/guest-body.ts";
import { FaultyConntrack } from "../../support/kernel/deferred-work.ts";
import { ADDRESSES, GuestLab, guestBody, tableOf } from "../../support/kernel/guest-lab.ts";
import { OpenConnections } from "../../support/kernel/open-connections.ts";
import { EVERYBODY, withOrdered } from "../../support/kernel/ordered-policies.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { quarantined } from "../../support/kernel/quarantine-policies.ts";
import { kernelSuite } from "./kernel-suite.ts";

const GUEST = "routed1";
const OPEN = withOrdered(enforced([]), [["in", "ordinary", "allow", "any", EVERYBODY]]);
const SHUT = withOrdered(enforced([]), [["out", "admin", "deny", "any", EVERYBODY]]);

kernelSuite("a quarantined guest's open connections", () => {
  let lab: GuestLab;
  let links: OpenConnections;
  const connect = () => links.open({ from: GUEST, to: "far" }, { from: "far", to: GUEST });

  beforeAll(async () => {
    lab = await GuestLab.open("gl");
    for (const name of [GUEST, "far"] as const) await lab.nft(name, "delete table inet observer");
    links = await OpenConnections.start(lab, [GUEST, "far"]);
  });

  afterEach(async () => {
    await lab.sh("node", "nft flush ruleset", "conntrack -F");
    await links.close();
  });

  afterAll(async () => {
    links?.[Symbol.dispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  it.each([
    ["has no policy", "closed"],
    ["has a stand-in", standInFor(EnforcementMode.ENFORCED).policy],
  ] as const)("stay cut if the next agent %s for the guest", async (_, next) => {
    const first = lab.backend();
    await first.install(tableOf({ [GUEST]: OPEN }, false));
    const cut = await connect();
    await first.install(tableOf({ [GUEST]: quarantined(OPEN, GUEST) }, false));
    first.close();
    await lab.backend().install(tableOf({ [GUEST]: next }, false));
    expect(await links.unexpected([], cut)).toEqual([]);
  });

  it("degrade the guest if a release cannot end them, and end at a retry", {
    tags: "core",
  }, async () => {
    const conntrack = new FaultyConntrack(lab.netns("node"));
    const backend = lab.backend({ conntrack });
    const enforcer = new TableEnforcer({ backend, source: "registry", clock: systemClock });
    onTestFinished(() => enforcer.stop());
    const apply = (policy: Canonical<WorkloadPolicy>) => {
      const body = guestBody(policy);
      const guest = { workload: GUEST, instance: "", addresses: ADDRESSES[GUEST], body };
      return enforcer.apply({ guests: new Map([[GUEST, guest]]), networks: [] });
    };
    await apply(OPEN);
    const cut = await connect();
    await apply(quarantined(OPEN, GUEST));
    conntrack.isBroken = true;
    await apply(SHUT);
    expect(enforcer.status().problem).toContain("denied connections may resume");
    await enforcer.check();
    expect(enforcer.status().problem).toContain("denied connections may resume");
    conntrack.isBroken = false;
    await eventually(
      "the problem ends",
      () => enforcer.status().problem,
      (problem) => problem === "",
    );
    expect(await links.unexpected([], cut, ["from"])).toEqual([]);
  });
});
