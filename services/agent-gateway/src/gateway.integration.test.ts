import { create, toBinary } from "@bufbuild/protobuf";
import { headers } from "@nats-io/nats-core";
import { AgentRuntime, natsTransport } from "@ringwall/agent";
import { MemoryBackend, MemoryStore } from "@ringwall/agent/testing";
import {
  api,
  type Bus,
  connectBus,
  type RunningService,
  serviceOptions,
  startService,
  watch,
} from "@ringwall/bus";
import { bodyDigest, canonical, withVersion } from "@ringwall/rendered";
import { AGENT_KEY, accessTo, eventually, type NatsServer, startNats } from "@ringwall/testkit";
import {
  AgentState,
  EnforcementMode,
  Protocol,
  ResolvedRuleSchema,
  StatusReason,
  type VersionEvent,
  type WorkloadPolicy,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { createGateway } from "./gateway.ts";
import {
  advance,
  batch,
  body,
  commit,
  type Entry,
  epoch,
  inputsAt,
  registered,
  stored,
} from "./testing/records.ts";

const W = "web-1";
const A = body("10.0.0.1/32");
const B = body("10.0.0.2/32");

let server: NatsServer;
let bus: Bus;
let gateways: RunningService[];
let hosts: AgentRuntime[];

beforeEach(async () => {
  server = await startNats();
  gateways = [];
  hosts = [];
  bus = await connectBus({ ...server.access, name: "test" });
});

afterEach(async () => {
  await Promise.all(hosts.map((host) => host.stop()));
  await Promise.all(gateways.map((gateway) => gateway.stop()));
  await bus.close();
  await server.stop();
});

async function startGateway(instance: string, heartbeatMs = 1000): Promise<RunningService> {
  const gateway = await startService({
    createsStreams: true,
    service: "agent-gateway",
    description: "test",
    options: {
      ...serviceOptions([...server.flags, "--instance", instance], {}),
      own: { heartbeatMs },
    },
    agentsNatsUrl: () => "",
    create: createGateway,
    logDestination: { write: () => undefined },
  });
  gateways.push(gateway);
  return gateway;
}

async function append(...entries: Entry[]): Promise<void> {
  for (const { subject, payload, headers: plain } of entries) {
    const wire = headers();
    for (const [name, value] of Object.entries(plain ?? {})) wire.set(name, value);
    const answer = await bus.nc.request(subject, payload, { headers: wire, timeout: 5000 });
    const ack = answer.json<{ error?: { description: string } }>();
    if (ack.error !== undefined) throw new Error(ack.error.description);
  }
}

/** A control plane with one commit and version 1 of a workload. */
async function seed(policy: WorkloadPolicy, workload = W): Promise<void> {
  await append(
    commit("rw", 1),
    registered("rw", workload),
    ...stored("rw", policy),
    epoch("rw", 1n, { inputs: inputsAt(1) }),
    advance("rw", workload, undefined, { version: 1, policy }),
  );
}

async function startAgent(workload = W, url = server.url) {
  const connection = await connectBus({ ...(await accessTo(url, "agents")), name: "agent" });
  const host = new AgentRuntime({
    agentVersion: "test",
    subjects: (id) => bus.names.agent(AGENT_KEY, id),
  });
  const backend = new MemoryBackend();
  const agent = await host.add({ workload, store: new MemoryStore(), backend });
  host.open([natsTransport(connection.nc)]);
  hosts.push(host);
  return { agent, backend, connection };
}

async function list() {
  const { workloads } = await api(bus).call(
    "status.list",
    {},
    // A busy machine needs a long time for a 20 MiB snapshot.
    { timeoutMs: 30_000 },
  );
  return workloads;
}

const stateOf = async (workload = W) =>
  (await list()).find((status) => status.workload === workload)?.state;

const ready = (gateway: RunningService) =>
  eventually("gateway is ready", () => gateway.problems().length === 0);

describe("a gateway on a real nats-server", () => {
  it("delivers the head and each later version to an agent, and notifies watchers", async () => {
    const gateway = await startGateway("gw1");
    await seed(A);
    await ready(gateway);
    const events: VersionEvent[] = [];
    const stop = new AbortController();
    const watching = (async () => {
      for await (const { body: said } of watch(bus, "version.watch", {
        request: (inbox) => ({ inbox }),
        signal: stop.signal,
      })) {
        if (said.case === "versions") events.push(...said.value.events);
      }
    })();
    const { agent, backend } = await startAgent();
    await eventually("agent has version 1", () => agent.status.version === 1n);
    await append(
      ...stored("rw", B),
      advance("rw", W, { version: 1, policy: A }, { version: 2, policy: B }),
    );
    await eventually("agent has version 2", () => agent.status.version === 2n);
    expect(backend.policy).toEqual(withVersion(B, 2n));
    expect(await eventually("synced", stateOf, (state) => state === AgentState.SYNCED)).toBe(
      AgentState.SYNCED,
    );
    await eventually("the watch told of step and ack", () => events.length >= 3);
    expect(events.map(({ ack, toVersion, changes }) => ({ ack, toVersion, changes }))).toEqual([
      { ack: "APPLIED", toVersion: 1n, changes: [] },
      {
        ack: "",
        toVersion: 2n,
        changes: ["add peers web/tcp +10.0.0.2/32", "remove peers web/tcp -10.0.0.1/32"],
      },
      { ack: "APPLIED", toVersion: 2n, changes: [] },
    ]);
    stop.abort();
    await watching;
  });

  it("marks a stopping agent OFFLINE at once, even if its connection closes immediately", async () => {
    // With this heartbeat interval, a heartbeat timeout would take longer than the test waits.
    const gateway = await startGateway("gw1", 60_000);
    await seed(A);
    await ready(gateway);
    const { connection } = await startAgent();
    await eventually("the agent has its policy", stateOf, (state) => state === AgentState.SYNCED);
    await hosts.pop()?.stop();
    await connection.close();
    await eventually("the agent is off", stateOf, (state) => state === AgentState.OFFLINE);
  });

  it("resumes delivery after the server is killed and restarted", async () => {
    const gateway = await startGateway("gw1");
    await seed(A);
    const { agent } = await startAgent();
    await eventually("agent has version 1", () => agent.status.version === 1n);
    await server.kill();
    await server.restart();
    await eventually("bus is back", () => bus.connected);
    await append(
      ...stored("rw", B),
      advance("rw", W, { version: 1, policy: A }, { version: 2, policy: B }),
    );
    await eventually("agent has version 2", () => agent.status.version === 2n);
    expect(gateway.problems()).toEqual([]);
  });

  it("enters the held state when the store is wiped, and the agent keeps its policy", async () => {
    const gateway = await startGateway("gw1");
    await seed(A);
    const { agent, backend } = await startAgent();
    await eventually("agent has version 1", () => agent.status.version === 1n);
    await server.kill();
    await server.wipe();
    await server.restart();
    await bus.whenConnected(60_000);
    await eventually(
      "gateway says held",
      () => gateway.problems(),
      (problems) => problems.some((problem) => problem.includes("CONFIG has no commit")),
    );
    await append(
      commit("rw", 1),
      registered("rw", W),
      ...stored("rw", B),
      epoch("rw", 2n, { inputs: { ...inputsAt(1), generation: inputsAt(1).generation - 1n } }),
    );
    await eventually("agent is listed", stateOf, (state) => state !== undefined);
    expect(agent.status.version).toBe(1n);
    expect(bodyDigest(backend.policy)).toBe(bodyDigest(A));
  });

  it("sends a snapshot of 20 MiB in chunks and has it acknowledged", async () => {
    const peers = Array.from({ length: 65_536 }, (_unused, index) => {
      const [high, low] = [(index >> 8).toString(16), (index & 255).toString(16)];
      return `2001:db8:${high}:${low}:1111:2222:3333:4444/128`;
    });
    const set = body(...peers).inboundRules[0]?.peerCidrs ?? [];
    const inboundRules = Array.from({ length: 9 }, (_unused, index) =>
      create(ResolvedRuleSchema, {
        ruleId: `rule-${index}/tcp`,
        peerCidrs: set,
        ports: [],
        protocol: Protocol.TCP,
      }),
    );
    const policy = canonical(
      create(WorkloadPolicySchema, { mode: EnforcementMode.ENFORCED, inboundRules }),
    );
    expect(toBinary(WorkloadPolicySchema, policy).length).toBeGreaterThan(20 * 1024 * 1024);
    await startGateway("gw1");
    await seed(policy);
    const { agent } = await startAgent();
    await eventually("agent has it", () => agent.status.version === 1n, Boolean, 120_000);
    // On a busy machine the agent blocks this process until the server closes its connections,
    // and the next request is lost.
    const state = () => stateOf().catch(String);
    await eventually("synced", state, (value) => value === AgentState.SYNCED, 120_000);
  }, 300_000);
});

describe("two gateways", () => {
  it("both report the status of an agent that is connected to one of them", async () => {
    const first = await startGateway("gw1");
    await seed(A);
    const second = await startGateway("gw2");
    await ready(first);
    await ready(second);
    const { agent } = await startAgent();
    await eventually("agent has version 1", () => agent.status.version === 1n);
    let agreed = 0;
    await eventually(
      "whoever is asked says that the one agent has the head",
      async () => {
        const answer = await api(bus).call("status.convergence", { configSequence: 1n });
        agreed = answer.agents === 1 && answer.acked === 1 ? agreed + 1 : 0;
        return agreed > 20;
      },
      Boolean,
    );
    expect((await list()).map(({ gateway, state }) => ({ gateway, state }))).toEqual([
      { gateway: agent.status.gateway, state: AgentState.SYNCED },
    ]);
  });

  it("send an agent's acknowledgement to every watcher", async () => {
    const first = await startGateway("gw1");
    await seed(A);
    await ready(first);
    await ready(await startGateway("gw2"));
    const stop = new AbortController();
    // Any gateway may answer a watch: of eight, both answer some.
    const acks = Array.from({ length: 8 }, (): string[] => []);
    let following = 0;
    const watching = acks.map(async (seen) => {
      const request = (inbox: string) => ({ inbox });
      for await (const { body: said } of watch(bus, "version.watch", {
        request,
        signal: stop.signal,
      })) {
        if (said.case === "endOfSnapshot") following += 1;
        if (said.case !== "versions") continue;
        seen.push(...said.value.events.map(({ ack, toVersion }) => `${ack} ${toVersion}`));
      }
    });
    await eventually("everybody watches", () => following === acks.length);
    await startAgent();
    await eventually(
      "everybody sees the acknowledgement",
      () => acks,
      (all) => all.every((seen) => seen.length > 0),
    );
    expect(new Set(acks.flat())).toEqual(new Set(["APPLIED 1"]));
    stop.abort();
    await Promise.all(watching);
  });

  it("fail an agent over when its gateway stops", async () => {
    const first = await startGateway("gw1");
    await seed(A);
    const { agent } = await startAgent();
    await eventually("agent has version 1", () => agent.status.version === 1n);
    const second = await startGateway("gw2");
    await ready(second);
    await first.stop();
    gateways = gateways.filter((gateway) => gateway !== first);
    await eventually("gw2 owns the session", () => agent.status.gateway === "gw2");
    await append(
      ...stored("rw", B),
      advance("rw", W, { version: 1, policy: A }, { version: 2, policy: B }),
    );
    await eventually("agent has version 2", () => agent.status.version === 2n);
  });

  it("keep the first of two agents with one id, and report the second", async () => {
    await startGateway("gw1");
    await startGateway("gw2");
    await seed(A);
    const one = await startAgent();
    await eventually("the first has version 1", () => one.agent.status.version === 1n);
    const two = await startAgent();
    await eventually("the copy is reported", async () =>
      (await list()).some(({ reason }) => reason === StatusReason.DUPLICATE),
    );
    await append(batch("rw", { inputs: inputsAt(1) }));
    await append(
      ...stored("rw", B),
      advance("rw", W, { version: 1, policy: A }, { version: 2, policy: B }),
    );
    await eventually("the first has version 2", () => one.agent.status.version === 2n);
    expect(two.agent.status).toMatchObject({ phase: "dialling", duplicate: true });
    expect(two.agent.status.version).toBeLessThan(2n);
  });
});
