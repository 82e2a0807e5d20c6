/** A host that lets packets through against its policy must not look protected. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { stateName } from "@ringwall/client";
import { BUS_URLS, inNetns, runTool } from "@ringwall/devenv";
import { afterAll, beforeAll, expect, it } from "vitest";
import { cleanEnvironment, MAIN } from "../../support/cli/command.ts";
import type { Host } from "../../support/lab/host.ts";
import { Lab } from "../../support/lab/lab.ts";
import type { ControlPlane } from "../../support/plane/control-plane.ts";
import { chained } from "../../support/vitest/chained.ts";
import { kernelSuite } from "./kernel-suite.ts";

const PORT = 8080;
const PORTS = [{ protocol: "tcp", port: PORT }] as const;
const OTHER_GUEST = "10.40.0.2";
const SILENT_MS = 700;
const DEADLINE_MS = 60_000;
const WAIT = { timeout: DEADLINE_MS, interval: 200 };

/** Runs nft, but refuses to load a bridge table while a flag file exists, as a kernel without that family does. */
const NFT_WITHOUT_BRIDGES = `#!/bin/sh
[ -e "$0.refuses" ] && [ "$*" = "-f -" ] || exec nft "$@"
script=$(cat)
case $script in *"table bridge "*)
  echo "Error: Could not process rule: Operation not supported" >&2; exit 1
esac
printf '%s\\n' "$script" | nft "$@"
`;

kernelSuite("hosts that are not protected", () => {
  chained();

  let lab: Lab;
  let plane: ControlPlane;
  let web: Host;
  let office: Host;

  const cliOn = ({ host, stateDir }: Host, ...args: string[]) => {
    const command = ["env", `RINGWALL_STATE_DIR=${stateDir}`, process.execPath, MAIN, ...args];
    return ["ip", inNetns(host.netns, command).slice(1)] as const;
  };
  const call = (from: Host, address: string, timeoutMs: number) =>
    from.peer.try({ protocol: "tcp", address, port: PORT }, timeoutMs);

  /** Gives `web` a bridge with two guests, whose frames skip its `inet` tables. Returns the caller. */
  async function addBridgedGuests(): Promise<Host> {
    await web.sh(`ip link add br0 up type bridge
      for file in /proc/sys/net/bridge/bridge-nf-call-*; do [ ! -e $file ] || echo 0 > $file; done`);
    const add = async (name: string, address: string) => {
      const guest = await lab.addHost(name, { addresses: [] });
      await web.sh(
        `ip link add ${name} up master br0 type veth peer name eth0 netns ${guest.host.netns}`,
      );
      await guest.sh(`ip address add ${address}/24 dev eth0; ip link set eth0 up`);
      return guest;
    };
    await add("callee", OTHER_GUEST);
    return add("caller", "10.40.0.1");
  }

  beforeAll(async () => {
    lab = await Lab.start({ ports: PORTS });
    plane = lab.plane;
    web = await lab.addHost("web", { addresses: ["10.1.0.1/16"], labels: "role=web" });
    office = await lab.addHost("office", { addresses: ["10.1.0.2/16"] });
    await plane.must(["mode", "web", "simulation"]);
  });

  afterAll(() => lab?.[Symbol.asyncDispose]());

  it("a host with the file backend is `not enforcing` until its port is closed", {
    tags: "core",
    timeout: 240_000,
  }, async () => {
    const env = { ...cleanEnvironment(), RINGWALL_KEYS: plane.nats.keysOf("everything") };
    const args = [
      "agent",
      "run",
      "--nats-url",
      BUS_URLS.v4,
      "--workload",
      "web",
      "--backend",
      "file",
    ];
    const plain = spawn(...cliOn(web, ...args), { stdio: ["ignore", "pipe", "ignore"], env });
    let log = "";
    plain.stdout.on("data", (part) => {
      log += part;
    });
    await plane.synced(1);
    const mode = await plane.ringwall([
      "mode",
      "web",
      "enforced",
      "--expect-closed=1",
      "--wait=60",
    ]);
    expect(mode.code).toBe(7);
    expect(await call(office, web.address(), DEADLINE_MS)).toBe("open");

    const readOutputs = async () => ({
      status: await plane.must(["status"]),
      list: await plane.must(["get", "workloads"]),
      details: await plane.must(["get", "workloads", "web"]),
      matrix: await plane.must(["matrix"]),
      doctor: (await plane.ringwall(["doctor"])).stdout,
      hostDoctor: await runTool("sh", [
        "-c",
        '"$@" || true',
        "sh",
        ...cliOn(web, "doctor", "--host").flat(),
      ]),
      agentStatus: await runTool(...cliOn(web, "agent", "status")),
    });
    const saying = (outputs: Record<string, string>) =>
      Object.keys(outputs).filter((name) => outputs[name]?.includes("not enforcing"));
    const outputs = { log, mode: mode.stderr, ...(await readOutputs()) };
    expect(saying(outputs)).toEqual(Object.keys(outputs));
    expect(outputs.doctor).toMatch(/^✗ not enforcing +web: .*\n.*--backend nftables/m);
    expect((await lab.json("status")).notEnforcing).toEqual([{ id: "web", cause: "file-backend" }]);
    expect((await lab.json("get workloads")).workloads).toMatchObject([
      { mode: "enforced", state: "SYNCED", notEnforcing: "file-backend" },
    ]);

    plain.kill();
    await once(plain, "exit");
    // An agent that is told nothing filters.
    const byDefault = spawn(...cliOn(web, ...args.slice(0, -2)), {
      stdio: "ignore",
      env: { ...env, RINGWALL_BACKEND: undefined },
    });
    try {
      await expect.poll(async () => (await lab.json("status")).notEnforcing, WAIT).toBeUndefined();
      expect(await call(office, web.address(), SILENT_MS)).toBe("silent");
      expect(saying(await readOutputs())).toEqual([]);
    } finally {
      byDefault.kill();
      await once(byDefault, "exit");
    }
    web.startAgent();
  });

  it("a quarantine whose bridge table does not load is DEGRADED until it does", {
    tags: "core",
    timeout: 240_000,
  }, async () => {
    const nft = lab.file("nft");
    const refuse = () => writeFile(`${nft}.refuses`, "");
    await writeFile(nft, NFT_WITHOUT_BRIDGES, { mode: 0o755 });
    await refuse();
    await web.stopAgent();
    web.startAgent({ args: ["--nft", nft, "--drift-interval-ms", "300"] });
    const state = async () => {
      const [status] = await plane.operator.statuses(30_000);
      return `${status && stateName(status.state)} ${status?.detail}`.trim();
    };
    const notCut = /^DEGRADED bridges not cut: .*Operation not supported$/;

    // Without a bridge, there is nothing to cut.
    await plane.must(["quarantine", "web", "--wait=60"]);
    expect(await state()).toBe("SYNCED");
    await plane.must(["quarantine", "web", "--release", "--wait=60"]);

    const guest = await addBridgedGuests();
    const quarantine = plane.ringwall(["quarantine", "web", "--wait=3"]);
    await expect.poll(state, WAIT).toMatch(notCut);
    expect((await quarantine).code).toBe(7);
    expect(await call(guest, OTHER_GUEST, DEADLINE_MS)).toBe("open");
    const again = await plane.ringwall(["quarantine", "web", "--wait=1"]);
    expect(again.code).toBe(7);
    expect(again.stderr).toContain("web: degraded (bridges not cut: ");
    expect(await plane.must(["quarantine", "--list"])).toMatch(
      /Not cut:\n {2}bridged traffic .*\n {4}web\n/,
    );
    expect(await runTool(...cliOn(web, "agent", "status"))).toMatch(
      /^in force +the stored policy\nbridges +not cut/m,
    );
    const bootScript = () => readFile(join(web.stateDir, "boot.nft"), "utf8");
    expect(await bootScript()).toContain("quarantine");
    expect(await bootScript()).not.toContain("table bridge");

    await rm(`${nft}.refuses`);
    await plane.must(["quarantine", "web", "--wait=60"]);
    expect(await call(guest, OTHER_GUEST, SILENT_MS)).toBe("silent");
    expect(await state()).toBe("SYNCED");
    expect((await lab.json("quarantine --list")).notCut.openBridges).toBeUndefined();
    expect(await bootScript()).toContain("table bridge");

    // A table that another program has deleted, and that cannot be repaired, counts too.
    await refuse();
    await web.nft("delete table bridge ringwall_quarantine");
    await expect.poll(state, WAIT).toMatch(notCut);
    // The flush guard still holds.
    expect(await call(guest, OTHER_GUEST, SILENT_MS)).toBe("silent");
    await plane.must(["quarantine", "web", "--release", "--wait=60"]);
    expect(await state()).toBe("SYNCED");
    expect(await call(guest, OTHER_GUEST, DEADLINE_MS)).toBe("open");
  });

  it("a host that cannot report its addresses is DEGRADED until it can", async () => {
    const file = lab.file("annotations");
    await writeFile(file, "");
    await web.stopAgent();
    web.startAgent({ args: ["--annotations", file] });
    await plane.synced(1);
    await rm(file);
    await web.sh("ip address add 10.1.0.77/16 dev eth0");
    const read = async () => (await lab.json("get workloads")).workloads[0];
    await expect.poll(read, WAIT).toMatchObject({
      state: "DEGRADED",
      detail: expect.stringMatching(/^addresses not reported: .*annotations can't be read/),
    });
    await writeFile(file, "");
    await web.sh("ip address add 10.1.0.78/16 dev eth0");
    await expect
      .poll(read, WAIT)
      .toMatchObject({ state: "SYNCED", addresses: expect.arrayContaining(["10.1.0.77"]) });
  }, 240_000);
});
