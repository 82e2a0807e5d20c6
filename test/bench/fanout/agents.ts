/** Hosts the agents of the fanout benchmark: real sessions, policies in memory. */

import { fromBinary } from "@bufbuild/protobuf";
import {
  AgentRuntime,
  type AgentTransport,
  natsTransport,
  type PolicyRecord,
} from "@ringwall/agent";
import { MemoryBackend, MemoryStore } from "@ringwall/agent/testing";
import { type Bus, connectBus } from "@ringwall/bus";
import { names } from "@ringwall/streams";
import { AGENT_KEY, accessTo } from "@ringwall/testkit";
import { DownSchema } from "@ringwall/wire";
import { unixMs } from "../../support/timing.ts";
import { Callers } from "./callers.ts";
import { PUSH, workOfHost } from "./host-work.ts";
import { agentId, type Order, plainSubjects, type Report } from "./protocol.ts";

/** Records when each policy is saved. Its acknowledgement is sent in the same event loop turn. */
class TimedStore extends MemoryStore {
  readonly #committed: () => void;

  constructor(committed: () => void) {
    super();
    this.#committed = committed;
  }

  override async save(record: PolicyRecord): Promise<void> {
    await super.save(record);
    this.#committed();
  }
}

const callers = new Callers();
let runtime: AgentRuntime | undefined;
let buses: readonly Bus[] = [];
let agents = 0;
let times: number[] = [];
/** Agents that have received a HelloAck. Undefined while reconnects are not being measured. */
let greeted: Set<string> | undefined;
let wanted = Number.POSITIVE_INFINITY;

function committed(): void {
  times.push(unixMs());
  if (times.length === wanted) {
    wanted = Number.POSITIVE_INFINITY;
    // Let this event loop turn's acknowledgements go out first.
    setImmediate(() => say({ kind: "times", times }));
  }
}

async function start(order: Extract<Order, { kind: "start" }>): Promise<void> {
  const { url, connections, records = false } = order;
  agents = order.agents;
  const access = await accessTo(url, "agents");
  buses = await Promise.all(
    Array.from({ length: connections }, (_, index) =>
      connectBus({ ...access, name: `bench-agents-${index}` }),
    ),
  );
  const subjects = names();
  runtime = new AgentRuntime({
    agentVersion: "bench",
    subjects: (workload) => subjects.agent(AGENT_KEY, workload),
  });
  for (let index = 0; index < agents; index += 1) {
    const store = new TimedStore(committed);
    await runtime.add({
      workload: agentId(index),
      store,
      backend: new MemoryBackend(),
      ...(records ? { flows: callers.flows() } : {}),
    });
  }
}

/**
 * Answers each agent's baseline messages with an acknowledgement, either prebuilt or after a host's
 * work.
 */
async function plain(): Promise<void> {
  const answer = workOfHost(PUSH);
  for (let index = 0; index < agents; index += 1) {
    const nc = buses[index % buses.length]?.nc;
    const bare = plainSubjects("bare", index);
    const applied = plainSubjects("applied", index);
    nc?.subscribe(bare.down, { callback: () => nc.publish(bare.up, answer) });
    nc?.subscribe(applied.down, {
      callback: (_error, { data }) => nc.publish(applied.up, workOfHost(data)),
    });
  }
  await Promise.all(buses.map(({ nc }) => nc.flush()));
}

/** Wraps a transport to time each HelloAck while reconnects are being measured. */
function watched(transport: AgentTransport): AgentTransport {
  return {
    ...transport,
    subscribe: (subject, take) =>
      transport.subscribe(subject, (payload) => {
        if (greeted !== undefined) look(payload, greeted);
        take(payload);
      }),
  };
}

function look(payload: Uint8Array, seen: Set<string>): void {
  const { workloadId, body } = fromBinary(DownSchema, payload);
  if (body.case !== "helloAck" || seen.has(workloadId)) return;
  seen.add(workloadId);
  times.push(unixMs());
  if (seen.size === agents) {
    greeted = undefined;
    say({ kind: "times", times });
  }
}

async function take(order: Order): Promise<void> {
  switch (order.kind) {
    case "start":
      await start(order);
      break;
    case "open":
      runtime?.open(buses.map(({ nc }) => watched(natsTransport(nc))));
      break;
    case "callers":
      callers.isNew = order.areNew;
      break;
    case "expect-acks":
      times = [];
      wanted = order.count;
      break;
    case "expect-sessions":
      times = [];
      greeted = new Set();
      break;
    case "reconnect":
      for (const { nc } of buses) void nc.reconnect();
      break;
    case "plain":
      await plain();
      break;
    default:
      order satisfies never;
  }
  say({ kind: "done" });
}

function say(report: Report): void {
  process.send?.(report);
}

process.on("message", (order) => {
  // String messages are for probe.mjs. All others are the benchmark's `Order` objects.
  if (typeof order !== "string") void take(order as Order);
});
process.channel?.ref();
process.on("disconnect", () => process.exit(0));
