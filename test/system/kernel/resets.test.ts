/** Routes with `resetConnections`, and denials, on real connections of a host and its guests. */
import { NftablesBackend, type NftablesBackendOptions } from "@ringwall/agent";
import { inNetns } from "@ringwall/devenv";
import type { Canonical } from "@ringwall/rendered";
import { ProblemKind, type WorkloadPolicy } from "@ringwall/wire";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import {
  CONNTRACK_FAULT,
  FaultyConntrack,
  retryDeferred,
} from "../../support/kernel/deferred-work.ts";
import { ADDRESSES, GuestLab, type Name, tableOf } from "../../support/kernel/guest-lab.ts";
import { EVERYBODY, withOrdered } from "../../support/kernel/ordered-policies.ts";
import { admitting, enforced, type RouteText } from "../../support/kernel/policies.ts";
import { denying, quarantined } from "../../support/kernel/quarantine-policies.ts";
import { WatchedConnections } from "../../support/kernel/watched-connections.ts";
import { kernelSuite } from "./kernel-suite.ts";

type Policy = Canonical<WorkloadPolicy>;

const DB = ["240.0.0.1", "fd5e:956f:5b7e::1"] as const;
const OTHER = ["240.0.0.2", "fd5e:956f:5b7e::2"] as const;
const CLUSTER_IPS = ["10.96.0.9", "fd96::9"];
/** Two endpoints on `far`, and the port that callers dial. */
const [OLD, NEW, SQL] = [5001, 5002, 5432];
/** The node's own port, and one that it publishes for each of two guests. */
const [OWN, TO_ROUTED, TO_BRIDGED] = [80, 8080, 8081];
const RESET = { client: "open reset", server: "open reset" };

const PUBLISHING = `table inet publishing {
  chain ports {
    type nat hook prerouting priority -100
    ${Object.entries({ routed1: TO_ROUTED, bridged1: TO_BRIDGED } as const)
      .flatMap(([guest, port]) => [
        `meta nfproto ipv4 tcp dport ${port} dnat ip to ${ADDRESSES[guest as Name][0]}:${OWN}`,
        `meta nfproto ipv6 tcp dport ${port} dnat ip6 to [${ADDRESSES[guest as Name][1]}]:${OWN}`,
      ])
      .join("\n")}
  }
  chain own {
    type nat hook output priority -100
    meta nfproto ipv4 tcp dport ${TO_ROUTED} dnat ip to ${ADDRESSES.routed1[0]}:${OWN}
  }
  chain sources {
    type nat hook postrouting priority 100
    oifname "eth0" ip saddr ${ADDRESSES.bridged1[0]} masquerade
  }
}`;

function route(ports: readonly number[], more: Partial<RouteText> = {}, key = "all"): RouteText {
  const [v4, v6] = ADDRESSES.far;
  const endpoints = ports.flatMap((port) => [
    `tcp/${v4}:${port}@${SQL}`,
    `tcp/[${v6}]:${port}@${SQL}`,
  ]);
  const splits = [{ key, weight: key.length, endpoints }];
  return { outbound: "shop/db", v4: DB[0], v6: DB[1], splits, resetConnections: true, ...more };
}

const plain = (ports: readonly number[]) =>
  route(ports, { outbound: "shop/other", v4: OTHER[0], v6: OTHER[1], resetConnections: false });

/** Denies all outbound traffic but that to the endpoints, so that probes and resets need no rule. */
function strict(policy: Policy): Policy {
  return withOrdered(policy, [
    ["out", "admin", "allow", `tcp/${OLD}-${NEW}`, EVERYBODY],
    ["out", "ordinary", "deny", "any", EVERYBODY],
  ]);
}

const calling = (...routes: readonly RouteText[]) => strict(enforced([], routes));

kernelSuite("resets", () => {
  let lab: GuestLab;
  let links: WatchedConnections;
  let host: NftablesBackend | undefined;
  let guests: ReturnType<GuestLab["backend"]> | undefined;
  let warnings: string[] = [];
  const warn = (message: string) => warnings.push(message);

  function startHost(options: Partial<NftablesBackendOptions> = {}): NftablesBackend {
    host?.close();
    const netns = lab.netns("node");
    host = new NftablesBackend({
      directory: lab.directory,
      compile: {},
      nft: inNetns(netns, ["nft"]),
      localAddresses: () => ADDRESSES.node,
      warn,
      ...options,
    });
    return host;
  }

  async function enforce(policy: Policy): Promise<void> {
    expect(await host?.install(policy)).toMatchObject({ ok: true });
  }

  async function openAll(from: Name, addresses: readonly string[], ...ports: number[]) {
    const ids: string[] = [];
    for (const port of ports) {
      for (const address of addresses) ids.push(await links.open(from, address, port));
    }
    return ids;
  }

  const silence = (name: Name, match = "") =>
    lab.nft(
      name,
      `table inet dead { chain input { type filter hook input priority 0; meta l4proto tcp ${match} drop; }; }`,
    );

  beforeAll(async () => {
    lab = await GuestLab.open("rs");
    links = new WatchedConnections(lab, lab.directory);
    for (const name of ["node", "far", "routed1", "bridged1"] as const) {
      await lab.nft(name, "flush ruleset");
      await links.serve(name, ...(name === "far" ? [OLD, NEW] : [OWN]));
    }
    await lab.sh("node", ...ADDRESSES.far.map((via) => `ip route replace default via ${via}`));
    await lab.nft("node", PUBLISHING);
    // Only without offloading does a receiver verify the checksum of a rewritten packet.
    for (const [name, link] of [
      ["node", "routed1"],
      ["node", "eth0"],
      ["routed1", "eth0"],
    ] as const)
      await lab.sh(name, `ethtool -K ${link} tx off`);
  });

  afterEach(async () => {
    await guests?.remove();
    await host?.remove();
    host?.close();
    [host, guests, warnings] = [undefined, undefined, []];
    await lab.sh("node", "conntrack -F");
    for (const name of ["far", "routed1"] as const) await lab.nft(name, "flush ruleset");
  });

  afterAll(async () => {
    await links?.[Symbol.asyncDispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  describe.each(["node", "routed1", "bridged1"] as const)("by a route of %s", (caller) => {
    function startAgent(): void {
      guests?.close();
      if (caller === "node") startHost();
      else guests = lab.backend({ warn });
    }

    async function install(policy: Policy): Promise<void> {
      if (caller === "node") return enforce(policy);
      expect(await guests?.install(tableOf({ [caller]: policy }))).toEqual(new Map());
    }

    async function openThroughRoute(): Promise<string[]> {
      startAgent();
      await install(calling(route([OLD]), plain([OLD])));
      return openAll(caller, DB, SQL);
    }

    it("end only the connections to an endpoint that has left, at both ends", async () => {
      const stale = await openThroughRoute();
      const kept = [
        ...(await openAll(caller, ADDRESSES.far, OLD)),
        ...(await openAll(caller, OTHER, SQL)),
      ];
      await install(calling(route([OLD, NEW], {}, "renamed, with another weight"), plain([OLD])));
      await links.expectAlive(stale);
      await install(calling(route([NEW]), plain([NEW])));
      await links.expect(stale, { client: "open reset", server: "open data reset" });
      await links.expectAlive([...kept, ...(await openAll(caller, DB, SQL))]);
      expect(warnings).toEqual([]);
      expect(await lab.sh("node", "nft list tables")).not.toContain("ringwall_reset");
    });

    it("end a waiting client of a dead endpoint, after a restart of the agent", async () => {
      const stale = await openThroughRoute();
      await silence("far");
      startAgent();
      await install(calling(route([])));
      await links.expect(stale, { client: "open reset", server: "open" });
      expect(warnings).toEqual([]);
    });

    it("end a connection whose address family leaves with its endpoint", async () => {
      const stale = await openThroughRoute();
      await install(calling(route([], { v6: "" })));
      await links.expect(stale, RESET);
    });

    it("tell the caller of a quarantined endpoint, but not that endpoint", async () => {
      const stale = await openThroughRoute();
      await install(denying(calling(route([])), "far"));
      await links.expect(stale, { client: "open reset", server: "open" });
    });
  });

  describe("by a guest's route", () => {
    const install = (...routes: readonly RouteText[]) =>
      guests?.install(tableOf({ routed1: calling(...routes) }));

    it("end a pod's connections to a ClusterIP when the last endpoint leaves", async () => {
      const clusterService = { addresses: CLUSTER_IPS, ports: [`tcp/${SQL}`] };
      guests = lab.backend({ warn });
      await install(route([OLD], { clusterService }));
      await guests.extendClusterLease(600_000);
      const stale = await openAll("routed1", CLUSTER_IPS, SQL);
      await install(route([], { clusterService }));
      await links.expect(stale, RESET);
    });

    it("spare a ClusterIP once its lease is ended, also by an agent that inherited it", async () => {
      const clusterService = { addresses: CLUSTER_IPS, ports: [`tcp/${SQL}`] };
      const listLease = () => lab.nft("node", "list set inet ringwall_guests cluster_lease");
      guests = lab.backend({ warn });
      await install(route([OLD], { clusterService }));
      await guests.extendClusterLease(600_000);
      const open = await openAll("routed1", CLUSTER_IPS, SQL);
      guests.close();
      guests = lab.backend({ warn });
      await guests.current();
      expect(await listLease()).toContain("expires");
      await guests.extendClusterLease(0);
      expect(await listLease()).not.toContain("expires");
      await install(route([], { clusterService }));
      expect(await listLease()).not.toContain("expires");
      expect(guests.routeProblem).toContain("left to kube-proxy");
      await links.expect(open, { client: "open", server: "open" });
    });

    it("pass the guest's own stateful firewall", async () => {
      guests = lab.backend({ warn });
      await lab.nft(
        "routed1",
        "table inet own { chain input { type filter hook input priority 0; meta l4proto tcp ct state != established drop; }; }",
      );
      await install(route([OLD]));
      const stale = await openAll("routed1", DB, SQL);
      await install(route([NEW]));
      await links.expect(stale, RESET);
    });

    it("are reported while the guest ignores probes, and happen when it sends", async () => {
      guests = lab.backend({ warn });
      await install(route([OLD]));
      const id = await links.open("routed1", DB[0], SQL);
      await silence("routed1", "tcp flags & syn == syn");
      await install(route([NEW]));
      expect(warnings).toEqual([
        expect.stringContaining("no answer from the socket at 10.244.0.11"),
      ]);
      expect(guests.routeProblem).toBe(warnings[0]);
      await retryDeferred(guests);
      expect(guests.routeProblem).toBe(warnings[0]);
      await links.send(id, "client");
      await links.expect([id], { client: "open reset", server: "open" });
      await lab.nft("routed1", "flush ruleset");
      await retryDeferred(guests);
      expect(guests.routeProblem).toBeUndefined();
    });
  });

  it("spare a call to the own host's published port until that host leaves the route", async () => {
    const own = `tcp/${ADDRESSES.node[0]}:${TO_ROUTED}@${SQL}`;
    const to = (...endpoints: string[]) =>
      enforced([], [route([], { splits: [{ key: "all", weight: 1, endpoints }] })]);
    startHost({ ownAddresses: () => ADDRESSES.node });
    await enforce(to(`tcp/${ADDRESSES.far[0]}:${OLD}@${SQL}`));
    const remote = await links.open("node", DB[0], SQL);
    await enforce(to(own));
    await links.expect([remote], RESET);
    const local = await links.open("node", DB[0], SQL);
    startHost({ ownAddresses: () => ADDRESSES.node });
    await enforce(to(own));
    await links.expectAlive([local]);
    await enforce(to());
    await links.expect([local], { client: "open reset", server: "open data reset" });
  });

  it("are reported while they fail on a host, and catch up", async () => {
    const flag = `${lab.directory}/no-resets`;
    const refuse = `[ -e ${flag} ] && [ "$*" = "-f -" ] && exit 1; exec nft "$@"`;
    const backend = startHost({ nft: inNetns(lab.netns("node"), ["sh", "-c", refuse, "nft"]) });
    await enforce(calling(route([OLD])));
    const id = await links.open("node", DB[0], SQL);
    await lab.sh("node", `touch ${flag}`);
    await enforce(calling(route([NEW])));
    expect(warnings).toEqual([expect.stringContaining("open connections cannot be reset")]);
    expect(backend.problems.get(ProblemKind.CONNECTIONS_NOT_RESET)).toBe(warnings[0]);
    await lab.sh("node", `rm ${flag}`);
    await retryDeferred(backend);
    await links.expect([id], RESET);
    expect(backend.problems.get(ProblemKind.CONNECTIONS_NOT_RESET)).toBeUndefined();
  });

  describe("by a denial", () => {
    const PORTS = [OWN, TO_ROUTED, TO_BRIDGED];
    const allowing = (...ports: readonly number[]) =>
      strict(enforced(ports.map((port) => ({ to: `tcp ${port}`, from: EVERYBODY }))));

    async function openInbound(...ports: number[]): Promise<string[]> {
      startHost();
      await enforce(allowing(...PORTS));
      return openAll("far", ADDRESSES.node, ...ports);
    }

    it("end idle connections to the host and to published ports, at both ends", async () => {
      const published = await openInbound(TO_ROUTED, TO_BRIDGED);
      const own = await openAll("far", ADDRESSES.node, OWN);
      await enforce(allowing(OWN));
      await links.expect(published, RESET);
      await links.expectAlive(own);
      await enforce(allowing());
      await links.expect(own, { client: "open reset", server: "open data reset" });
      expect(warnings).toEqual([]);
    });

    it("are reported while conntrack fails, and catch up", async () => {
      const conntrack = new FaultyConntrack(lab.netns("node"));
      const backend = startHost({ conntrack });
      const problem = () => backend.problems.get(ProblemKind.CONNECTIONS_NOT_ENDED);
      await enforce(allowing(OWN));
      const ids = await openAll("far", ADDRESSES.node, OWN);
      conntrack.isBroken = true;
      await enforce(allowing());
      expect(problem()).toContain(CONNTRACK_FAULT);
      conntrack.isBroken = false;
      await retryDeferred(backend);
      expect(problem()).toBeUndefined();
      await links.expect(ids, RESET);
    });

    it("let no data through while the server cannot be told, and answer no new connection", {
      tags: "core",
    }, async () => {
      const [id = ""] = await openInbound(TO_ROUTED);
      await silence("routed1", "tcp flags & syn == syn");
      await enforce(allowing());
      await lab.nft(
        "far",
        "table inet seen { chain input { type filter hook input priority 0; tcp dport 4000 counter; }; }",
      );
      await lab.send([{ from: "far", line: `10.1.0.2 4000 10.1.0.1 ${TO_ROUTED} tcp` }], []);
      await links.send(id, "client");
      await links.expect([id], { client: "open reset", server: "open" });
      await links.send(id, "server");
      await links.expect([id], RESET);
      expect(await lab.sh("far", "nft list table inet seen")).toContain("packets 0 ");
    });

    it("leave a port to its container's rules, unless the admin tier denies it", async () => {
      const unlabelled = await openInbound(TO_ROUTED);
      await enforce(admitting(allowing(...PORTS)));
      // The guests' table gives this label to a call to an enforced container.
      await lab.nft(
        "node",
        "add chain inet publishing left { type filter hook forward priority -50; ct state new ct label set 112; }",
      );
      const labelled = await openAll("far", ADDRESSES.node, TO_ROUTED);
      await lab.nft("node", "flush chain inet publishing left");
      await enforce(admitting(allowing()));
      await links.expect(unlabelled, RESET);
      await links.expectAlive(labelled);
      await enforce(
        admitting(withOrdered(enforced([]), [["in", "admin", "deny", "any", EVERYBODY]])),
      );
      await links.expect(labelled, { client: "open reset", server: "open data reset" });
    });

    it("do not happen under a quarantine", async () => {
      const ids = await openInbound(OWN);
      await enforce(denying(allowing(OWN), "far"));
      await enforce(quarantined(allowing(OWN), "node"));
      await enforce(allowing(OWN));
      await links.expectAlive(ids);
      expect(warnings).toEqual([]);
    });
  });
});
