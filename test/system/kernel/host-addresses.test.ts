import { spawnSync } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fromBinary } from "@bufbuild/protobuf";
import { connectBus } from "@ringwall/bus";
import { BUS_URLS, BusRelay, inNetns, type LabHost, Netlab, runTool } from "@ringwall/devenv";
import { names } from "@ringwall/streams";
import { AGENT_KEY, accessTo, eventually, startNats } from "@ringwall/testkit";
import { UpSchema } from "@ringwall/wire";
import { afterAll, beforeAll, expect, it } from "vitest";
import { cleanEnvironment, MAIN } from "../../support/cli/command.ts";
import { AgentProcess } from "../../support/kernel/agent-process.ts";
import { kernelSuite } from "./kernel-suite.ts";

/** Turns the agent's slow intervals off, so that only a kernel event can make it read its addresses again. */
const NO_POLLING = `data:text/javascript,${encodeURIComponent(`
  const original = setInterval;
  globalThis.setInterval = (run, ms, ...args) => original(run, ms >= 5000 ? 2 ** 30 : ms, ...args);
`)}`;
const PRINT_METRICS = `fetch("http://127.0.0.1:9464/metrics").then((r) => r.text()).then(console.log)`;

kernelSuite("a host's addresses and connection tracking", () => {
  const resources = new AsyncDisposableStack();
  let host: LabHost;
  let reported: readonly string[] = [];

  beforeAll(async () => {
    const directory = await mkdtemp(join(tmpdir(), "ringwall-addresses-"));
    resources.defer(() => rm(directory, { recursive: true }));
    const nats = await startNats();
    resources.defer(() => nats.stop());
    const lab = resources.use(await Netlab.open("a"));
    resources.use(await BusRelay.open(lab, directory, nats.port));
    host = await lab.addHost("server", ["10.1.0.1/16"]);
    const bus = await connectBus({ ...(await accessTo(nats.url, "agents")), name: "addresses" });
    resources.defer(() => bus.close());
    // No gateway answers, so the agent repeats its Hello, each time with its latest report.
    bus.nc.subscribe(names("rw").agent(AGENT_KEY, host.name).hello, {
      callback: (_error, { data }) => {
        const { body } = fromBinary(UpSchema, data);
        if (body.case !== "hello") return;
        const all = body.value.inventory?.addresses ?? [];
        reported = all.filter((address) => !address.startsWith("fe80:"));
      },
    });
    await ip("address add 10.98.0.1/32 dev lo");
    await ip("address add 127.0.0.53/8 dev lo");
    const agent = new AgentProcess(host, {
      stateDir: join(directory, "state"),
      natsUrl: BUS_URLS.v4,
      environment: { NODE_OPTIONS: `--import=${NO_POLLING}` },
    });
    resources.defer(async () => void (await agent.stop()));
  });

  afterAll(() => resources.disposeAsync());

  const ip = (command: string) => runTool("ip", ["-n", host.netns, ...command.split(" ")]);

  function run(command: readonly string[], environment: NodeJS.ProcessEnv = {}): string {
    const [binary = "ip", ...args] = inNetns(host.netns, command);
    const env = { ...cleanEnvironment(), ...environment };
    return spawnSync(binary, args, { encoding: "utf8", env }).stdout;
  }

  async function expectReported(...addresses: readonly string[]): Promise<void> {
    const isExpected = (found: readonly string[]) => found.join() === addresses.join();
    await eventually(`a report of ${addresses.join()}`, () => reported, isExpected, 90_000);
  }

  it("the agent reports routable addresses on lo, and follows changes without polling", async () => {
    await expectReported("10.1.0.1/16", "10.98.0.1/32");
    await ip("address add fd00:98::1/128 dev lo");
    await expectReported("10.1.0.1/16", "10.98.0.1/32", "fd00:98::1/128");
    await ip("address del 10.98.0.1/32 dev lo");
    await ip("address add 10.1.0.9/16 dev eth0");
    await expectReported("10.1.0.1/16", "10.1.0.9/16", "fd00:98::1/128");
  });

  it("the agent's metrics include the size and the limit of the conntrack table", () => {
    const limit = run(["cat", "/proc/sys/net/netfilter/nf_conntrack_max"]).trim();
    const page = run([process.execPath, "-e", PRINT_METRICS]);
    expect(page).toMatch(/^ringwall_agent_conntrack_entries(\{.*\})? \d+$/m);
    expect(/^ringwall_agent_conntrack_entries_limit\S* (\d+)$/m.exec(page)?.[1]).toBe(limit);
  });

  it("doctor reports the conntrack table, and container bridge addresses that the host claims", async () => {
    for (const [bridge, address] of [
      ["docker0", "172.17.0.1/16"],
      ["pods", "10.88.0.1/16"],
    ]) {
      await ip(`link add ${bridge} up type bridge`);
      await ip(`address add ${address} dev ${bridge}`);
    }
    const doctor = [process.execPath, MAIN, "doctor", "--host"];
    const output = run(doctor, { RINGWALL_ADDRESSES: "" });
    expect(output).toMatch(/✓ nft statements/);
    expect(output).toMatch(/✓ netlink/);
    expect(output).toMatch(/conntrack table +[1-9]\d* of \d+ entries \(\d+%\)/);
    expect(output).toMatch(/! addresses .*: 172\.17\.0\.1 \(docker0\), 10\.88\.0\.1 \(pods\)\n/);
    expect(run(doctor, { RINGWALL_ADDRESSES: "10.1.0.1/16" })).toMatch(/✓ addresses/);
  });
});
