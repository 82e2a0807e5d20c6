import { globSync, mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { FileStore } from "@ringwall/agent";
import { Netlab, runTool } from "@ringwall/devenv";
import { bodyDigest } from "@ringwall/rendered";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { MAIN } from "../../support/cli/command.ts";
import { DnsPeer } from "../../support/dns/dns-peer.ts";
import { AgentProcess } from "../../support/kernel/agent-process.ts";
import { Machine } from "../../support/kernel/machine.ts";
import { withOrdered } from "../../support/kernel/ordered-policies.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { chained } from "../../support/vitest/chained.ts";
import { kernelSuite } from "./kernel-suite.ts";

const RESOLVER = "127.0.0.53";
const NAME = "api.example.test";
const WAIT = { timeout: 90_000, interval: 500 };

// The host never reaches NATS.
kernelSuite("what an agent shows of domain names", () => {
  chained();

  const stack = new AsyncDisposableStack();
  let host: Machine;
  let peer: DnsPeer;
  let agent: AgentProcess;
  let stateDir: string;
  /** Too long for the path of a Unix socket. */
  const runtimeDirectory = () => join(stateDir, "run".repeat(40));

  function node(...args: readonly string[]): Promise<string> {
    const variables = [`RUNTIME_DIRECTORY=${runtimeDirectory()}`, `RINGWALL_STATE_DIR=${stateDir}`];
    return runTool("ip", [
      "netns",
      "exec",
      host.host.netns,
      "env",
      ...variables,
      process.execPath,
      ...args,
    ]);
  }
  const read = async (...args: readonly string[]) =>
    JSON.parse(await node(MAIN, "--json", "agent", ...args));
  const page = (path: string) =>
    node("-e", `fetch("http://127.0.0.1:9464${path}").then((r) => r.text()).then(console.log)`);

  async function startAndLearn(...args: readonly string[]): Promise<void> {
    const environment = { RUNTIME_DIRECTORY: runtimeDirectory(), OTEL_SDK_DISABLED: "false" };
    agent = new AgentProcess(host.host, {
      stateDir,
      environment,
      args: ["--dns-resolvers", RESOLVER, ...args],
    });
    await vi.waitFor(async () => {
      expect(await agent.status(), agent.log).toBeDefined();
      await peer.call("lookUp", { resolver: RESOLVER, name: NAME, types: ["A", "AAAA"] });
      expect((await read("names")).names, agent.log).toHaveLength(2);
    }, WAIT);
  }

  beforeAll(async () => {
    stateDir = mkdtempSync(join(tmpdir(), "ringwall-names-"));
    stack.defer(() => rmSync(stateDir, { recursive: true, force: true }));
    const lab = stack.use(await Netlab.open("k"));
    host = stack.use(await Machine.add(lab, "host", { addresses: ["10.1.0.1/16"] }));
    peer = stack.use(new DnsPeer(host.host.netns));
    stack.defer(() => agent?.crash());
    await peer.call("serveDns", [RESOLVER]);
    await peer.call("setNames", { [NAME]: { addresses: ["192.0.2.7", "2001:db8::7"], ttl: 0 } });
  });

  afterAll(() => stack.disposeAsync());

  it("an observing agent lists names without any policy, for the grace period", async () => {
    await startAndLearn("--dns-observe", "yes", "--dns-grace", "2h");
    const view = await read("names", "2001:DB8:0::7");
    expect(view).toMatchObject({
      resolvers: [RESOLVER],
      observes: true,
      names: [{ name: NAME, address: "2001:db8::7", patterns: [], adopted: false }],
    });
    expect(view.names[0].expiresInSeconds).toBeGreaterThan(3600);
    await expect(read("names", "a..b")).rejects.toThrow();
  });

  it("the HTTP port has counts but no names, and the socket is private", async () => {
    await vi.waitFor(
      async () => expect(await page("/metrics")).toMatch(/^ringwall_agent_dns_records\S* 2$/m),
      WAIT,
    );
    const pages = (await Promise.all(["/metrics", "/status", "/names"].map(page))).join();
    expect(pages).toMatch(/^ringwall_agent_dns_answers_total\S* [1-9]/m);
    expect(pages).toMatch(/^ringwall_agent_dns_failing\S* 0$/m);
    expect(pages).not.toContain(NAME);
    const sockets = globSync(join(runtimeDirectory(), "*/names.sock"));
    expect(sockets.map((path) => statSync(dirname(path)).mode & 0o777)).toEqual([0o700]);
  });

  it("after a crash, the commands show the stored policy's domains and interfaces", async () => {
    await agent.crash();
    const [interfaces, domains] = [["wg0"], ["*.example.test"]];
    const policy = withOrdered(enforced([]), [
      ["in", "ordinary", "allow", "tcp/22", ["10.0.0.0/8"], { interfaces }],
      ["out", "ordinary", "allow", "tcp/443", [], { domains }],
    ]);
    const record = { workload: "host", epoch: 1n, inputs: undefined, policy };
    await new FileStore("host", stateDir).save({ ...record, digest: bodyDigest(policy) });
    await startAndLearn();
    expect((await read("names", "192.0.2.7")).names).toMatchObject([{ patterns: domains }]);
    expect(await read("status")).toMatchObject({ stored: { interfaces, domains }, agrees: true });
    const { rules, others } = await read("counters");
    expect(others).not.toContainEqual(expect.objectContaining({ rule: "learn" }));
    expect(rules).toMatchObject([
      { effect: "allow tcp 22 from 1 peer through wg0", interfaces },
      { effect: "allow tcp 443 to *.example.test", domains },
    ]);
  });

  it("status says that a crashed agent learns nothing, and down removes its DNS table", async () => {
    await agent.crash();
    expect((await read("status")).nameProblem).toContain("no running agent");
    expect(await host.nft("list", "tables")).toContain("ringwall_dns");
    await read("down");
    expect(await host.nft("list", "tables")).toBe("");
  });
});
