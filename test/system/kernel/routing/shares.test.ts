import { readFile } from "node:fs/promises";
import { afterAll, beforeAll, expect, it } from "vitest";
import { runAsAdmin } from "../../../support/cli/run-as-admin.ts";
import {
  API,
  apiCall,
  BASE_DOCUMENTS,
  canaryRoute,
  deviations,
  RINGWALL,
  RouteFleet,
} from "../../../support/kernel/route-fleet.ts";
import { HOSTS_FILE, type RouteHost } from "../../../support/kernel/route-host.ts";
import { kernelSuite } from "../kernel-suite.ts";

const NAME = "api.shop.ringwall.internal";
const ports = [8080, 9090].flatMap((port) => [
  { protocol: "tcp", port } as const,
  { protocol: "udp", port } as const,
]);
const annotations = (version: string, more: Record<string, string> = {}) => ({
  "endpoint.aether.io/port": "8080",
  "metadata.endpoint.aether.io/version": version,
  ...more,
});
const weight = (value: number) => ({ "endpoint.aether.io/weight": String(value) });
const mapped = (text: string) => ({ "endpoint.ringwall.io/service-ports": text });

kernelSuite("calls go where explain route says", () => {
  let fleet: RouteFleet;
  let web: RouteHost;
  let one: RouteHost;
  let two: RouteHost;

  beforeAll(async () => {
    fleet = await RouteFleet.start();
    web = await fleet.add("web", { service: "shop/web", hasV6: true });
    one = await fleet.add("api-1", { service: API, ports });
    two = await fleet.add("api-2", { service: API, ports, hasV6: true });
    await fleet.ringwall("apply -f -", BASE_DOCUMENTS);
  });

  afterAll(() => fleet?.[Symbol.asyncDispose]());

  async function declare(first: object, second: object, weights: Record<string, number>) {
    await one.annotate({ ...first });
    await two.annotate({ ...second });
    await fleet.ringwall("apply -f -", canaryRoute(weights));
    await fleet.settle();
  }

  async function expectShares(call: ReturnType<typeof apiCall>, shares: Record<string, number>) {
    const explained = await fleet.explained(web, call);
    expect(Object.keys(explained)).toEqual(Object.keys(shares));
    for (const [name, share] of Object.entries(shares)) expect(explained[name]).toBeCloseTo(share);
    expect(deviations(await web.peer.spread(call, 1000), shares)).toEqual([]);
  }

  const explain = async () =>
    (await fleet.ringwall(`explain route web ${API}`)).replaceAll(/\s+/g, " ");
  const preview = async (documents: string) =>
    (await fleet.ringwall("apply -f - --dry-run", documents)).replaceAll(/\s+/g, " ");

  it("gives a 1 % canary 1 % of a real client's calls, although only its host has IPv6", async () => {
    await declare(annotations("v1"), annotations("v2"), { v1: 99, v2: 1 });
    // The resolver's first answer is what a client dials.
    const [address = ""] = (await web.sh(`getent ahosts ${NAME}`)).split(" ");
    await expectShares({ ...apiCall(8080), address }, { "api-1": 0.99, "api-2": 0.01 });
    expect(await web.peer.try(apiCall(8080, "tcp", 6), 20_000)).toBe("refused");
    expect(await explain()).toContain("does not offer IPv6, because version=v1 has no IPv6");
  });

  it("warns of a version on another port, and reaches it once the port is mapped", async () => {
    const moved = annotations("v2", { "endpoint.aether.io/port": "9090" });
    await declare(annotations("v1"), moved, { v1: 100 });
    expect(await preview(canaryRoute({ v1: 50, v2: 50 }))).toContain(
      "version=v2 gets no calls to tcp/8080",
    );
    expect(await preview(canaryRoute({ v2: 100 }))).toContain("no endpoint is left for tcp/8080");

    await declare(annotations("v1"), { ...moved, ...mapped("8080:9090") }, { v1: 50, v2: 50 });
    await expectShares(apiCall(8080), { "api-1": 0.5, "api-2": 0.5 });
    expect(await explain()).not.toContain("gets no calls");
    await fleet.ringwall("apply -f -", canaryRoute({ v2: 100 }));
    await fleet.settle();
    await expectShares(apiCall(8080), { "api-2": 1 });
  });

  it("routes TCP and UDP on one port", async () => {
    const both = mapped("53:8080,53:9090/udp");
    await declare(annotations("v1", both), annotations("v2", both), { v1: 3, v2: 1 });
    for (const protocol of ["tcp", "udp"] as const)
      await expectShares(apiCall(53, protocol), { "api-1": 0.75, "api-2": 0.25 });
  });

  it("follows the weights of endpoints", async () => {
    await declare(annotations("v1", weight(900)), annotations("v1", weight(100)), { v1: 1 });
    await expectShares(apiCall(8080), { "api-1": 0.9, "api-2": 0.1 });
    expect(await web.sh(`${RINGWALL} agent routes`)).toMatch(/ 10.0 %.*10\.1\.0\.3:8080/);
  });

  it("moves an open UDP socket when its endpoint leaves, and when the first one comes", async () => {
    const socket = { ...apiCall(53, "udp"), sourcePort: 20_053 };
    const serving = (first: number, second: number) =>
      declare(
        annotations("v1", { ...mapped("53:8080/udp"), ...weight(first) }),
        annotations("v1", { ...mapped("53:8080/udp"), ...weight(second) }),
        { v1: 1 },
      );
    await serving(0, 0);
    expect(await web.peer.try(socket, 20_000)).toBe("refused");
    await serving(1, 0);
    expect(await web.peer.spread(socket, 5, 1)).toEqual({ "api-1": 5 });
    await web.peer.hold("tcp", apiCall(8080));
    await serving(1, 1000);
    expect(await web.peer.spread(socket, 5, 1), "its endpoint stays").toEqual({ "api-1": 5 });
    await serving(0, 1);
    expect(await web.peer.spread(socket, 5, 1)).toEqual({ "api-2": 5 });
    expect(await web.peer.echo("tcp", 20_000)).toBe("open");
  });

  it("keeps the name of a service without endpoints, and refuses its calls", async () => {
    await declare(annotations("v1", weight(0)), annotations("v1", weight(0)), { v1: 1 });
    expect(await web.sh(`getent hosts ${NAME}`)).toContain(apiCall(8080).address);
    for (const family of [4, 6] as const)
      expect(await web.peer.try(apiCall(8080, "tcp", family), 20_000)).toBe("refused");
    expect(await explain()).toContain("the route has no endpoint");
    await fleet.shows("status", /routes +no endpoint: shop\/api/);
  });

  it("says which endpoints the rules deny, before and after the commit", async () => {
    await declare(annotations("v1"), annotations("v2"), { v1: 1 });
    await fleet.ringwall("label api-2 fenced=yes");
    const fence = `{ kind: Ruleset, name: fence, tier: admin, scope: fenced=yes,
      rules: [{ action: deny, peers: [{ workloads: role=web }], entries: [{ protocol: any }] }] }`;
    await fleet.ringwall("apply -f -", fence);
    const warning = "the rules deny api-2, so 25 % of the calls to tcp/8080 fail";
    expect(await preview(canaryRoute({ v1: 3, v2: 1 }))).toContain(warning);
    await fleet.ringwall("apply -f -", canaryRoute({ v1: 3, v2: 1 }));
    await fleet.settle();
    expect(await explain()).toContain("api-2 25 % (denied)");
    expect(await explain()).toContain(warning);
    const counts = await web.peer.spread(apiCall(8080), 200, 200, 5000);
    expect(deviations(counts, { "api-1": 0.75, silent: 0.25 })).toEqual([]);
    await fleet.ringwall("delete ruleset fence");
  });

  it("works on a caller whose default route leads to another network", async () => {
    await declare(annotations("v1"), annotations("v2"), { v1: 1, v2: 1 });
    // The servers have no way back to the public address.
    for (const server of [one, two]) await server.sh("ip route add blackhole 198.51.100.0/24");
    await web.sh(`ip link add public type veth peer name uplink
      ip link set uplink up; ip link set public up
      ip address add 198.51.100.7/24 dev public
      ip route add 10.255.255.254 dev eth0
      ip route replace default dev public`);
    await expectShares(apiCall(8080), { "api-1": 0.5, "api-2": 0.5 });
    await web.sh("ip route replace default dev eth0; ip link del public");
  });

  it("reports invalid annotations in lint, status and get endpoints", async () => {
    await two.annotate(annotations("v2", mapped("80=8080")));
    await one.annotate(annotations("v1", { "endpoint.ringwall.io/check": "http://example.org/" }));
    for (const [host, hint] of [
      [one, "write tcp, tcp:8008"],
      [two, "write DIALLED:SERVED"],
    ] as const) {
      const lint = await runAsAdmin(fleet.plane, ["lint", "annotations", host.annotationsFile]);
      expect(lint.code).not.toBe(0);
      expect(lint.output.replaceAll(/\s+/g, " ")).toContain(hint);
      for (const command of ["status", "get endpoints"])
        await fleet.shows(
          command,
          new RegExp(`${host.name}:.*${hint.replaceAll(" ", "\\s+")}`, "s"),
        );
    }
  });

  it("changes only its own block of the hosts file, and none on a host without routes", async () => {
    expect(await readFile(one.hostsFile, "utf8")).toBe(HOSTS_FILE);
    expect(await readFile(web.hostsFile, "utf8")).toMatch(new RegExp(`^${HOSTS_FILE}# BEGIN`));
    await declare(annotations("v1"), annotations("v2"), { v1: 1 });
    await fleet.ringwall("delete inventory calls");
    await fleet.settle();
    expect(await readFile(web.hostsFile, "utf8")).toBe(HOSTS_FILE);
  });
});
