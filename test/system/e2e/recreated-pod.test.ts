import { AgentRuntime, MemoryGuestBackend, natsTransport, TableEnforcer } from "@ringwall/agent";
import { MemoryBackend, MemoryGuestStore, MemoryStore } from "@ringwall/agent/testing";
import { api, connectBus } from "@ringwall/bus";
import { names, partitionOf } from "@ringwall/streams";
import { AGENT_KEY, accessTo, eventually } from "@ringwall/testkit";
import { WorkloadSource } from "@ringwall/wire";
import { expect, it, onTestFinished, vi } from "vitest";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { rules } from "../../support/plane/estate.ts";

const NODE = "node-1";
const POD = "db-0";

it("gives each instance of a recreated pod its own policy", {
  tags: "core",
  timeout: 180_000,
}, async () => {
  const plane = await ControlPlane.start();
  onTestFinished(() => plane[Symbol.asyncDispose]());
  await plane.must(["workload", "admit", NODE, "role=node", "--node", "--key", AGENT_KEY]);
  await plane.must(["apply", "-f", "-"], rules(5432));

  const adapter = await connectBus({ ...plane.nats.access, name: "adapter" });
  const bus = await connectBus({ ...(await accessTo(plane.nats.url, "agents")), name: NODE });
  const enforcer = new TableEnforcer({ backend: new MemoryGuestBackend(), source: "registry" });
  const applied = vi.spyOn(enforcer, "apply");
  const runtime = new AgentRuntime({
    agentVersion: "test",
    subjects: (workload) => names().agent(AGENT_KEY, workload),
  });
  onTestFinished(async () => {
    await runtime.stop();
    await Promise.all([enforcer.stop(), bus.close(), adapter.close()]);
  });
  const guests = { enforcer, store: new MemoryGuestStore() };
  await runtime.add({
    workload: NODE,
    store: new MemoryStore(),
    backend: new MemoryBackend(),
    guests,
  });
  runtime.open([natsTransport(bus.nc)]);

  /** Each instance that the node has had a policy for, with the port that the policy opens. */
  const history = () => {
    const pods = applied.mock.calls.flatMap(([list]) => list.guests.get(POD) ?? []);
    const portOf = ({ body }: (typeof pods)[number]) =>
      body.policy.inboundRules[0]?.ports[0]?.start;
    return [...new Set(pods.map((pod) => `${pod.instance}: ${portOf(pod)}`))];
  };
  const roles = ["db", "db", "web", "db"];
  for (const [index, role] of roles.entries()) {
    const instance = `uid-${index}`;
    const pod = { id: POD, source: WorkloadSource.KUBERNETES, host: NODE, instance };
    const report = { ...pod, labels: { app: "shop", role } };
    const answer = await api(adapter).call("workload.report", report, {
      partition: partitionOf(POD),
    });
    expect(answer.error).toBeUndefined();
    await eventually(instance, history, (seen) => seen.length > index, 60_000);
  }
  expect(history()).toEqual(["uid-0: 5432", "uid-1: 5432", "uid-2: 443", "uid-3: 5432"]);
  await plane.synced(2);
});
