/** Runs the agents of many nodes: real sessions and connections, with rules and state in memory. */
import { create } from "@bufbuild/protobuf";
import { AgentRuntime, type GuestState, natsTransport, TableEnforcer } from "@ringwall/agent";
import { MemoryBackend, MemoryGuestStore, MemoryStore } from "@ringwall/agent/testing";
import { firstIndex } from "@ringwall/basics";
import { connectBus } from "@ringwall/bus";
import { names } from "@ringwall/streams";
import { AGENT_KEY, accessTo } from "@ringwall/testkit";
import { EnforcementMode, InventoryReportSchema, type ResolvedRule } from "@ringwall/wire";
import { unixMs } from "../timing.ts";
import { Estate, nodeName, PODS_PER_NODE } from "./estate.ts";
import { inboundAllowRules, PeerCheck } from "./peer-check.ts";
import type { Expectation, NodesApi, Request, Response } from "./protocol.ts";
import { WatchedBackend } from "./watched-backend.ts";

/** Checks expectations whenever the agent saves its guests, which directly precedes its acknowledgement. */
class WatchedStore extends MemoryGuestStore {
  updates = 0;
  #guests: GuestState["guests"] = new Map();
  readonly #waiting = new Map<Expectation, (unixMs: number) => void>();

  override async save(state: GuestState): Promise<void> {
    await super.save(state);
    for (const [id, guest] of state.guests) {
      const before = this.#guests.get(id);
      const isSame = before?.version === guest.version && before.epoch === guest.epoch;
      if (!isSame || (before.body !== guest.body && before.body.digest !== guest.body.digest))
        this.updates += 1;
    }
    this.#guests = state.guests;
    this.#check();
  }

  reach(expectation: Expectation): Promise<number> {
    return new Promise((resolve) => {
      if (this.#meets(expectation)) resolve(unixMs());
      else this.#waiting.set(expectation, resolve);
    });
  }

  #check(): void {
    for (const [expectation, resolve] of this.#waiting) {
      if (!this.#meets(expectation)) continue;
      this.#waiting.delete(expectation);
      resolve(unixMs());
    }
  }

  #meets({ idPrefix, count, admits }: Expectation): boolean {
    const matches = ({ peerCidrs, ports }: ResolvedRule) =>
      ports[0]?.start === admits?.port && (!admits?.peer || hasPeer(peerCidrs, admits.peer));
    let found = 0;
    for (const [id, { body }] of this.#guests) {
      if (!id.startsWith(idPrefix)) continue;
      if (admits === undefined || inboundAllowRules(body.policy).some(matches)) found += 1;
    }
    return found >= count;
  }
}

interface Node {
  readonly runtime: AgentRuntime;
  readonly backend: WatchedBackend;
  readonly store: WatchedStore;
}

const nodes = new Map<number, Node>();
let natsUrl = "";

const api: NodesApi = {
  async start(url, numbers) {
    natsUrl = url;
    for (const number of numbers) {
      const runtime = new AgentRuntime({
        agentVersion: "bench",
        subjects: (workload) => names().agent(AGENT_KEY, workload),
      });
      const [backend, store] = [new WatchedBackend(), new WatchedStore()];
      const agent = await runtime.add({
        workload: nodeName(number),
        store: new MemoryStore(),
        backend: new MemoryBackend(),
        guests: { enforcer: new TableEnforcer({ backend, source: "registry" }), store },
      });
      // A report tells the control plane what the agent takes.
      agent.report(create(InventoryReportSchema));
      nodes.set(number, { runtime, backend, store });
    }
  },

  async connect() {
    const access = await accessTo(natsUrl, "agents");
    for (const [number, { runtime }] of nodes) {
      const { nc } = await connectBus({ ...access, name: nodeName(number) });
      runtime.open([natsTransport(nc)]);
    }
  },

  async reach(expectations) {
    const times = await Promise.all(
      expectations.map((each) => nodes.get(each.node)?.store.reach(each) ?? Number.NaN),
    );
    return Math.max(...times);
  },

  async awaitInstalled(replacement) {
    const times = [...nodes.values()].map(({ backend }) => backend.awaitInstalled(replacement));
    return Math.max(...(await Promise.all(times)));
  },

  async verify(pods, revisions) {
    const estate = new Estate(pods, revisions);
    for (const [number, { backend }] of nodes) {
      const bound = backend.table?.bindings.size ?? 0;
      if (bound !== PODS_PER_NODE) return `${nodeName(number)} has rules for ${bound} pods`;
    }
    const check = new PeerCheck(estate);
    for (const [number, { backend }] of nodes) {
      for (const slot of estate.slotsOn(number)) {
        const id = estate.workloadId(slot);
        const { workload, rules } = backend.table?.bindings.get(estate.address(slot)) ?? {};
        if (workload !== id || typeof rules !== "object") return `${id} has no policy`;
        if (rules.policy.mode !== EnforcementMode.ENFORCED) return `${id} is not enforced`;
        const problem = check.findProblem(slot, inboundAllowRules(rules.policy));
        if (problem !== "") return `${id} ${problem}`;
      }
    }
    return "";
  },

  async updates() {
    return [...nodes.values()].reduce((sum, { store }) => sum + store.updates, 0);
  },
};

/** A linear search of DNS's peers for each waiting change would stall this process's agents. */
function hasPeer(sorted: readonly string[], peer: string): boolean {
  return sorted[firstIndex(sorted, (each) => each >= peer)] === peer;
}

process.on("message", async (message) => {
  // Strings are for probe.mjs. The benchmark sends only `Request` objects otherwise.
  if (typeof message === "string") return;
  const { id, method, args } = message as Request;
  const result: unknown = await Reflect.apply(api[method], api, args);
  process.send?.({ id, result } satisfies Response);
});
process.on("disconnect", () => process.exit(0));
