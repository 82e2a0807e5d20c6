// The peer of a wide set is replaced, also after a restart of the node's agent, while its pods keep calling.
import { randomUUID } from "node:crypto";
import { api } from "@ringwall/bus";
import { WIDE_SETS_ID } from "@ringwall/rendered";
import { eventually } from "@ringwall/testkit";
import { expect, it } from "vitest";
import { DEFAULT_OPTIONS } from "../../../services/renderer/src/options.ts";
import { callsDuring, RouteFleet } from "../../support/kernel/route-fleet.ts";
import { RouteGuest } from "../../support/kernel/route-guest.ts";
import { pod } from "../../support/kubernetes/route-objects.ts";
import { startCluster } from "../../support/plane/cluster.ts";
import { kernelSuite } from "./kernel-suite.ts";

const POLL = { timeout: 100_000, interval: 200 };
const IDLE_PODS = DEFAULT_OPTIONS.wideGuests;
/** The node and its pods. Of the two spare monitors, one exists at a time. */
const WORKLOADS = IDLE_PODS + 5;
const PORT = 9100;
const args = ["--pods", "registry"];
const cidrOf = ({ addresses }: RouteGuest) => `${addresses[0]}/32`;

const DOCUMENTS = `kind: Inventory
name: pay
selector: { kubernetes.io/namespace: [pay] }
mode: enforced
---
kind: Ruleset
name: pay
scope: { kubernetes.io/namespace: [pay] }
rules: [{ peers: [{ workloads: { app: [monitor, blue, green] } }], entries: [tcp/${PORT}] }]
`;

kernelSuite("a peer of every pod", () => {
  it("is followed without new versions, and no verdict is wrong meanwhile", async () => {
    await using cluster = await startCluster();
    const { server, environment } = cluster;
    for (const name of ["pay", "ops"]) server.put({ kind: "Namespace", metadata: { name } });
    server.put({ kind: "Node", metadata: { name: "node-1" } });
    const settings = { "control-plane": { environment } };
    await using fleet = await RouteFleet.start({
      plane: { settings },
    });
    const { plane } = fleet;
    const node = await fleet.add("node-1", { isNode: true, agent: { args } });
    await fleet.ringwall("apply -f -", DOCUMENTS);
    const attach = async (name: string) =>
      RouteGuest.start(await fleet.net.addHost(name, []), node, 31, {
        role: name,
        ports: [{ protocol: "tcp", port: PORT }],
      });
    /** Returns a function that deletes the pod. */
    const createPod = (namespace: string, { name, addresses }: RouteGuest) => {
      const metadata = { namespace, name, uid: randomUUID(), labels: { app: name } };
      const object = { ...pod(namespace, name, addresses[0]), metadata };
      server.put(object);
      return () => server.delete(object);
    };
    const db = await attach("db");
    const monitor = await attach("monitor");
    const stranger = await attach("stranger");
    let [spare, former] = [await attach("blue"), await attach("green")];
    createPod("pay", db);
    for (const each of [monitor, stranger]) createPod("ops", each);
    let deleteSpare = createPod("ops", spare);
    const idle = await fleet.net.addHost("idle", []);
    const numbers = Array.from({ length: IDLE_PODS }, (_, at) => at + 1);
    const batch = (lines: (at: number) => string) =>
      `-batch - <<END\n${numbers.map(lines).join("\n")}\nEND`;
    await node.sh(
      `ip ${batch(
        (at) => `link add v-${at} up type veth peer name p-${at} netns ${idle.netns}
        route add 10.31.1.${at} dev v-${at}`,
      )}
      ip -netns ${idle.netns} ${batch((at) => `link set p-${at} up`)}`,
    );
    for (const at of numbers) server.put(pod("pay", `idle-${at}`, `10.31.1.${at}`));
    await plane.synced(WORKLOADS);

    const call = { protocol: "tcp", address: db.addresses[0], port: PORT } as const;
    const policyOf = async (workload: string) => {
      const options = { timeoutMs: POLL.timeout };
      return (await api(plane.bus).call("policy.get", { workload }, options)).policy;
    };
    const peers = async () => (await policyOf("pay_db"))?.inboundRules[0]?.peerCidrs;
    /** Replaces the spare monitor. Returns true if that gave the database a new version. */
    const replaceSpare = async () => {
      const before = await eventually("a policy", () => policyOf("pay_db"), Boolean, POLL.timeout);
      [spare, former] = [former, spare];
      deleteSpare();
      deleteSpare = createPod("ops", spare);
      await expect.poll(peers, POLL).toEqual([monitor, spare].map(cidrOf));
      await expect.poll(() => spare.peer.try(call), POLL).toBe("open");
      await plane.synced(WORKLOADS);
      expect(await former.peer.try(call, 300)).toBe("silent");
      return (await policyOf("pay_db"))?.version !== before?.version;
    };
    expect((await policyOf(WIDE_SETS_ID))?.inboundRules).toHaveLength(1);

    const denied = new Set<string>();
    let isDone = false;
    const probing = (async () => {
      while (!isDone) denied.add(await stranger.peer.try(call, 100));
    })();
    const allowed = await callsDuring(monitor, call, async () => {
      expect(await replaceSpare()).toBe(false);
      await node.stopAgent();
      node.startAgent({ args });
      await plane.synced(WORKLOADS);
      expect(await replaceSpare()).toBe(false);
      expect(await replaceSpare()).toBe(false);
    }).finally(() => {
      isDone = true;
      return probing;
    });
    expect(Object.keys(allowed)).toEqual(["db"]);
    expect([...denied]).toEqual(["silent"]);
  }, 900_000);
});
