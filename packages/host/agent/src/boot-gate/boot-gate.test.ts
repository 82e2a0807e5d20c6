// Runs the installed plugin with real shells, on a node that is a temporary directory.
import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { createServer } from "node:http2";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { BinaryWriter } from "@bufbuild/protobuf/wire";
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { GateInstaller, type GateInstallerOptions } from "./gate-installer.ts";
import { GateOpener, REPORT_SECONDS, turnOffBootGate } from "./gate-opener.ts";
import { HOLD_LIMIT_SECONDS } from "./plugin-script.ts";

const SHELLS = [["/bin/sh"], ["/bin/bash", "--posix"], ["/usr/bin/busybox", "sh"]].filter(
  ([program = ""]) => fs.existsSync(program),
);
const PLUGIN = "bin/ringwall-gate";
const DROP_IN = "net.d/pods/ringwall-gate.conf";
const RESULT = { cniVersion: "1.0.0", ips: [{ address: "10.244.1.7/24" }], dns: {} };

let root: string;
let shell: readonly string[];
let areLoaded: boolean;

const at = (path: string): string => join(root, path);
const has = (path: string): boolean => fs.existsSync(at(path));

function write(path: string, text: string): void {
  fs.mkdirSync(dirname(at(path)), { recursive: true });
  fs.writeFileSync(at(path), text);
}

function writeNetwork(more: object = {}, file = "10-pods.conflist"): void {
  const plugins = [{ type: "bridge" }, { type: "portmap" }];
  write(`net.d/${file}`, JSON.stringify({ cniVersion: "1.0.0", name: "pods", plugins, ...more }));
}

function setUptime(seconds: number): void {
  write("proc/uptime", `${seconds}.42 1.00\n`);
}

function reboot({ keepsRun = false } = {}): void {
  if (!keepsRun) fs.rmSync(at("run"), { recursive: true, force: true });
  fs.mkdirSync(at("run"), { recursive: true });
  write("proc/sys/kernel/random/boot_id", `${crypto.randomUUID()}\n`);
  setUptime(20);
  areLoaded = false;
}

const directories = () => ({
  config: at("net.d"),
  bin: at("bin"),
  state: at("state"),
  runtime: at("run/ringwall"),
  proc: at("proc"),
});

/** Starts the agent's part and the installer. The result's `state` is what the agent reports. */
async function startAgent(more: Partial<GateInstallerOptions> = {}) {
  fs.mkdirSync(at("run/ringwall"), { recursive: true });
  const common = { directories: directories(), log: () => {} };
  const opener = new GateOpener({ ...common, areRulesLoaded: async () => areLoaded });
  const installer = new GateInstaller({
    ...common,
    shell: at("node/sh"),
    exemptNamespaces: ["ringwall", "kube-system"],
    isInMemory: async () => false,
    containerdSocket: at("containerd.sock"),
    ...more,
  });
  const sync = async (uptime?: number) => {
    if (uptime !== undefined) setUptime(uptime);
    for (const part of [opener, installer, opener]) await part.sync();
  };
  await sync();
  return {
    opener,
    installer,
    sync,
    get state() {
      return opener.state;
    },
  };
}

/** Calls the plugin as a runtime does. By default, it can start no other program. */
function call(command: string, namespace?: string, config: object = {}, path = "/nonexistent") {
  const [program = "", ...args] = shell;
  const pod = namespace === undefined ? "" : `;K8S_POD_NAMESPACE=${namespace};K8S_POD_NAME=web`;
  const { status, stdout, stderr } = spawnSync(program, [...args, at(PLUGIN)], {
    env: { PATH: path, CNI_COMMAND: command, CNI_ARGS: `IgnoreUnknown=1${pod}` },
    input: JSON.stringify({ cniVersion: "1.0.0", name: "pods", prevResult: RESULT, ...config }),
    encoding: "utf8",
  });
  expect(stderr).toBe("");
  return { status, output: stdout === "" ? undefined : JSON.parse(stdout) };
}

function isHeld(namespace: string | undefined): boolean {
  const { status, output } = call("ADD", namespace);
  expect(output).toEqual(status === 0 ? RESULT : expect.objectContaining({ code: 11 }));
  return status !== 0;
}

/** Answers the CRI's `Status` call as containerd 2.1 does. Changes of the result take effect. */
async function serveContainerd(more: object = {}) {
  const runtime = { config: at("net.d/"), bin: at("bin"), plugins: ["bridge"], status: 0, ...more };
  const server = createServer((_request, response) => {
    const Plugins = runtime.plugins.map((type) => ({ Network: { type } }));
    const config = {
      PluginConfDir: runtime.config,
      PluginDirs: ["/usr/lib/cni", runtime.bin],
      Networks: [{ Config: { Plugins } }],
    };
    const writer = new BinaryWriter().tag(1, 2).bytes(new Uint8Array());
    for (const [key, value] of Object.entries({ config: {}, cniconfig: config }))
      writer.tag(2, 2).fork().tag(1, 2).string(key).tag(2, 2).string(JSON.stringify(value)).join();
    response.addTrailers({ "grpc-status": runtime.status });
    response.end(Buffer.concat([Buffer.alloc(5), writer.finish()]));
  });
  await new Promise<void>((resolve) => server.listen(at("containerd.sock"), resolve));
  onTestFinished(() => void server.close());
  return runtime;
}

beforeEach(() => {
  root = fs.mkdtempSync(join(tmpdir(), "ringwall gate's-"));
  shell = ["/bin/sh"];
  for (const file of ["bin/bridge", "bin/portmap", "node/sh"]) write(file, "");
  writeNetwork();
  reboot();
  areLoaded = true;
});

afterEach(() => fs.rmSync(root, { recursive: true }));

describe.each(SHELLS)("the plugin in %s", (...command) => {
  beforeEach(async () => {
    shell = command;
    await startAgent();
  });

  it("holds pods after a reboot until the rules are loaded, except exempt ones", async () => {
    expect(isHeld("shop")).toBe(false);
    reboot();
    writeNetwork();
    const names = ["shop", "ringwall-x", "kube", "", "ringwall", "kube-system", undefined];
    expect(names.map(isHeld)).toEqual([true, true, true, true, false, false, false]);
    const gate = await startAgent();
    expect(isHeld("shop")).toBe(true);
    areLoaded = true;
    await gate.sync();
    expect(isHeld("shop")).toBe(false);
  });

  it("passes on exactly the previous result, whatever surrounds it", () => {
    const prevResult = { ...RESULT, dns: { search: ['}"{\\', "* $(x) %s é\n"] }, routes: [{}] };
    const decoy = { prevResult: { ips: [] }, name: "other" };
    const config = { prevResult, runtimeConfig: decoy, type: "prevResult", z: [decoy] };
    expect(call("ADD", "shop", config)).toEqual({ status: 0, output: prevResult });
    expect(call("ADD", "shop", { prevResult: undefined, args: decoy })).toMatchObject({
      status: 1,
      output: { code: 7 },
    });
  });

  it("answers all other commands while it holds pods", () => {
    reboot();
    for (const name of ["DEL", "CHECK", "GC", "STATUS"]) {
      expect(call(name, "shop"), name).toEqual({ status: 0, output: undefined });
    }
    expect(call("VERSION", undefined, { cniVersion: "1.2.0" }).output).toEqual({
      cniVersion: "1.2.0",
      supportedVersions: expect.arrayContaining(["0.3.1", "1.1.0", "1.2.0"]),
    });
  });

  it("gives up ten minutes after the first pod of each boot if no agent runs", () => {
    for (const firstPodAt of [5000, 30]) {
      reboot({ keepsRun: true });
      setUptime(firstPodAt);
      expect(call("ADD", "shop").output.msg).toContain("pods start in 600 s");
      setUptime(firstPodAt + HOLD_LIMIT_SECONDS - 1);
      expect(isHeld("shop")).toBe(true);
      setUptime(firstPodAt + HOLD_LIMIT_SECONDS);
      expect(isHeld("shop")).toBe(false);
    }
  });
});

describe("the gate", () => {
  it("does not give up while an agent is still trying", async () => {
    await startAgent();
    reboot();
    expect(isHeld("shop")).toBe(true);
    const gate = await startAgent();
    setUptime(3000);
    await gate.sync();
    expect(isHeld("shop")).toBe(true);
    setUptime(3000 + HOLD_LIMIT_SECONDS);
    expect(isHeld("shop")).toBe(false);
  });

  it("holds pods although the state directory is lost", async () => {
    await startAgent();
    reboot();
    fs.rmSync(at("state"), { recursive: true });
    expect(isHeld("shop")).toBe(true);
  });

  it("stays open through a restart of the agent", async () => {
    await startAgent();
    areLoaded = false;
    await startAgent();
    expect(isHeld("shop")).toBe(false);
  });

  it("is installed only once the node has its first rules", async () => {
    areLoaded = false;
    const gate = await startAgent();
    expect([gate.state, has(PLUGIN), has(DROP_IN)]).toEqual(["waiting", false, false]);
    areLoaded = true;
    await gate.sync();
    expect(fs.statSync(at(PLUGIN)).mode & 0o777).toBe(0o755);
    expect(JSON.parse(fs.readFileSync(at(DROP_IN), "utf8"))).toEqual({ type: "ringwall-gate" });
  });

  it("exempts the namespaces of a new installation before that has any rules", async () => {
    await startAgent();
    reboot();
    await startAgent({ exemptNamespaces: ["security"] });
    expect(["security", "ringwall"].map(isHeld)).toEqual([false, true]);
  });

  it("restores a deleted plugin, even while the network has no configuration", async () => {
    const gate = await startAgent();
    for (const file of [PLUGIN, "net.d/10-pods.conflist"]) fs.rmSync(at(file));
    await gate.sync();
    expect([gate.state, has(PLUGIN), has(DROP_IN)]).toEqual(["no-network", true, true]);
  });

  it("removes itself at its next call once it is turned off", async () => {
    await startAgent();
    reboot();
    expect(await turnOffBootGate(directories())).toBe(true);
    expect(isHeld("shop")).toBe(false);
    expect(call("ADD", "shop", {}, process.env.PATH)).toEqual({ status: 0, output: RESULT });
    expect(fs.readdirSync(at("net.d"))).toEqual(["10-pods.conflist"]);
    expect([has(PLUGIN), fs.readdirSync(at("state"))]).toEqual([false, []]);
    expect(await turnOffBootGate(directories())).toBe(false);
  });

  it("is not installed again by an installer that outlives it", async () => {
    const { installer } = await startAgent();
    await turnOffBootGate(directories());
    call("DEL", "shop", {}, process.env.PATH);
    await installer.sync();
    expect([has(PLUGIN), has(DROP_IN), fs.readdirSync(at("state"))]).toEqual([false, false, []]);
  });

  it("stays open when an agent takes over from 0.8.0, whose files the installer leaves alone", async () => {
    const gate = await startAgent();
    const bootId = fs.readFileSync(at("proc/sys/kernel/random/boot_id"), "utf8");
    write("run/ringwall/boot-gate", `open ${bootId}`);
    write(PLUGIN, "old");
    await gate.installer.sync();
    expect(fs.readFileSync(at(PLUGIN), "utf8")).toBe("old");
    areLoaded = false;
    await startAgent();
    expect(isHeld("shop")).toBe(false);
  });

  it("leaves the drop-ins of other plugins when it is removed", async () => {
    await startAgent();
    write("net.d/pods/other.conf", "{}");
    expect(spawnSync("/bin/sh", [at(PLUGIN), "remove"]).status).toBe(0);
    expect([has(PLUGIN), fs.readdirSync(at("net.d/pods"))]).toEqual([false, ["other.conf"]]);
  });
});

describe("the gate's state", () => {
  const linkShell = (target: string) => () => {
    fs.rmSync(at("node/sh"));
    write("node/restricted", "");
    fs.symlinkSync(target, at("node/sh"));
  };

  it.each([
    ["no-shell", "without /bin/sh", () => fs.rmSync(at("node/sh"))],
    ["no-shell", "if sh is a dangling link", linkShell("dash")],
    ["no-shell", "if sh is another program", linkShell("restricted")],
    ["no-network", "without a configuration", () => fs.rmSync(at("net.d"), { recursive: true })],
    ["no-network", "for a partial file", () => write("net.d/10-pods.conflist", "{")],
    ["no-network", "for a name that is a path", () => writeNetwork({ name: "../bin" })],
    ["not-chainable", "if a single plugin comes first", () => writeNetwork({}, "00-multus.conf")],
    ["not-chainable", "without drop-ins", () => writeNetwork({ loadOnlyInlinedPlugins: true })],
    ["no-plugins", "in another directory of plugins", () => fs.rmSync(at("bin/portmap"))],
    ["unwritable", "if the plugin cannot be written", () => write(`${PLUGIN}.tmp/x`, "")],
  ])("is %s %s, and the runtime is given no plugin", async (state, _, prepare) => {
    prepare();
    expect([(await startAgent()).state, has(PLUGIN), has(DROP_IN)]).toEqual([state, false, false]);
  });

  it("is active once containerd has loaded the drop-in", async () => {
    linkShell("/bin/busybox")();
    const containerd = await serveContainerd();
    const gate = await startAgent();
    await gate.sync();
    expect([gate.state, gate.installer.isUrgent]).toEqual(["unconfirmed", true]);
    containerd.plugins.push("ringwall-gate");
    await gate.sync();
    expect([gate.state, gate.installer.isUrgent]).toEqual(["active", false]);
  });

  it.each([
    ["unused-directory", "looks for plugins elsewhere", { bin: "/usr/libexec/cni" }],
    ["unconfirmed", "fails to answer", { status: 14 }],
  ])("is %s if containerd %s, and it is given no plugin", async (state, _, more) => {
    await serveContainerd(more);
    expect([(await startAgent()).state, has(PLUGIN), has(DROP_IN)]).toEqual([state, false, false]);
  });

  it.each([
    ["no containerd", undefined],
    ["Docker's containerd", { status: 12 }],
    ["a containerd that has other networks", { config: "/elsewhere", plugins: ["ringwall-gate"] }],
  ])("beside %s is active only after a call for the present network", async (_, more) => {
    if (more !== undefined) await serveContainerd(more);
    const gate = await startAgent();
    call("ADD", "shop", { name: "other" });
    await gate.sync(100);
    expect([gate.state, gate.installer.isUrgent]).toEqual(["unconfirmed", false]);
    call("ADD", "shop");
    await gate.sync();
    expect(gate.state).toBe("active");
    writeNetwork({ name: "new" }, "05-new.conflist");
    await gate.sync();
    expect([gate.state, has("net.d/new/ringwall-gate.conf")]).toEqual(["unconfirmed", true]);
  });

  it("is active after a reboot if the runtime has called the gate before the agent started", async () => {
    await startAgent();
    reboot();
    call("ADD", "kube-system", {}, process.env.PATH);
    expect((await startAgent()).state).toBe("active");
  });

  it("is no-installer once the installer has been silent for too long", async () => {
    const gate = await startAgent();
    setUptime(20 + REPORT_SECONDS);
    await gate.opener.sync();
    expect(gate.state).toBe("unconfirmed");
    setUptime(21 + REPORT_SECONDS);
    await gate.opener.sync();
    expect(gate.state).toBe("no-installer");
  });

  it("is volatile in memory or after a loss, until the files have survived a reboot", async () => {
    const stateAtStart = async (isInMemory: boolean) => {
      areLoaded = true;
      const gate = await startAgent({ isInMemory: async () => isInMemory });
      call("ADD", "shop");
      await gate.sync();
      return gate.state;
    };
    expect(await stateAtStart(true)).toBe("volatile");
    reboot();
    fs.rmSync(at(DROP_IN));
    expect([await stateAtStart(false), await stateAtStart(false)]).toEqual([
      "volatile",
      "volatile",
    ]);
    reboot();
    expect(await stateAtStart(true)).toBe("active");
  });
});
