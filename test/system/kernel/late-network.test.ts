import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fromBinary } from "@bufbuild/protobuf";
import { connectBus } from "@ringwall/bus";
import { BUS_URLS, BusRelay, Netlab, runTool } from "@ringwall/devenv";
import { names } from "@ringwall/streams";
import { AGENT_KEY, accessTo, eventually, startNats } from "@ringwall/testkit";
import { UpSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { AgentProcess } from "../../support/kernel/agent-process.ts";
import { kernelSuite } from "./kernel-suite.ts";

kernelSuite("an agent that starts before its host's network", () => {
  it("reports the host's addresses in its first Hello, so that peers do not block it", async () => {
    const directory = await mkdtemp(join(tmpdir(), "ringwall-late-"));
    const nats = await startNats();
    await using lab = await Netlab.open("n");
    using _relay = await BusRelay.open(lab, directory, nats.port);
    const host = await lab.addHost("server", ["10.1.0.1/16"]);
    const link = (...args: readonly string[]) => runTool("ip", ["-n", host.netns, ...args]);
    const bus = await connectBus({ ...(await accessTo(nats.url, "agents")), name: "late" });
    const said: (readonly string[] | undefined)[] = [];
    bus.nc.subscribe(names("rw").agent(AGENT_KEY, host.name).hello, {
      callback: (_error, { data }) => {
        const { body } = fromBinary(UpSchema, data);
        if (body.case === "hello") said.push(body.value.inventory?.addresses);
      },
    });
    await link("link", "set", "eth0", "down");
    const agent = new AgentProcess(host, {
      stateDir: join(directory, "state"),
      natsUrl: BUS_URLS.v4,
    });
    await eventually("it has begun", () => agent.status(), Boolean, 60_000);
    await link("link", "set", "eth0", "up");
    await link("route", "add", "default", "dev", "eth0");
    await eventually("its Hello", () => said.length, Boolean, 60_000);
    await agent.stop();
    await bus.close();
    await nats.stop();
    await rm(directory, { recursive: true });
    expect(said[0]).toContain("10.1.0.1/16");
  });
});
