import { headers } from "@nats-io/nats-core";
import { partitionOf, purgeHeaders } from "@ringwall/streams";
import { eventually, startNats } from "@ringwall/testkit";
import { beforeAll, expect, it } from "vitest";
import { document } from "../../support/chaos/estate.ts";
import { FaultyProxy } from "../../support/chaos/faulty-proxy.ts";
import { ControlPlane, DELIVERY_SERVICES } from "../../support/plane/control-plane.ts";

const DEADLINE_MS = 60_000;

let plane: ControlPlane;
let proxy: FaultyProxy;

beforeAll(async () => {
  const nats = await startNats();
  proxy = await FaultyProxy.start(Number(new URL(nats.url).port));
  const settings = { renderer: { environment: { RINGWALL_NATS_URL: proxy.url } } };
  plane = await ControlPlane.start({ nats, separate: DELIVERY_SERVICES, settings });
  await report("db", "db", "10.7.0.1");
  await report("api", "api", "10.7.0.2");
  return async () => {
    await plane.close();
    await proxy.close();
    await nats.stop();
  };
}, 180_000);

const report = (id: string, role: string, address: string) =>
  plane.operator.report({ id, labels: { role }, addresses: [address] });

const subjectOf = (id: string) => plane.bus.names.registryWorkload(partitionOf(id), id);

/** Commits db's only rule, which names the peers with role=api. */
function commit(action: "allow" | "deny", port: number): Promise<void> {
  const entries = [{ protocol: "tcp", ports: [port] }];
  const rules = [{ name: "api", action, peers: [{ workloads: "role=api" }], entries }];
  const ruleset = { kind: "Ruleset", tier: "admin", priority: 1, scope: "role=db", rules };
  return plane.operator.commit([document("ruleset", "db", ruleset)], `${action} ${port}`);
}

/** Waits until db's policy contains `text`, and returns the policy. */
function policyWith(text: string): Promise<string> {
  const read = async () => (await plane.ringwall(["get", "policy", "db"])).stdout;
  return eventually(`${text} in the policy`, read, (policy) => policy.includes(text), DEADLINE_MS);
}

it("a renderer that was cut off drops a peer whose removal marker has expired", async () => {
  await report("old", "api", "10.7.0.30");
  await report("other", "api", "10.7.0.40");
  await commit("allow", 54321);
  expect(await policyWith("10.7.0.40")).toContain("10.7.0.30");

  proxy.cut();
  await plane.must(["workload", "deregister", "old"]);
  // Replace the marker with one that lasts a second instead of a day.
  const marker = headers();
  for (const [name, value] of Object.entries(purgeHeaders("1s"))) marker.set(name, value);
  const { nc, jsm, names } = plane.bus;
  await nc.request(subjectOf("old"), "", { headers: marker, timeout: DEADLINE_MS });
  await report("later", "api", "10.7.0.50");
  const last = { last_by_subj: subjectOf("old") };
  const stored = () => jsm.streams.getMessage(names.stream("REGISTRY"), last);
  await eventually("the marker's expiry", stored, (found) => found === null, DEADLINE_MS);
  proxy.fix();

  await commit("allow", 54322);
  await policyWith("54322");
  expect(await policyWith("10.7.0.50")).not.toContain("10.7.0.30");
}, 180_000);

it("a workload with an unreadable record is never allowed, and stays denied", {
  tags: "core",
  timeout: 180_000,
}, async () => {
  await report("broken", "api", "10.7.0.60");
  await commit("allow", 54323);
  await policyWith("10.7.0.60");
  await plane.bus.nc.request(subjectOf("broken"), new Uint8Array([255]), { timeout: DEADLINE_MS });
  await report("next", "api", "10.7.0.70");
  expect(await policyWith("10.7.0.70")).not.toContain("10.7.0.60");
  await commit("deny", 54324);
  expect(await policyWith("54324")).toContain("10.7.0.60");

  // A new renderer does not know the address, so it waits for the workload to register again.
  await plane.stop(["renderer"]);
  await plane.startAll();
  const isHeld = (problems: readonly string[]) => problems.join().includes("record of broken");
  await eventually("the hold", () => plane.problems(), isHeld, DEADLINE_MS);
  await report("broken", "api", "10.7.0.60");
  await commit("allow", 54325);
  expect(await policyWith("54325")).toContain("10.7.0.60");
});
