import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { create } from "@bufbuild/protobuf";
import type { TableEnforcerOptions } from "@ringwall/agent";
import { idleSurvey } from "@ringwall/agent/testing";
import { AgentError } from "@ringwall/basics";
import { serviceOptions } from "@ringwall/bus";
import { bodyDigest, canonical } from "@ringwall/rendered";
import { eventually } from "@ringwall/testkit";
import { EnforcementMode, GuestGapKind, WorkloadPolicySchema } from "@ringwall/wire";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { readGuestOptions } from "./guest-options.ts";
import { Guests } from "./guests.ts";
import { nodeAttributes } from "./node-attributes.ts";
import {
  ContainerState,
  Event,
  PodRequestSchema,
  StateChangeEventSchema,
} from "./nri/gen/nri_pb.ts";
import { MockRuntime, type Sandbox } from "./nri/testing/mock-runtime.ts";
import { AGENT_OPTIONS } from "./options.ts";

const POLICY = canonical(create(WorkloadPolicySchema, { mode: EnforcementMode.ENFORCED }));
const BODY = { digest: bodyDigest(POLICY), policy: POLICY };

let directory: string;
let runtime: MockRuntime;
let guests: Guests;
let started: Guests[];
let beforeInstall: () => Promise<void>;
let learningBridges: string[];
let linkGaps: Map<string, { kind: GuestGapKind; detail: string }>;
let found: TableEnforcerOptions["found"];
/** The addresses and networks that the boot rules close. */
let closedAtBoot: string[];

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "ringwall-guests-"));
  runtime = new MockRuntime(join(directory, "nri.sock"));
  started = [];
  beforeInstall = async () => {};
  learningBridges = [];
  linkGaps = new Map();
  found = undefined;
  closedAtBoot = [];
});

afterEach(async () => {
  for (const each of started) await each.stop();
  await runtime.stop();
  await rm(directory, { recursive: true });
});

function read(...args: string[]) {
  const paths = [
    "--state-dir",
    join(directory, "state"),
    "--nri-socket",
    join(directory, "nri.sock"),
  ];
  const all = ["--backend", "nftables", ...paths, ...args];
  return readGuestOptions(serviceOptions(all, {}, AGENT_OPTIONS).own);
}

async function start(...args: string[]): Promise<void> {
  const options = read(...args);
  if (options === undefined) throw new Error("the options take no guests");
  const backend: TableEnforcerOptions["backend"] = {
    install: () => beforeInstall().then(() => new Map()),
    persist: async (table) => {
      const closed = [...(table?.bindings ?? [])].filter(([, { rules }]) => rules === "closed");
      closedAtBoot = [...closed.map(([address]) => address), ...(table?.networks ?? [])];
    },
    current: async () => undefined,
    findBypass: async () => "",
    survey: Object.assign(idleSurvey(), {
      findGaps: async () => linkGaps,
      learningBridges,
    }),
    repairDrift: async () => ({ repaired: 0, detail: "" }),
    remove: async () => {},
  };
  guests = new Guests(options, { backend, found, log: () => {} });
  started.push(guests);
  await guests.start();
}

/** Gives the workloads an enforced policy. */
async function push(workloads: readonly string[], instance = "uid"): Promise<void> {
  const each = (workload: string) => ({ workload, instance, body: BODY, addresses: ["10.9.9.9"] });
  const list = new Map(workloads.map((workload) => [workload, each(workload)]));
  await guests.enforcer.apply({ guests: list, networks: ["10.244.1.0/24"] });
}

function installed(): Record<string, string> {
  const entries = [...(guests.enforcer.table?.bindings ?? [])];
  return Object.fromEntries(
    entries.map(([address, { workload, rules }]) => [
      address,
      typeof rules === "string" ? rules : workload,
    ]),
  );
}

function sandbox(name: string, host: number, more: Sandbox = {}): Sandbox {
  const linux = { namespaces: [{ type: "pid" }, { type: "network" }] };
  const pod = { id: name, name, namespace: "shop", uid: "uid", pid: 100, linux };
  return Object.assign(pod, { ips: [`10.244.1.${host}`] }, more);
}

const handshakes = (count: number) =>
  eventually(
    "the plugin synchronizes",
    () => runtime.handshakes.length,
    (n) => n === count,
  );

async function connect(pods = "nri"): Promise<void> {
  await runtime.start();
  await start("--pods", pods);
  await handshakes(1);
}

describe("pods from NRI", () => {
  it("binds the running sandboxes of a list that comes in parts", async () => {
    const hostNetwork = { linux: { namespaces: [{ type: "pid" }] } };
    runtime.parts = [
      { pods: [sandbox("web.v2", 2), sandbox("no-process", 3, { pid: 0 })], more: true },
      {
        pods: [
          sandbox("before-reboot", 2, { pid: 0 }),
          sandbox("on-host", 9, hostNetwork),
          sandbox("dns", 4, { namespace: "kube-system", ips: ["FD00:0::4"] }),
        ],
        containers: [{ podSandboxId: "no-process" }],
      },
    ];
    await connect();
    await push(["shop_web__v2", "shop_before-reboot", "shop_on-host"]);
    expect(runtime.handshakes).toEqual([{ name: "10-ringwall", events: 15, more: [true, false] }]);
    expect(installed()).toEqual({
      "10.244.1.2": "shop_web__v2",
      "10.244.1.3": "closed",
      "fd00::4": "open",
    });
    expect(guests.view()).toEqual({
      source: "nri",
      addresses: { bound: 1, closed: 1, open: 1 },
      closedNetworks: ["10.244.1.0/24"],
      openNamespaces: [],
      unbound: ["shop_before-reboot", "shop_on-host"],
      problem: "",
    });
  });

  it.each([
    ["containerd", 100],
    ["CRI-O", 0],
  ])("ignores stopped sandboxes that %s lists with a container", async (_runtime, pid) => {
    const { CREATED, RUNNING, STOPPED } = ContainerState;
    const listed = [
      [sandbox("old", 2, { pid: 0 }), CREATED],
      [sandbox("web", 2, { pid }), RUNNING],
      [sandbox("web", 3, { pid: 0, id: "former-web" }), CREATED],
      [sandbox("ended", 4, { pid: 0 }), STOPPED],
      [sandbox("starting", 5, { pid }), CREATED],
    ] as const;
    const containers = listed.map(([{ id = "" }, state]) => ({ podSandboxId: id, state }));
    runtime.parts = [{ pods: listed.map(([pod]) => pod), containers }];
    await connect();
    await push(["shop_web", "shop_starting"]);
    expect(installed()).toEqual({ "10.244.1.2": "shop_web", "10.244.1.5": "shop_starting" });
  });

  it("answers RunPodSandbox only once the pod's policy has arrived and is installed", async () => {
    await connect();
    await push([]);
    const event = { event: Event.RUN_POD_SANDBOX, pod: sandbox("first", 2) };
    const atAnswer = runtime.call("StateChange", StateChangeEventSchema, event).then(installed);
    await eventually("the pod is known", installed, (now) => "10.244.1.2" in now);
    // A later call has made the round trip, so an early answer would have arrived by now.
    await runtime.send("StopPodSandbox", sandbox("unknown", 7));
    await push(["shop_first"]);
    expect(await atAnswer).toEqual({ "10.244.1.2": "shop_first" });
    expect(guests.enforcer.bound()?.guests[0]?.startedMs).toBeGreaterThan(0);
  });

  it.each([
    ["auto", ["hook"]],
    ["always", []],
  ])("with --close-unknown %s has the open namespaces %j", async (value, open) => {
    await start("--pods", "nri", "--close-unknown", value);
    // Nodes store this id, so its form must not change.
    const inboundRules = [{ ruleId: "new-pods:open:hook/tcp" }];
    const policy = create(WorkloadPolicySchema, { inboundRules });
    guests.enforcer.followHost({ policy, hasSession: true });
    expect(guests.view().openNamespaces).toEqual(open);
  });

  it("unbinds only what a stopping sandbox still holds", async () => {
    await connect();
    await push(["shop_old", "shop_new"]);
    await runtime.send("RunPodSandbox", sandbox("old", 2));
    await runtime.send("StopPodSandbox", sandbox("old", 2));
    await guests.enforcer.settled();
    expect(installed()).toEqual({});
    await runtime.send("RunPodSandbox", sandbox("new", 2));
    await runtime.send("CreateContainer", sandbox("old", 2));
    await runtime.send("RemovePodSandbox", sandbox("old", 2));
    await guests.enforcer.settled();
    expect(installed()).toEqual({ "10.244.1.2": "shop_new" });
  });

  it("fails the containers of a pod whose rules are missing, but not an exempt pod's", async () => {
    runtime.requestTimeoutMs = 20n;
    await connect();
    await push(["shop_web"]);
    beforeInstall = () => Promise.reject(new AgentError("backend-unavailable", "out of memory"));
    await runtime.send("RunPodSandbox", sandbox("web", 2));
    await expect(runtime.send("CreateContainer", sandbox("web", 2))).rejects.toThrow(
      /has not installed this pod's rules yet: .*out of memory/,
    );
    await runtime.send("CreateContainer", sandbox("nats", 3, { namespace: "ringwall" }));
    beforeInstall = async () => {};
    await guests.enforcer.check();
    await runtime.send("CreateContainer", sandbox("web", 2));
    expect(installed()).toEqual({ "10.244.1.2": "shop_web", "10.244.1.3": "open" });
  });

  it("keeps its bindings while the runtime restarts, and after a malformed message", async () => {
    runtime.parts = [{ pods: [sandbox("a", 2)] }];
    await connect();
    await push(["shop_a", "shop_b"]);
    await runtime.stop();
    await push(["shop_a", "shop_b"]);
    expect(installed()).toEqual({ "10.244.1.2": "shop_a" });
    runtime.parts = [{ pods: [sandbox("b", 2)] }];
    await runtime.start();
    await handshakes(2);
    await guests.enforcer.settled();
    expect(installed()).toEqual({ "10.244.1.2": "shop_b" });
    await expect(runtime.call("Other", PodRequestSchema, {})).rejects.toMatchObject({ code: 12 });
    runtime.socket?.write(Buffer.alloc(8, 0xff));
    await handshakes(3);
  });

  it("reads a call in the runtime's encoding, split between chunks", async () => {
    await connect();
    await push([]);
    const field = (number: number, ...parts: (string | Buffer)[]) => {
      const value = Buffer.concat(parts.map((part) => Buffer.from(part)));
      return Buffer.concat([Buffer.of(number * 8 + 2, value.length), value]);
    };
    const pod = [field(1, "id"), field(2, "a"), field(3, "uid"), field(4, "ringwall")];
    const event = [Buffer.of(8, 1), field(2, ...pod, field(10, "10.244.1.2"))];
    const call = Buffer.concat([field(2, "StateChange"), field(3, ...event)]);
    for (const part of [Buffer.of(0, 0, 0, call.length, 0, 0, 0, 99, 1, 0), call]) {
      runtime.socket?.write(Buffer.concat([Buffer.of(0, 0, 0, 1, 0, 0, 0, part.length), part]));
    }
    await eventually("the pod is bound", installed, (now) => now["10.244.1.2"] === "open");
    expect(guests.enforcer.isRunning("ringwall_a")).toBe(true);
  });

  it("refuses --pods auto without NRI, and takes the registry only when told to", async () => {
    expect(() => read("--pods", "auto")).toThrow(/no NRI socket at .* or set --pods registry/);
    await start("--pods", "registry");
    await push(["shop_a"]);
    expect([guests.source, installed()]).toEqual(["registry", { "10.9.9.9": "shop_a" }]);
    const facts = {};
    guests.addFactsTo(facts, () => undefined);
    // The pushed address is outside the node's pod CIDR.
    expect(facts).toEqual({ guests: "registry", guest_networks: "unused" });
  });

  it("reports long lists of exemptions and bridges in facts that a gateway keeps", async () => {
    const names = Array.from({ length: 60 }, (_, index) => `net_router-${index}`);
    await start("--pods", "registry", "--any-source", names.join());
    const facts = {};
    guests.addFactsTo(facts, () => undefined);
    learningBridges.push(...names);
    await push(["shop_a"]);
    const shortened = `${names.join().slice(0, 57)}...`;
    expect(facts).toMatchObject({ any_source: shortened, learning_bridges: shortened });
  });

  it("fails closed with --pods nri while there is no runtime", async () => {
    await start("--pods", "nri");
    await push(["shop_a"]);
    expect(guests.view()).toMatchObject({ closedNetworks: ["10.244.1.0/24"], unbound: ["shop_a"] });
    expect(guests.view().problem).toMatch(/^cannot reach the container runtime at .* \(ENOENT\)$/);
  });

  it.each(["auto", "nri"])("stays closed with --pods %s if NRI has no addresses", async (pods) => {
    runtime.parts = [{ pods: [sandbox("a", 2, { ips: [] })] }];
    await connect(pods);
    await push(["shop_a"]);
    const problem = expect.stringMatching(/does not report pod addresses/);
    expect(guests.view()).toMatchObject({ problem, closedNetworks: ["10.244.1.0/24"] });
  });
});

describe("a node", () => {
  function isProtected(installed = true): boolean {
    const status = { installed, version: 1n, detail: "" };
    return nodeAttributes({ canRejoin: true, bootId: "b", guests, status }).protected_boot === "b";
  }

  it("protects new pods only with its own policy and a working table, even without guests", async () => {
    await connect();
    expect(isProtected()).toBe(false);
    await guests.enforcer.apply({ guests: new Map(), networks: [], isRestored: true });
    expect([isProtected(), isProtected(false)]).toEqual([true, false]);
    beforeInstall = () => Promise.reject(new Error("no kernel"));
    await expect(push(["shop_web"])).rejects.toThrow();
    expect(isProtected()).toBe(false);
  });

  it("does not protect new pods while the packets of one pod skip the table", async () => {
    runtime.parts = [{ pods: [sandbox("a", 2)] }];
    await connect();
    await push(["shop_a"]);
    expect(isProtected()).toBe(true);
    linkGaps = new Map([["10.244.1.2", { kind: GuestGapKind.BYPASS, detail: "macvlan" }]]);
    await guests.enforcer.check();
    expect(guests.view()).toMatchObject({ problem: "", gaps: [{ detail: "macvlan" }] });
    expect(isProtected()).toBe(false);
  });

  it.each([
    ["auto", false],
    ["always", true],
  ])("without NRI and with --close-unknown %s protects new pods: %s", async (mode, expected) => {
    await start("--pods", "registry", "--close-unknown", mode);
    await push([]);
    expect(isProtected()).toBe(expected);
  });

  it.each(["auto", "nri"])(
    "with --pods %s closes its networks at boot, and no pod's address",
    async (pods) => {
      runtime.parts = [{ pods: [sandbox("web", 2)] }];
      await connect(pods);
      await push(["shop_web"]);
      expect(closedAtBoot).toEqual(["10.244.1.0/24"]);
    },
  );

  it("reports a sandbox's addresses with its UID, and withdraws them when it stops", async () => {
    runtime.parts = [{ pods: [sandbox("web", 2)] }];
    await connect();
    const reports: string[] = [];
    guests.reportTo((guest, { addresses, instance }) =>
      reports.push([guest, addresses, instance].join("|")),
    );
    await push(["shop_web"]);
    guests.enforcer.delete("web");
    await guests.enforcer.settled();
    expect(reports.slice(0, 2)).toEqual(["shop_web|10.244.1.2|uid", "shop_web||uid"]);
  });
});

describe("guests from a file", () => {
  it("follows the file, keeps the last valid version and reports the addresses", async () => {
    const path = join(directory, "guests.yaml");
    const problem = (text: string) =>
      eventually(
        "it reports",
        () => guests.view().problem,
        (now) => now.includes(text),
      );
    await writeFile(path, "db: 10.0.0.2\nweb: 10.0.0.3\n");
    await start("--guests", path);
    await push(["db", "web", "left-earlier"], "");
    const reports: string[] = [];
    guests.reportTo((guest, { addresses }) => reports.push(`${guest}=${addresses}`));
    await expect.poll(() => reports).toEqual(["left-earlier=", "db=10.0.0.2", "web=10.0.0.3"]);
    reports.length = 0;

    await writeFile(path, "db: 10.0.0.x\n");
    await problem(`${path}: db: "10.0.0.x" is not an IP address`);
    await rm(path);
    await problem(`cannot read ${path} (ENOENT)`);
    expect(installed()).toEqual({ "10.0.0.2": "db", "10.0.0.3": "web" });

    await writeFile(path, "db: 10.0.0.3\n");
    await eventually(
      "it recovers",
      () => guests.view().problem,
      (now) => now === "",
    );
    expect(installed()).toEqual({ "10.0.0.3": "db" });
    expect(new Set(reports)).toEqual(new Set(["db=10.0.0.3", "web="]));
  });

  /** Starts a process with a valid file, and then one with a typing error in it. */
  async function restartWithTypo(holders: Record<string, string>): Promise<void> {
    const path = join(directory, "guests.yaml");
    await writeFile(path, "db: 10.0.0.2\n");
    await start("--guests", path);
    await guests.stop();
    await writeFile(path, "db: 10.0.0.2\nweb: 10.0.0.x\n");
    found = { isEnforcing: true, holders: new Map(Object.entries(holders)) };
    await start("--guests", path);
    await push(["db", "web"], "");
  }

  it("uses the last valid version of an earlier process, and says so", async () => {
    await restartWithTypo({ "10.0.0.2": "db" });
    expect(installed()).toEqual({ "10.0.0.2": "db" });
    expect(guests.view().problem).toMatch(/is not an IP address; using its last valid version$/);
  });

  it("keeps the kernel's table if that version lacks an address which the table filters", async () => {
    await restartWithTypo({ "10.0.0.2": "db", "10.0.0.3": "web" });
    expect(guests.enforcer.table).toBeUndefined();
    expect(guests.view().problem).toMatch(/is not an IP address$/);
  });

  it("reports a file that it cannot copy, and tries again", async () => {
    const path = join(directory, "guests.yaml");
    await writeFile(path, "db: 10.0.0.2\n");
    await writeFile(join(directory, "state"), "");
    await start("--guests", path);
    await push(["db"], "");
    expect(installed()).toEqual({ "10.0.0.2": "db" });
    expect(guests.view().problem).toContain("cannot store a copy");
    await rm(join(directory, "state"));
    await eventually(
      "it recovers",
      () => guests.view().problem,
      (now) => now === "",
    );
  });
});

it.each([
  [["--guests", "g", "--pods", "auto"], "give only one of --guests and --pods"],
  [["--pods", "auto", "--estate", "e"], "--pods cannot be combined with --estate"],
  [["--close-unknown", "always"], "need --guests or --pods"],
  [["--routed", "10.88.0.0/16", "--pods", "auto"], "cannot be combined with --pods"],
  [["--routed", "yes"], "is not a CIDR"],
  [["--routed", "0.0.0.0/0"], "cannot be unique"],
  [["--any-source", "vpn-*", "--backend", "file"], "--any-source needs --backend nftables"],
  [["--pods", "nri", "--exempt-namespaces", "a;b"], '"a;b" is not the name of a namespace'],
  [["--pods", "nri", "--guest-networks", "10.0.0.0/33"], "is not a CIDR prefix"],
])("refuses the options %j", (args, message) => {
  expect(() => read(...args)).toThrow(message);
});
