import { type FleetSnapshot, readFleet } from "@ringwall/client";
import type { Attempt, Counts } from "@ringwall/devenv";
import { assignVirtualAddresses } from "@ringwall/routes";
import { eventually } from "@ringwall/testkit";
import { MAIN, NODE } from "../cli/command.ts";
import { DEADLINE_MS, Lab } from "../lab/lab.ts";
import { PatientOperator } from "../plane/patient-operator.ts";
import { awaitConvergence } from "./convergence.ts";
import { EDITION_TAG } from "./route-annotations.ts";
import { RouteGuest, type RouteGuestOptions } from "./route-guest.ts";
import { RouteHost, type RouteHostOptions } from "./route-host.ts";

export const API = "shop/api";
/** The CLI, for a script that runs on a host. */
export const RINGWALL: string = `${NODE} ${MAIN}`;

/** Enforces every host, and lets all talk to each other, and makes `shop/api` an outbound of `role=web`. */
export const BASE_DOCUMENTS = `kind: Inventory
name: enforced
selector: role=web|api
mode: enforced
---
kind: Inventory
name: calls
selector: role=web
outbounds: [shop/api]
---
kind: Ruleset
name: api
scope: role=web|api
rules: [{ peers: [{ workloads: role=web|api }], entries: [{ protocol: any }] }]
`;

/** Returns a route from `shop/web` to `shop/api`, with a weight for each version. */
export function canaryRoute(weights: Readonly<Record<string, number>>): string {
  return JSON.stringify({
    kind: "TrafficRoute",
    namespace: "shop",
    name: "canary",
    sources: [{ service: "shop/web" }],
    destinations: [{ service: API }],
    split: Object.entries(weights).map(([version, weight]) => ({
      weight,
      tags: { service: API, version },
    })),
  });
}

/** Returns a call to the virtual address of a service. */
export function serviceCall(
  service: string,
  port: number,
  protocol: "tcp" | "udp" = "tcp",
  family: 4 | 6 = 4,
): Attempt {
  const address = assignVirtualAddresses([service]).get(service)?.[`v${family}`] ?? "";
  return { protocol, address, port };
}

/** Returns a call to the virtual address of `shop/api`. */
export function apiCall(port: number, protocol: "tcp" | "udp" = "tcp", family: 4 | 6 = 4): Attempt {
  return serviceCall(API, port, protocol, family);
}

/**
 * Lists where counts differ from shares by more than chance allows: five standard deviations, and a few
 * calls for the skew of small shares. A name without a share must have no call.
 */
export function deviations(counts: Counts, shares: Readonly<Record<string, number>>): string[] {
  const total = Object.values(counts).reduce((sum, count) => sum + count, 0);
  return Object.keys({ ...counts, ...shares }).flatMap((name) => {
    const [count, share] = [counts[name] ?? 0, shares[name] ?? 0];
    const slack = share === 0 ? 0 : 3 + 5 * Math.sqrt(total * share * Math.max(0, 1 - share));
    const isClose = Math.abs(count - total * share) <= slack;
    return isClose ? [] : `${name}: ${count} of ${total} calls, for a share of ${share}`;
  });
}

/** A lab whose hosts serve and call through routes. */
export class RouteFleet extends Lab {
  readonly hosts: RouteHost[] = [];

  /** Admits and starts a host. The first has the addresses 10.1.0.1 and, if it asks, fd00:1::1. */
  async add(name: string, options: RouteHostOptions): Promise<RouteHost> {
    const number = this.hosts.length + 1;
    const addresses = [`10.1.0.${number}/16`, ...(options.hasV6 ? [`fd00:1::${number}/64`] : [])];
    const role = options.service?.split(/[/,]/)[1] ?? "hv";
    await this.admit(name, `${options.isNode ? "--node " : ""}role=${role}`);
    const namespace = await this.net.addHost(name, addresses);
    const host = this.use(new RouteHost(namespace, this.file(name), options));
    await host.start();
    this.hosts.push(host);
    return host;
  }

  /** Admits and starts a guest. Its host needs `hasGuests` and `hasV6`. Add all hosts first. */
  async addGuest(host: RouteHost, name: string, options: RouteGuestOptions): Promise<RouteGuest> {
    const number = this.hosts.indexOf(host) + 1;
    await this.admit(name, `role=${options.role}`, host.name);
    const subnet = 30 + number;
    for (const other of this.hosts.filter((each) => each !== host)) {
      await other.sh(`ip route replace 10.${subnet}.0.0/16 via 10.1.0.${number}
        ${other.options.hasV6 ? `ip route replace fd00:${subnet}::/32 via fe80::${number} dev eth0` : ""}`);
    }
    await host.sh(`ip address replace fe80::${number}/64 dev eth0 nodad`);
    return this.use(
      await RouteGuest.start(await this.net.addHost(name, []), host, subnet, options),
    );
  }

  snapshot(): Promise<FleetSnapshot> {
    return readFleet(new PatientOperator(this.plane.bus));
  }

  /** Waits until the registry has the annotations of every running agent, and each has its policy. */
  async settle(): Promise<void> {
    const running = this.hosts.flatMap((host) =>
      host.isAgentRunning ? [host, ...host.guests] : [],
    );
    const unreported = async () => {
      const { records } = await this.snapshot();
      return running.flatMap(({ name, edition, options }) => {
        const { rows = [], addresses = [], silence } = records.get(name) ?? {};
        if (options.service === undefined) return addresses.length > 0 ? [] : name;
        const isCurrent = rows.every(({ metadata }) => metadata[EDITION_TAG] === edition);
        return rows.length > 0 && isCurrent && silence === undefined ? [] : name;
      });
    };
    await eventually("the annotations", unreported, ({ length }) => length === 0, DEADLINE_MS);
    await awaitConvergence(
      this.plane,
      running.map(({ name }) => name),
    );
  }

  /**
   * Waits until `get endpoints` shows these states, and the callers have the routes that follow.
   * Name the service if the workloads have several.
   */
  async untilHealth(states: Readonly<Record<string, string>>, service?: string): Promise<void> {
    const differing = async () => {
      const all: readonly Record<"workload" | "service" | "health", string>[] = (
        await this.json("get endpoints")
      ).endpoints;
      const rows = all.filter((row) => service === undefined || row.service === service);
      const found = new Map(rows.map(({ workload, health }) => [workload, health]));
      return Object.keys(states).flatMap((id) =>
        found.get(id) === states[id] ? [] : `${id} is ${found.get(id)}`,
      );
    };
    await eventually(JSON.stringify(states), differing, ({ length }) => length === 0, DEADLINE_MS);
    await this.settle();
  }

  /** Returns each workload's share of a call, by `explain route`. */
  async explained(caller: RouteHost | RouteGuest, call: Attempt): Promise<Record<string, number>> {
    return (await this.explain(caller, API))(call);
  }

  /** Runs `explain route` once. The result gives each workload's share of any call to the service. */
  async explain(
    caller: RouteHost | RouteGuest,
    service: string,
  ): Promise<(call: Attempt) => Record<string, number>> {
    const ports: readonly {
      virtualAddress: string;
      protocol: string;
      servicePort: number;
      endpoints: readonly { workload: string; share: number }[];
    }[] = (await this.json(`explain route ${caller.name} ${service}`)).ports;
    return (call) => {
      const dialled = ports.find(
        ({ virtualAddress, protocol, servicePort }) =>
          virtualAddress === call.address &&
          protocol === call.protocol &&
          servicePort === call.port,
      );
      const shares: Record<string, number> = {};
      for (const { workload, share } of dialled?.endpoints ?? [])
        shares[workload] = (shares[workload] ?? 0) + share;
      return shares;
    };
  }
}

/** Makes some hundred calls a second while `work` runs. Returns how often each outcome or name came. */
export async function callsDuring(
  caller: RouteHost | RouteGuest,
  call: Attempt,
  work: () => Promise<unknown>,
): Promise<Counts> {
  const counts: Record<string, number> = {};
  let isDone = false;
  const calling = (async () => {
    while (!isDone) {
      const some = await caller.peer.spread(call, 4, 4, 20_000);
      for (const [name, count] of Object.entries(some)) counts[name] = (counts[name] ?? 0) + count;
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
  })();
  try {
    await work();
  } finally {
    isDone = true;
    await calling;
  }
  return counts;
}
