/** Followed routes, from the renderer's engine through the agent's chains to real calls of pods. */

import { Peer } from "@ringwall/devenv";
import { renderPolicies } from "@ringwall/engine/testing";
import {
  followedRoute,
  NAMESPACE_LABEL,
  type RouteSpec,
  type WorkloadSpec,
} from "@ringwall/policy";
import { Protocol } from "@ringwall/wire";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import {
  ADDRESSES,
  GUESTS,
  GuestLab,
  type Name,
  tableOf,
} from "../../../support/kernel/guest-lab.ts";
import { deviations } from "../../../support/kernel/route-fleet.ts";
import { kernelSuite } from "../kernel-suite.ts";

const [PAYMENTS, STABLE, CANARY] = ["pay/payments", "pay/stable", "pay/canary"];
const CLUSTER_IPS = ["10.96.0.9", "fd96::9"] as const;
const PROTOCOLS = ["tcp", "udp"] as const;
const CALLERS = ["routed1", "bridged1"] as const;
/** Pods dial 443, the backends' port is 80, and their pods listen on 8080. No route names 9000. */
const [DIALLED, BACKEND, TARGET, OTHER] = [443, 80, 8080, 9000];
/** Only a call that is dropped takes this long. */
const TIMEOUT_MS = 20_000;

/** Sends what no route takes to `far`, which stands for the endpoints of kube-proxy. */
const KUBE_PROXY = `table inet kube_proxy {
  chain services {
    type nat hook prerouting priority -100
    ip daddr ${CLUSTER_IPS[0]} meta l4proto { tcp, udp } dnat ip to ${ADDRESSES.far[0]}:${TARGET}
    ip6 daddr ${CLUSTER_IPS[1]} meta l4proto { tcp, udp } dnat ip6 to [${ADDRESSES.far[1]}]:${TARGET}
  }
}`;

function pod(id: Name, service?: string, families = 2): WorkloadSpec {
  const backendPorts = [Protocol.TCP, Protocol.UDP].map((protocol) => ({
    protocol,
    servicePort: BACKEND,
    port: TARGET,
  }));
  const row = { port: TARGET, ports: [TARGET], portClasses: { [TARGET]: 2 }, backendPorts };
  return {
    id,
    host: "node",
    labels: { [NAMESPACE_LABEL]: "pay" },
    addresses: ADDRESSES[id].slice(0, families),
    rows: service === undefined ? [] : [{ ...row, service, weight: 1, metadata: {} }],
    outbounds: [],
    presence: "live",
    enforced: false,
  };
}

function canaryRoute(stable: number, canary: number): RouteSpec {
  const split = PROTOCOLS.flatMap((protocol) =>
    Object.entries({ [STABLE]: stable, [CANARY]: canary }).map(([service, weight]) => ({
      weight,
      tags: { service },
      port: { dialled: `${protocol}/${DIALLED}`, backend: BACKEND, object: "TCPRoute pay/canary" },
    })),
  );
  return followedRoute("pay", PAYMENTS, split);
}

vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

kernelSuite("a followed route", () => {
  let lab: GuestLab;
  let backend: ReturnType<GuestLab["backend"]>;
  const peers = new Map<Name, Peer>();
  const BOTH = [pod("routed2", STABLE), pod("bridged2", CANARY)];

  beforeAll(async () => {
    lab = await GuestLab.open("followed");
    for (const name of ["node", "far", ...GUESTS] as const) {
      // A refusal over UDP is an ICMP error, and the kernel limits their rate.
      await lab.sh(
        name,
        "nft delete table inet observer",
        "echo 0 | tee /proc/sys/net/ipv4/icmp_ratemask; echo | tee /proc/sys/net/ipv6/icmp/ratemask",
      );
      if (name === "node") continue;
      const ports = PROTOCOLS.map((protocol) => ({ protocol, port: TARGET }));
      peers.set(name, await Peer.start({ name, netns: lab.netns(name), addresses: [] }, ports));
    }
    await lab.nft("node", KUBE_PROXY);
    backend = lab.backend();
    await install(canaryRoute(1, 0), BOTH);
    await backend.extendClusterLease(3_600_000);
  });

  afterAll(async () => {
    for (const peer of peers.values()) await peer[Symbol.asyncDispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  async function install(route: RouteSpec, servers: readonly WorkloadSpec[]): Promise<void> {
    const ports = PROTOCOLS.flatMap((protocol) =>
      [DIALLED, OTHER].map((port) => `${protocol}/${port}`),
    );
    const clusterServices = [{ name: PAYMENTS, addresses: CLUSTER_IPS, ports }];
    const policies = renderPolicies(
      {
        rulesets: [],
        services: [],
        addressGroups: [],
        inventory: [],
        routes: [route],
        clusterServices,
      },
      [...CALLERS.map((name) => pod(name)), ...servers],
    );
    await backend.install(tableOf(Object.fromEntries(policies), false));
  }

  /** Makes calls from both callers, and returns the distinct lists of outcomes that they got. */
  async function outcomes(
    addresses: readonly string[] = CLUSTER_IPS,
    port = DIALLED,
    protocols: readonly (typeof PROTOCOLS)[number][] = PROTOCOLS,
  ): Promise<string[]> {
    const calls = CALLERS.flatMap((name) =>
      protocols.flatMap((protocol) =>
        addresses.map((address) =>
          peers.get(name)?.spread({ protocol, address, port }, 40, 1, TIMEOUT_MS),
        ),
      ),
    );
    const counts = await Promise.all(calls);
    return [
      ...new Set(
        counts.map((each) =>
          Object.keys(each ?? {})
            .sort()
            .join(),
        ),
      ),
    ];
  }

  it("splits one port between the backends' target ports, and leaves the others alone", async () => {
    await install(canaryRoute(1, 1), BOTH);
    expect(await outcomes()).toEqual(["bridged2,routed2"]);
    expect(await outcomes(CLUSTER_IPS, OTHER)).toEqual(["far"]);
  });

  it("refuses the share of a backend without endpoints, in each family by itself", async () => {
    await install(canaryRoute(1, 1), [pod("routed2", STABLE), pod("bridged2", CANARY, 1)]);
    expect(await outcomes([CLUSTER_IPS[0]])).toEqual(["bridged2,routed2"]);
    expect(await outcomes([CLUSTER_IPS[1]])).toEqual(["refused,routed2"]);
  });

  it("gives a UDP socket the same endpoint after each reset of its flow", async () => {
    const canaries = [pod("bridged2", CANARY), pod("far", CANARY)];
    await install(canaryRoute(1, 1), [pod("routed2", STABLE), ...canaries]);
    for (const address of CLUSTER_IPS) {
      const ask = async () => {
        await lab.sh("node", "conntrack -F");
        const sockets = Array.from(
          { length: 200 },
          (_, at) =>
            ({ protocol: "udp", address, port: DIALLED, sourcePort: 20_000 + at }) as const,
        );
        const answers = [];
        // A burst of datagrams would overflow the queue of an unresolved neighbour.
        for (const socket of sockets)
          answers.push(...(await peers.get("routed1").tryAll([socket], TIMEOUT_MS)));
        return answers.map(({ name }) => name);
      };
      const first = await ask();
      const counts = Object.fromEntries(
        [...Map.groupBy(first, String)].map(([name, all]) => [name, all.length]),
      );
      expect(deviations(counts, { routed2: 0.5, bridged2: 0.25, far: 0.25 })).toEqual([]);
      for (let reset = 0; reset < 3; reset += 1) expect(await ask()).toEqual(first);
    }
  });

  it("refuses all calls if no endpoint or no weight is left", async () => {
    await install(canaryRoute(1, 1), []);
    expect(await outcomes()).toEqual(["refused"]);
    await install(canaryRoute(0, 0), BOTH);
    expect(await outcomes()).toEqual(["refused"]);
  });

  it("fails no call while the weight moves from the stable Service to the canary", async () => {
    await install(canaryRoute(100, 0), BOTH);
    let isMoving = true;
    const seen = new Set<string>();
    const calling = (async () => {
      for (let round = 0; isMoving && round < 2_000; round += 1) {
        // A UDP reply that is on its way is lost when its endpoint leaves, as with kube-proxy.
        for (const list of await outcomes(CLUSTER_IPS, DIALLED, ["tcp"]))
          for (const outcome of list.split(",")) seen.add(outcome);
      }
    })();
    for (const canary of [1, 50, 99, 100, 0, 100])
      await install(canaryRoute(100 - canary, canary), BOTH);
    isMoving = false;
    await calling;
    expect([...seen].filter((name) => name !== "routed2" && name !== "bridged2")).toEqual([]);
    expect(await outcomes()).toEqual(["bridged2"]);
  });
});
