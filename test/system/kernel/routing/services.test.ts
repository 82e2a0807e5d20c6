import { writeFile } from "node:fs/promises";
import { type Attempt, Peer } from "@ringwall/devenv";
import { assignVirtualAddresses } from "@ringwall/routes";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { API, BASE_DOCUMENTS, RINGWALL, RouteFleet } from "../../../support/kernel/route-fleet.ts";
import type { RouteHost } from "../../../support/kernel/route-host.ts";
import { kernelSuite } from "../kernel-suite.ts";

const DB = "shop/db";
const BOTH = `${API},${DB}`;
const PORT = "endpoint.aether.io/port";
const CHECK = "endpoint.ringwall.io/check";
const FILE = `[${API}]\n${PORT}=8080\n${CHECK}=tcp\n\n[${DB}]\n${PORT}=5432\n${CHECK}=tcp:8008\n`;
const tcp = (port: number) => ({ protocol: "tcp", port }) as const;
const ports = [tcp(8080), tcp(5432)];

function callTo(service: string, port: number): Attempt {
  return { ...tcp(port), address: assignVirtualAddresses([API, DB]).get(service)?.v4 ?? "" };
}

vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

// `one` serves both services, and so does its guest `vm`, whose database has no check.
kernelSuite("a host with two services", () => {
  let fleet: RouteFleet;
  let web: RouteHost;
  let one: RouteHost;
  /** Answers the check of the database on `one`. */
  let manager: Peer;

  beforeAll(async () => {
    fleet = await RouteFleet.start();
    web = await fleet.add("web", { service: "shop/web" });
    const hosting = { hasGuests: true, hasV6: true };
    one = await fleet.add("one", { service: BOTH, ports, annotations: FILE, ...hosting });
    manager = await Peer.start(one.host, [tcp(8008)]);
    const annotations = { [API]: { [PORT]: "8080", [CHECK]: "tcp:9" }, [DB]: { [PORT]: "5432" } };
    await fleet.addGuest(one, "vm", { role: "api", service: BOTH, ports, annotations });
    await fleet.ringwall("apply -f -", BASE_DOCUMENTS.replace(API, BOTH));
    await fleet.untilHealth({ one: "healthy", vm: "healthy" }, DB);
    await fleet.untilHealth({ one: "healthy", vm: "failing" }, API);
  });

  afterAll(async () => {
    await manager?.[Symbol.asyncDispose]();
    await fleet?.[Symbol.asyncDispose]();
  });

  const answers = async (service: string, port: number) =>
    Object.keys(await web.peer.spread(callTo(service, port), 60, 8, 20_000)).sort();
  const reached = async () => ({ api: await answers(API, 8080), db: await answers(DB, 5432) });
  /** Returns the output, followed by the exit code. */
  const agent = async (line: string) =>
    (await one.sh(`${RINGWALL} agent ${line} 2>&1 && echo exit 0 || echo exit $?`)).replace(
      /\s+/g,
      " ",
    );

  it("gives each service its own ports and health", async () => {
    expect(await reached()).toEqual({ api: ["one"], db: ["one", "vm"] });
    expect(await web.peer.try(callTo(API, 5432), 20_000)).toBe("refused");
    await manager[Symbol.asyncDispose]();
    await fleet.untilHealth({ one: "failing" }, DB);
    expect(await reached()).toEqual({ api: ["one"], db: ["vm"] });
    expect(await fleet.ringwall("get endpoints")).toMatch(/one \(shop\/db\): .*10\.1\.0\.2:8008/);
    manager = await Peer.start(one.host, [tcp(8008)]);
    await fleet.untilHealth({ one: "healthy" }, DB);
  });

  it("reports a service without an entry, and keeps everything for an invalid file", async () => {
    await one.annotate(FILE.slice(0, FILE.indexOf("\n\n")));
    await fleet.shows("status", /shop\/db: it is served/);
    expect(await fleet.ringwall(`get endpoints ${DB}`)).toContain("one: shop/db: it is served");
    await one.annotate(FILE);
    await fleet.untilHealth({ one: "healthy" }, DB);
    await writeFile(one.annotationsFile, "");
    await fleet.shows("get workloads one --json", /annotations\s+file\s+is\s+empty/);
    expect(await reached()).toEqual({ api: ["one"], db: ["one", "vm"] });
    await one.annotate(FILE);
    await fleet.settle();
  });

  it("drains one service, also through a restart, and waits only for that one", async () => {
    expect(await agent("drain shop/nope")).toMatch(/does not serve shop\/nope.*exit [1-9]/);
    await web.peer.hold("api", callTo(API, 8080), 20_000);
    expect(await agent(`drain ${DB} --wait=100`)).toMatch(/routes to shop\/db on this host exit 0/);
    expect(await reached()).toEqual({ api: ["one"], db: ["vm"] });
    expect(await agent("status")).toContain("draining shop/db");
    await one.stopAgent();
    await one.annotate(FILE);
    one.startAgent();
    await fleet.untilHealth({ one: "draining" }, DB);
    expect(await reached()).toEqual({ api: ["one"], db: ["vm"] });
    await manager[Symbol.asyncDispose]();
    expect(await agent(`drain ${DB} --undo --wait=3`)).toContain("exit 7");
    expect(await agent(`drain ${API} --undo --wait=100`)).toContain("exit 0");
    manager = await Peer.start(one.host, [tcp(8008)]);
    const both = [API, DB].map((service) => agent(`drain ${service} --undo --wait=100`));
    for (const output of await Promise.all(both)) expect(output).toContain("exit 0");
    expect(await reached()).toEqual({ api: ["one"], db: ["one", "vm"] });
  });

  it("does not report a service as back that the host may not serve", async () => {
    await fleet.ringwall(`workload admit one --services ${API}`);
    expect(await agent(`drain ${DB} --undo --wait=5`)).toContain("exit 7");
    expect(await agent(`drain ${API} --undo --wait=100`)).toContain("exit 0");
    await fleet.ringwall("workload admit one --services any");
    expect(await agent("drain --undo --wait=100")).toContain("exit 0");
  });
});
