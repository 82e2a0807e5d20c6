/** Runs one scenario. A learner serves the network namespace of its process. */
import assert from "node:assert/strict";
import { networkInterfaces } from "node:os";
import { serveDns } from "../../../support/dns/resolver.ts";
import { LearnerHost, RESOLVER, sh } from "./learner-host.ts";
import { SCENARIOS } from "./scenarios.ts";

assert.equal(Object.keys(networkInterfaces()).length, 0, "needs a new network namespace");
const scenario = SCENARIOS[process.argv[2] ?? ""];
assert(scenario);
await sh("ip link set lo up");
await serveDns([RESOLVER]);
const host = new LearnerHost();
await scenario(host);
await host.learner.close();
assert.equal(await host.hasDnsTable(), false);
process.exit();
