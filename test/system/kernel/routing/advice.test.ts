import { spawn } from "node:child_process";
import { inNetns } from "@ringwall/devenv";
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { API, apiCall, RINGWALL, RouteFleet } from "../../../support/kernel/route-fleet.ts";
import type { RouteHost } from "../../../support/kernel/route-host.ts";
import { DEADLINE_MS } from "../../../support/lab/lab.ts";
import { chained } from "../../../support/vitest/chained.ts";
import { kernelSuite } from "../kernel-suite.ts";

const WAIT = { timeout: DEADLINE_MS, interval: 250 };
const NOTICE = /open connections will end /;
const ports = [{ protocol: "tcp", port: 8080 }] as const;

const calls = (outbounds: string) =>
  `{ kind: Inventory, name: calls, selector: role=web, outbounds: [${outbounds}] }`;
const rules = (allowed: string) => `kind: Ruleset
name: api
scope: role=api
rules: [{ peers: [{ workloads: role=web }], entries: [{ protocol: tcp, ports: [${allowed}] }] }]
`;

/** Answers each line of its input over one connection, with `open` or, after a reset or 3 s, `ended`. */
const CALLER = `
  const socket = net.connect(7000, "10.1.0.2").on("error", () => {});
  let timer;
  socket.on("data", () => { clearTimeout(timer); console.log("open"); });
  process.stdin.on("data", () => {
    timer = setTimeout(() => console.log("ended"), 3000);
    socket.write("x");
  });
`;
const ECHO = `net.createServer((each) => each.on("error", () => {}).pipe(each)).listen(7000, () => console.log("ready"))`;

vi.setConfig({ testTimeout: 240_000 });

kernelSuite("what the CLI advises is true", () => {
  chained();

  let fleet: RouteFleet;
  let web: RouteHost;
  let api: RouteHost;

  beforeAll(async () => {
    fleet = await RouteFleet.start();
    web = await fleet.add("web", { service: "shop/web", ports });
    const annotations = { "endpoint.aether.io/port": "8080" };
    api = await fleet.add("api-1", { service: `${API},shop/admin`, ports, annotations });
    await apply([calls(API), rules("7000, 8080")].join("\n---\n"));
    await fleet.settle();
  }, 240_000);

  afterAll(() => fleet?.[Symbol.asyncDispose]());

  const apply = (documents: string, flag = "--wait=100") =>
    fleet.ringwall(`apply -f - ${flag}`, documents);
  const doctor = async () => (await fleet.plane.ringwall(["doctor"])).stdout;
  const answers = async () => Object.keys(await web.peer.spread(apiCall(8080), 2, 2, 2000));

  /** Starts a script, and returns a function that sends it a line and waits for its next output. */
  function start({ host }: RouteHost, script: string): () => Promise<string> {
    const [binary = "ip", ...args] = inNetns(host.netns, [process.execPath, "-e", script]);
    const child = spawn(binary, args, { stdio: ["pipe", "pipe", "inherit"] });
    onTestFinished(() => void child.kill("SIGKILL"));
    return () =>
      new Promise((resolve) => {
        child.stdout.once("data", (data) => resolve(String(data).trim()));
        child.stdin.write("\n");
      });
  }

  it("doctor names an endpoint without a list, and calls follow the list", async () => {
    expect(await doctor()).toMatch(/! service lists +api-1 can claim/);
    await fleet.ringwall("workload admit api-1 --services shop/admin");
    await expect.poll(answers, WAIT).not.toContain("api-1");
    expect(await fleet.shows("status", /may not be served/)).toMatch(/api-1.*shop\/api may not/);
    await fleet.ringwall("workload admit api-1 --services shop/*");
    await expect.poll(answers, WAIT).toEqual(["api-1"]);
    expect(await doctor()).not.toContain("service lists");
  });

  it("doctor --host suggests the sysctl only for an endpoint with two addresses", async () => {
    const hostDoctor = () => web.sh(`${RINGWALL} doctor --host || true`);
    await web.sh("sysctl -w net.ipv4.tcp_timestamps=1");
    // Conntrack forgets a connection 10 s after its reset, and doctor can take longer on a busy machine.
    await web.sh("sysctl -w net.netfilter.nf_conntrack_tcp_timeout_close=300");
    expect(await hostDoctor()).not.toContain("TCP timestamps");
    await answers();
    await web.peer.spread({ protocol: "tcp", address: "10.1.0.2", port: 8080 }, 1, 1, 20_000);
    expect(await hostDoctor()).toMatch(
      /! TCP timestamps +this host calls shop\/api also at 10.1.0.2/,
    );
    await apply(calls(`${API}, shop/admin`));
    expect(await hostDoctor()).toContain("shop/admin and shop/api both lead to 10.1.0.2:8080");
    await web.sh("sysctl -w net.ipv4.tcp_timestamps=2");
    expect(await hostDoctor()).not.toContain("TCP timestamps");
  });

  it("a commit that closes a port says so, and ends its connections unless the host keeps them", async () => {
    expect(await fleet.ringwall("mode api-1 enforced --expect 1 --wait=100", "")).toMatch(NOTICE);
    expect(await apply(rules("7000, 7001, 8080"))).not.toContain("open connections");
    await start(api, ECHO)();
    const probe = start(web, CALLER);
    await expect.poll(probe, WAIT).toBe("open");
    expect(await apply(rules("8080"), "--dry-run")).toMatch(NOTICE);
    expect(await apply(rules("8080"))).toMatch(NOTICE);
    expect(await probe()).toBe("ended");

    await api.stopAgent();
    api.startAgent({ args: ["--cut-established", "no"] });
    await apply(rules("7000, 7001, 8080"));
    const draining = start(web, CALLER);
    await expect.poll(draining, WAIT).toBe("open");
    await apply(rules("8080"));
    await expect.poll(draining, WAIT).toBe("open");
    expect(await start(web, CALLER)()).toBe("ended");
    await api.stopAgent();
    api.startAgent();
    await fleet.settle();
    expect(await draining()).toBe("ended");
  });

  it("a rollback, a rejection and a deletion say so too", async () => {
    await apply(rules("7000, 8080"));
    expect(await fleet.ringwall("rollback --dry-run")).toMatch(NOTICE);
    expect(await fleet.ringwall("rollback --yes")).toMatch(NOTICE);
    await apply(rules("7000, 8080"), "--confirm-within=10m");
    expect(await fleet.ringwall("confirm --reject")).toMatch(NOTICE);
    expect(await fleet.ringwall("delete ruleset api")).toMatch(NOTICE);
  });
});
