import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { NO_BROWSER } from "../../../support/browser/browser.ts";
import { ADMITTED } from "../../../support/plane/estate.ts";
import { GuestHost } from "../../../support/plane/guest-host.ts";
import { restoreStore } from "../../../support/plane/restore.ts";
import { oldAgent, refusingAgent, stalledAgent, withHello } from "./agents.ts";
import { allow, apply, Fleet, startAgent, VAULTS } from "./fleet.ts";
import { Places } from "./places.ts";

/** A gateway gives up on a push after three heartbeats, and a stalled one must outlast its test. */
const PATIENT = { RINGWALL_HEARTBEAT_MS: "60000", RINGWALL_STALE_AFTER_MS: "300000" };

describe.skipIf(NO_BROWSER !== "")("the problems of hosts", () => {
  let places: Places;

  beforeAll(async () => {
    const settings = { "control-plane": { environment: PATIENT } };
    places = await Places.start({ workloads: ["db-1"], hasRealHosts: true, settings });
    await apply(places.plane, VAULTS, allow("vault", 22));
    await places.plane.must(["workload", "admit", "db-1", ...ADMITTED, "role=db"]);
    await places.plane.synced(1);
  });

  afterAll(() => places?.[Symbol.asyncDispose]());

  it("an agent that writes its rules to a file", async () => {
    await places.expectProblem("file-backend", "db-1");
    await places.plane.must(["mode", "db-1", "enforced", "--expect-closed", "1"]);
    await places.expectProblem("not-enforcing", "db-1");
    await places.plane.must(["mode", "db-1", "visibility"]);
    await places.expectHealthy("file-backend");
  });

  it("an enforced workload without an agent, and then as a guest that its host cannot filter", async () => {
    const { plane } = places;
    await using fleet = new Fleet(plane);
    const host = await fleet.join("hv-1", "10.1.0.1");
    await plane.must(["workload", "admit", "vm-1", "role=vault"]);
    await places.expectProblem("no-agent", "vm-1");

    await plane.must(["workload", "admit", "vm-1", "--host", "hv-1"]);
    await host.setGuest("vm-1", "10.1.0.2");
    await places.expectHealthy("file-backend");

    const { backend, enforcer } = host.guests;
    backend.bypass = "bridged packets skip netfilter";
    await enforcer.check();
    await places.expectProblem("unfiltered", backend.bypass, { inAlert: "vm-1", inCheck: "vm-1" });
    backend.bypass = "";
    await enforcer.check();
    await places.expectHealthy("file-backend");
    await plane.must(["workload", "deregister", "vm-1"]);
  });

  it("an agent that is too old for a deny rule", async () => {
    const rules = [{ action: "deny", peers: [{ cidr: "10.9.0.0/16" }], entries: ["tcp/23"] }];
    const ruleset = { kind: "Ruleset", name: "no-telnet", scope: "role=old", rules };
    await apply(places.plane, { ...ruleset, tier: "baseline", priority: 1000 });
    await using fleet = new Fleet(places.plane);
    const host = await fleet.admit("old-1", "role=old");
    await startAgent(host, "10.1.0.3", oldAgent(1));
    await places.expectProblem("old-agent", "old-1");
    await startAgent(host, "10.1.0.3");
    await fleet.synced("old-1");
    await places.expectHealthy("file-backend");
  });

  it("an agent of an unsupported release, which still gets its policies", async () => {
    await using fleet = new Fleet(places.plane);
    const host = await fleet.admit("old-2", "role=vault");
    const hello = { agentVersion: "0.7.0", facts: { kernel: "6.1.0" } };
    await startAgent(host, "10.1.0.13", withHello(hello));
    await fleet.synced("old-2");
    await places.expectProblem("unsupported-agent", "agent 0.7.0 is no longer supported");
    await fleet[Symbol.asyncDispose]();
    await places.expectHealthy("file-backend");
  });

  it("a host that refuses its policy", async () => {
    await using fleet = new Fleet(places.plane);
    const host = await fleet.admit("vault-1", "role=vault");
    await startAgent(host, "10.1.0.4", refusingAgent("the kernel lacks nf_tables"));
    await places.expectProblem("degraded", "the kernel lacks nf_tables", { inAlert: "vault-1" });
    await startAgent(host, "10.1.0.4");
    await fleet.synced("vault-1");
    await places.expectHealthy("file-backend");
  });

  it("an enforced host that fails to install its policy, and stalls on the retry", async () => {
    await using fleet = new Fleet(places.plane);
    const host = await fleet.admit("slow-1", "role=vault");
    const { promise: resumed, resolve: resume } = Promise.withResolvers<void>();
    await startAgent(host, "10.1.0.9", stalledAgent("out of memory", resumed));
    await places.expectProblem("delayed", "slow-1").finally(resume);
    await fleet.synced("slow-1");
    await places.expectHealthy("file-backend");
  });

  it("a host that stays enforced without its label", async () => {
    const { plane } = places;
    await using fleet = new Fleet(plane);
    await fleet.join("vault-2", "10.1.0.5", "role=vault");
    await plane.must(["workload", "admit", "vault-2", "role=spare", "--replace"]);
    await places.expectProblem("kept", "vault-2");
    await plane.must(["mode", "vault-2", "visibility"]);
    await places.expectHealthy("file-backend");
  });

  it("a cloned host", async () => {
    const { plane } = places;
    await using fleet = new Fleet(plane);
    await fleet.join("web-1", "10.1.0.6");
    await using clone = new GuestHost("web-1", plane.nats.url, join(plane.directory, "clone"));
    await startAgent(clone, "10.1.0.7");
    await places.expectProblem("copied", "10.1.0.7", { inAlert: "web-1" });
  });

  it("a host that joined after the restored backup was taken", async () => {
    const { plane } = places;
    const archive = join(plane.directory, "backup");
    await plane.must(["backup", archive]);
    await apply(plane, allow("late", 80));
    await using fleet = new Fleet(plane);
    await fleet.join("late-1", "10.1.0.8", "role=late");
    await restoreStore(plane, archive);
    await places.expectProblem("agent-held", "late-1", { inAlert: "newer than the store" });

    const { head } = JSON.parse(await plane.must(["status", "--json"]));
    await plane.must(["accept-state", "--expect-commits", `${head.sequence}`]);
    await places.expectProblem("unknown", "late-1");

    const listed = await plane.must(["get", "workloads"]);
    const [admit] = /workload\s+admit\s+late-1\s+--key\s+\w+/.exec(listed) ?? expect.fail(listed);
    await plane.must(admit.split(/\s+/));
    await fleet.synced("late-1");
    await places.expectHealthy("file-backend");
  });
});
