/** Routed calls whose only endpoint is the caller's own host, which publishes, redirects or serves the port. */
import { create } from "@bufbuild/protobuf";
import { fullScript } from "@ringwall/nftables";
import type { Canonical } from "@ringwall/rendered";
import { formatEndpoint } from "@ringwall/routes";
import { Protocol, PublishedPortSchema, type WorkloadPolicy } from "@ringwall/wire";
import { beforeAll, expect, it } from "vitest";
import { compileRuleset } from "../../../packages/host/host-table/src/table/compile.ts";
import { type Call, expectCalls, serve } from "./echo-calls.ts";
import { ADDRESSES, BRIDGE, type Machines, type Name, peersOf } from "./guest-lab.ts";
import { EVERYBODY, type OrderedText, withOrdered } from "./ordered-policies.ts";
import { admitting, enforced, type RouteText } from "./policies.ts";
import { denying } from "./quarantine-policies.ts";
import { guestTable } from "./table-layouts.ts";

export const VIRTUAL = ["240.0.0.1", "fd5e:956f:5b7e::1"] as const;
/** The host's ports. The route offers each as it is, and mapped from the port that is 8,000 lower. */
export const PORTS = { published: 8080, redirected: 8081, served: 8082 } as const;
/** The ports behind the first two. */
export const INNER = { published: 7000, redirected: 7001 } as const;
export const mapped = (port: number): number => port - 8000;

const ALL_PORTS = Object.values(PORTS);
const PROTOCOLS = ["tcp", "udp"] as const;

/** Returns a route with these machines as its endpoints. */
export function routeTo(...names: readonly Name[]): RouteText {
  const endpoints = names
    .flatMap((name) => ADDRESSES[name])
    .flatMap((address) =>
      PROTOCOLS.flatMap((protocol) =>
        ALL_PORTS.flatMap((port) =>
          [port, mapped(port)].map((servicePort) =>
            formatEndpoint({ protocol, family: 4, address, port, servicePort }),
          ),
        ),
      ),
    );
  const splits = [{ key: "", weight: 1, endpoints }];
  return { outbound: "shop/api", v4: VIRTUAL[0], v6: VIRTUAL[1], splits };
}

/** Returns inbound or outbound rules for TCP and UDP. */
export function rulesFor(
  [direction, tier, action]: readonly [OrderedText[0], OrderedText[1], OrderedText[2]],
  ports: readonly number[],
  peers: readonly string[] = EVERYBODY,
): OrderedText[] {
  return ports.flatMap((port) =>
    PROTOCOLS.map((name): OrderedText => [direction, tier, action, `${name}/${port}`, peers]),
  );
}

export const ALLOW = ["in", "ordinary", "allow"] as const;
const DENY = ["in", "admin", "deny"] as const;

/** Returns the nft script that publishes a port of `container`, and redirects another. */
export function publishing(container: Name): string {
  const matches = (port: number) => `fib daddr type local meta l4proto { 6, 17 } th dport ${port}`;
  const [v4, v6] = ADDRESSES[container];
  return `table inet engine; delete table inet engine; table inet engine {
    chain ports {
      ${matches(PORTS.published)} dnat ip to ${v4}:${INNER.published}
      ${matches(PORTS.published)} dnat ip6 to [${v6}]:${INNER.published}
      ${matches(PORTS.redirected)} redirect to :${INNER.redirected}
    }
    chain arriving { type nat hook prerouting priority -100; jump ports; }
    chain sent { type nat hook output priority -100; jump ports; }
  }`;
}

/** Returns the direct call to each port, and the two routed ones. */
export function callsTo(from: Name, ...ports: readonly number[]): Call[] {
  return ports.flatMap((port): Call[] => [
    [from, ADDRESSES.node, port],
    [from, VIRTUAL, port],
    [from, VIRTUAL, mapped(port)],
  ]);
}

/** Returns an enforced policy with the route to the node. */
export function calling(...rules: readonly OrderedText[]): Canonical<WorkloadPolicy> {
  return withOrdered(enforced([], [routeTo("node")]), rules);
}

/** Starts the servers and the NAT rules. `bridged2` is the container. */
export async function startServices(lab: Machines): Promise<(() => Promise<unknown>)[]> {
  await lab.sh("node", ...ADDRESSES.far.map((far) => `ip route replace default via ${far}`));
  await lab.nft("node", publishing("bridged2"));
  return [
    await serve(lab, "bridged2", ADDRESSES.bridged2, [INNER.published]),
    await serve(lab, "node", ["127.0.0.1", "::1", ...BRIDGE], [INNER.redirected]),
    await serve(lab, "node", ADDRESSES.node, [PORTS.served]),
  ];
}

interface Scene {
  readonly host: Canonical<WorkloadPolicy>;
  readonly caller?: Canonical<WorkloadPolicy>;
  /** Also lists the container's port, as the follower does. */
  readonly container?: Canonical<WorkloadPolicy>;
  /** False for a host table that knows nothing of these calls, as that of an earlier release. */
  readonly isServing?: boolean;
}

/** Defines the tests. `machines` returns a lab without tables, in which `startServices` has run. */
export function ownEndpointTests(machines: () => Machines): void {
  async function load({ host, caller = calling(), container, isServing = true }: Scene) {
    const lab = machines();
    const own = { ownAddresses: ADDRESSES.node, logPerSecond: 0 };
    const publishedPorts = [Protocol.TCP, Protocol.UDP].flatMap((protocol) =>
      ADDRESSES.node.map((hostAddress) =>
        create(PublishedPortSchema, {
          protocol,
          hostAddress,
          hostPort: PORTS.published,
          port: INNER.published,
          addresses: [...ADDRESSES.bridged2],
        }),
      ),
    );
    const guests = guestTable(
      { routed1: caller, bridged1: caller, bridged2: container ?? "open" },
      { uplinks: ["eth0"], guestBridges: ["cni0"], ...own },
      container && { publishedPorts, networks: [], closedBridges: [], closesNewBridges: false },
    );
    const options = { hasGuests: true, ...(isServing && own) };
    await lab.nft("node", fullScript(compileRuleset(host, options)) + fullScript(guests));
    return lab;
  }
  const published = (from: Name) => callsTo(from, PORTS.published);
  const all = (from: Name) => callsTo(from, ...ALL_PORTS);

  it("reaches published, redirected and served ports, from the host and from its guests", async () => {
    const lab = await load({ host: calling(...rulesFor(ALLOW, ALL_PORTS)) });
    await expectCalls(lab, [...all("node"), ...all("bridged1"), ...published("routed1")]);
  });

  it("applies the host's rules to the endpoint's port, and not to the dialled one", async () => {
    const others = [...ALL_PORTS.map(mapped), INNER.published];
    const lab = await load({
      host: calling(
        ...rulesFor(ALLOW, others),
        ...rulesFor(ALLOW, [PORTS.published], peersOf("routed1")),
      ),
    });
    await expectCalls(lab, published("routed1"), all("bridged1"));
  });

  it("applies a deny rule for the port behind a redirect, and none for the dialled port", async () => {
    const denied = [INNER.redirected, ...ALL_PORTS.map(mapped)];
    const lab = await load({
      host: calling(...rulesFor(DENY, denied), ...rulesFor(ALLOW, ALL_PORTS)),
    });
    const passing = callsTo("bridged1", PORTS.published, PORTS.served);
    await expectCalls(lab, passing, callsTo("bridged1", PORTS.redirected));
  });

  it("applies the caller's outbound rules and the host's quarantine rules", async () => {
    const host = calling(...rulesFor(ALLOW, ALL_PORTS));
    const caller = calling(...rulesFor(["out", "admin", "deny"], [INNER.published]));
    const served = callsTo("bridged1", PORTS.served);
    await expectCalls(await load({ host, caller }), served, published("bridged1"));
    const lab = await load({ host: denying(host, "bridged1") });
    await expectCalls(lab, published("routed1"), all("bridged1"));
  });

  it("leaves a listed container's port to its own rules, after the host's admin tier", async () => {
    const container = calling(...rulesFor(ALLOW, [INNER.published], peersOf("routed1")));
    let lab = await load({ host: admitting(calling()), container });
    await expectCalls(lab, published("routed1"), all("bridged1"));
    lab = await load({ host: admitting(calling(...rulesFor(DENY, [PORTS.published]))), container });
    await expectCalls(lab, published("node"), published("routed1"));
  });

  it("opens no published port beside a host table that does not evaluate mapped calls", async () => {
    const lab = await load({ host: calling(...rulesFor(ALLOW, [PORTS.served])), isServing: false });
    const dropped = callsTo("bridged1", PORTS.published, PORTS.redirected);
    await expectCalls(lab, callsTo("bridged1", PORTS.served), dropped);
    expect(await lab.nft("node", "list chains inet")).not.toContain("mapped_calls");
  });
}

/** Defines the tests for a lab that is thrown away with its processes. */
export function ownEndpointCases(machines: () => Machines): void {
  beforeAll(async () => {
    await startServices(machines());
  });
  ownEndpointTests(machines);
}
