import { mkdir, mkdtemp, rename, rm, utimes, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { inspect } from "node:util";
import { create, type MessageInitShape, toJsonString } from "@bufbuild/protobuf";
import { CONTAINER_LIST_MAX_AGE_MS, MemoryGuestBackend } from "@ringwall/agent";
import { serviceOptions } from "@ringwall/bus";
import { bodyDigest, canonical } from "@ringwall/rendered";
import { eventually } from "@ringwall/testkit";
import {
  ContainerListSchema,
  type ContainerSchema,
  EnforcementMode,
  type InventoryReport,
  ProblemKind,
  Protocol,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { ContainerHost } from "./container-host.ts";
import { readGuestOptions } from "./guest-options.ts";
import { Guests } from "./guests.ts";
import { AGENT_OPTIONS } from "./options.ts";

type ContainerInit = MessageInitShape<typeof ContainerSchema>;

const POLICY = canonical(create(WorkloadPolicySchema, { mode: EnforcementMode.ENFORCED }));
const BODY = { digest: bodyDigest(POLICY), policy: POLICY };
const [DEFAULT, SHOP, SHOP6] = ["172.17.0.0/16", "172.18.0.0/16", "fd00:18::/64"];
const NETWORKS = [
  { title: "bridge", bridge: "docker0", subnets: [DEFAULT], isDefault: true },
  { title: "shop", bridge: "br-shop", subnets: [SHOP, SHOP6], localSubnets: [SHOP] },
];
const [WEB, DB] = ["shop_web_hv", "shop_db_hv"];

function container(service: string, addresses: string[], more: object = {}): ContainerInit {
  const title = `${service}-${addresses[0]?.split(".").at(-1)}`;
  return { title, run: `run-${title}`, name: { project: "shop", service }, addresses, ...more };
}

const web = container("web", ["172.18.0.2"]);
const db = container("db", ["172.18.0.3"]);
const other = container("other", ["172.18.0.9"], { name: undefined });

let directory: string;
let backend: MemoryGuestBackend;
let host: ContainerHost;
let guests: Guests | undefined;
let problems: Map<ProblemKind, string | undefined>;
let reports: Map<string, InventoryReport>;
let facts: Record<string, string>;
let timers: Set<{ readonly delayMs: number; readonly call: () => void }>;
/** The guests that have a policy, with their registered addresses. */
let held: Record<string, string[]>;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "ringwall-containers-"));
  backend = new MemoryGuestBackend();
  held = {};
});

afterEach(async () => {
  await stop();
  await rm(directory, { recursive: true });
});

const listPath = () => join(directory, "run", "follower", "containers.json");

async function writeList(containers: ContainerInit[] | string, more: object = {}): Promise<void> {
  const text =
    typeof containers === "string"
      ? containers
      : toJsonString(
          ContainerListSchema,
          create(ContainerListSchema, { containers, networks: NETWORKS, ...more }),
        );
  await mkdir(dirname(listPath()), { recursive: true });
  await writeFile(`${listPath()}.tmp`, text);
  await rename(`${listPath()}.tmp`, listPath());
}

const stopFollower = () => rm(dirname(listPath()), { recursive: true });

function admit(state: "enforced" | "admitted" | "withdrawn" | undefined, version = 5n): void {
  const inboundRules = state ? [{ ruleId: `containers:${state}:shop/tcp` }] : [];
  host.followPolicy(create(WorkloadPolicySchema, { version, inboundRules }));
}

async function push(next: typeof held, isRestored = false): Promise<void> {
  held = next;
  const list = Object.entries(next).map(([workload, registered]) => {
    const addresses = isRestored ? [] : registered;
    return [workload, { workload, instance: "", body: BODY, addresses }] as const;
  });
  await guests?.enforcer.apply({ guests: new Map(list), networks: [], isRestored });
}

/** Starts an agent whose stored policy has this marker. */
async function start(state?: Parameters<typeof admit>[0], args: string[] = [], version = 5n) {
  const stateDir = join(directory, "state");
  const all = ["--backend", "nftables", "--state-dir", stateDir, ...args];
  const options = readGuestOptions(serviceOptions(all, {}, AGENT_OPTIONS).own);
  if (options === undefined) throw new Error("the options take no guests");
  [problems, reports, timers, facts] = [new Map(), new Map(), new Set(), {}];
  const after = (delayMs: number, call: () => void) => {
    const timer = { delayMs, call };
    timers.add(timer);
    return () => void timers.delete(timer);
  };
  const log = () => {};
  const path = args.includes("--pods") ? undefined : listPath();
  const { routedPool } = options;
  host = await ContainerHost.start({
    host: "hv",
    stateDir,
    path,
    log,
    routedPool,
    natsPorts: () => [4222],
    clock: { after },
  });
  host.addFactsTo(facts, () => {});
  admit(state, version);
  const startGuests = async () => {
    const found = await backend.current();
    const started = new Guests(options, { backend, found, log, containers: host.followed });
    guests = started;
    await started.start();
    await push(held, true);
    started.reportTo((guest, report) => reports.set(guest, report));
    return started;
  };
  const agent = {
    reportProblem: (kind: ProblemKind, cause: string | undefined) => void problems.set(kind, cause),
    reportContainerNotes: () => {},
  };
  const isLazy = options.source.kind === "containers";
  await host.attach(agent, isLazy ? undefined : await startGuests(), startGuests);
}

async function stop(): Promise<void> {
  await host.stop();
  await guests?.stop();
  guests = undefined;
}

/** Starts an agent that enforces web and db, beside a container that is not admitted. */
async function enforce(): Promise<void> {
  await writeList([web, db, other]);
  await start("enforced");
  await push({ [WEB]: ["172.18.0.2"], [DB]: ["172.18.0.3"] });
  await binds(ENFORCED);
}

const ENFORCED = { "172.18.0.2": WEB, "172.18.0.3": DB, "172.18.0.9": "open" };

function bindings(): Record<string, string> {
  return Object.fromEntries(
    [...(backend.table?.bindings ?? [])].map(([address, { workload, rules }]) => [
      address,
      typeof rules === "string" ? rules : workload,
    ]),
  );
}

async function becomes(read: () => unknown, wanted: unknown): Promise<void> {
  await eventually(
    "the expected value",
    async () => {
      try {
        expect(read()).toEqual(wanted);
        return "";
      } catch {
        return inspect(read());
      }
    },
    (found) => found === "",
  );
}

const binds = (wanted: Record<string, string>) => becomes(bindings, wanted);
const waiting = () => problems.get(ProblemKind.CONTAINERS_WAITING);
const unfollowed = () => problems.get(ProblemKind.CONTAINERS_NOT_FOLLOWED);
const gaps = () => (guests?.view().gaps ?? []).map(({ workload, kind }) => `${workload} ${kind}`);

describe("a host that admits no project", () => {
  it("notices a list in a new or replaced directory, and takes no guests", async () => {
    await start();
    expect(facts).toEqual({ containers: "ready" });
    for (const title of ["first", "second"]) {
      await writeList([{ ...web, title }]);
      await becomes(() => host.view().notes, [{ kind: "not-admitted", names: [title], count: 1 }]);
      expect(facts).toEqual({ containers: "followed" });
      await rm(join(directory, "run"), { recursive: true });
      await becomes(() => facts, { containers: "ready" });
    }
    expect([guests, backend.table, unfollowed(), waiting()]).toEqual(Array(4).fill(undefined));
    expect(host.followed?.isStored).toBe(false);
  });
});

describe("an admitted project", () => {
  it("has no local addresses in the pool of --routed", async () => {
    await writeList([web, db]);
    await start("admitted", ["--routed", "172.18.0.2/32"]);
    const local = () => [WEB, DB].map((id) => reports.get(id)?.localAddresses);
    await becomes(local, [[], ["172.18.0.3"]]);
  });

  it("is closed and waiting from the moment of its admission until its policies are installed", async () => {
    await writeList([web, db, other]);
    await start();
    admit("enforced");
    expect(waiting()).toContain("not installed yet");
    await binds({ "172.18.0.2": "closed", "172.18.0.3": "closed", "172.18.0.9": "open" });
    await becomes(() => [...reports.keys()].sort(), [DB, WEB]);
    expect(guests?.closedNetworks).toEqual([SHOP, SHOP6]);
    await push({ [WEB]: ["172.18.0.2"] });
    await becomes(waiting, `no policy has arrived for ${DB}`);
    await push({ ...held, [DB]: ["172.18.0.3"] });
    await becomes(waiting, undefined);
    expect(bindings()).toEqual(ENFORCED);
  });

  it("keeps its holders and rules from visibility to enforcement", async () => {
    await writeList([web, db]);
    await start("admitted");
    await binds({ "172.18.0.2": "open", "172.18.0.3": "open" });
    expect(backend.table?.engine?.closesNewBridges).toBe(false);
    await push({ [WEB]: ["172.18.0.2"] });
    // Another guest is enforced, but this project closes nothing.
    await binds({ "172.18.0.2": WEB, "172.18.0.3": "open" });
    expect(guests?.closedNetworks).toEqual([]);
    admit("enforced");
    expect(waiting()).toContain("not installed yet");
    await binds({ "172.18.0.2": WEB, "172.18.0.3": "closed" });
    expect(backend.table?.bindings.get("172.18.0.3")).toMatchObject({
      workload: DB,
      run: "run-db-3",
    });
  });

  it("gives one guest all addresses and ports of its replicas", async () => {
    await enforce();
    const addresses = ["172.18.0.4", "fd00:18::4"];
    const port = { protocol: Protocol.TCP, hostAddress: "::", hostPort: 8080, port: 80, addresses };
    await writeList([web, container("web", addresses, { publishedPorts: [port] })]);
    await binds({ "172.18.0.2": WEB, "172.18.0.4": WEB, "fd00:18::4": WEB });
    expect(backend.table?.engine?.publishedPorts).toMatchObject([port]);
    await becomes(() => reports.get(WEB)?.addresses, ["172.18.0.2", ...addresses]);
    await becomes(() => reports.get(DB)?.addresses, []);
    expect([gaps(), waiting()]).toEqual([[], undefined]);
  });

  it("sends no route to a job that runs beside a replica", async () => {
    await enforce();
    const replica = { ...web, services: ["shop/web"] };
    await writeList([replica, container("web", ["172.18.0.4"])]);
    await becomes(() => reports.get(WEB)?.addresses, ["172.18.0.2", "172.18.0.4"]);
    expect(reports.get(WEB)).toMatchObject({
      services: ["shop/web"],
      check: { passing: ["172.18.0.2"] },
    });
    await writeList([replica]);
    await becomes(() => reports.get(WEB)?.check, undefined);
  });

  it("closes an address until the registry no longer has it for its former holder", async () => {
    await enforce();
    await writeList([container("web", ["172.18.0.3"]), { ...other, addresses: ["172.18.0.2"] }]);
    await binds({ "172.18.0.2": "closed", "172.18.0.3": "closed" });
    await becomes(waiting, expect.stringContaining("172.18.0.2"));
    await stop();
    await start("enforced");
    await binds({ "172.18.0.2": "closed", "172.18.0.3": "closed" });
    await push({ [WEB]: ["172.18.0.3"], [DB]: [] });
    await binds({ "172.18.0.2": "open", "172.18.0.3": WEB });
    await becomes(waiting, undefined);
  });

  it("keeps a stopped guest's address from the open containers of its network", async () => {
    await enforce();
    await writeList([db, other]);
    await becomes(() => backend.table?.engine?.givenUp, ["172.18.0.2"]);
    await push({ ...held, [WEB]: [] });
    await becomes(() => backend.table?.engine?.givenUp, undefined);
  });

  it("closes an address in the very install that registers it for its former holder", async () => {
    await enforce();
    await writeList([web, db, container("web", ["172.18.0.4"])]);
    await binds({ "172.18.0.2": WEB, "172.18.0.3": DB, "172.18.0.4": WEB });
    const installed: (string | undefined)[] = [];
    guests?.enforcer.watch(() => installed.push(bindings()["172.18.0.4"]));
    await push({ ...held, [DB]: ["172.18.0.3", "172.18.0.4"] });
    expect(new Set(installed)).toEqual(new Set(["closed"]));
  });

  it("closes the replicas beyond the limit of addresses, and keeps the registered ones", async () => {
    await enforce();
    const replicas = Array.from({ length: 64 }, (_, at) =>
      container("web", [`172.18.1.${100 + at}`]),
    );
    await writeList([...replicas, web]);
    await becomes(gaps, [`${WEB} too-many-addresses`]);
    expect(Object.entries(bindings()).filter(([, rules]) => rules !== WEB)).toEqual([
      ["172.18.1.163", "closed"],
    ]);
    await becomes(() => reports.get(WEB)?.addresses.length, 64);
  });

  it("reports the containers that rules cannot protect", async () => {
    await enforce();
    const publishedPorts = [
      { hostAddress: "::", hostPort: 8080, port: 80, addresses: ["172.18.0.2"] },
    ];
    const onHost = container("db", [], { title: "db", unprotected: "host network" });
    await writeList([container("web", ["172.18.0.2"], { publishedPorts }), onHost], {
      rootlessUsers: ["ann"],
    });
    await becomes(gaps, [`${DB} bypass`]);
    expect(host.view().notes.map(({ kind, names }) => `${kind}: ${names}`)).toEqual([
      "unprotected: db (host network)",
      "rootless: ann",
      "ipv6-port: web-2 (8080)",
    ]);
  });

  it("registers a running container without an address again after its record is lost", async () => {
    await writeList([container("db", [], { unprotected: "host network" })]);
    await start("enforced");
    await push({ [DB]: [] });
    await becomes(() => [waiting(), reports.has(DB)], [undefined, true]);
    reports.clear();
    await push({});
    await becomes(() => reports.get(DB)?.container?.service, "db");
  });

  it("does not open an address that a container without a name shares with it", async () => {
    await enforce();
    await writeList([{ ...other, addresses: ["172.18.0.2"] }, web]);
    await binds({ "172.18.0.2": WEB });
  });

  it("closes the default network once one of its guests has used it", async () => {
    await enforce();
    await writeList([container("web", ["172.17.0.2"])]);
    await binds({ "172.17.0.2": WEB });
    await writeList([]);
    await binds({});
    expect(guests?.closedNetworks).toContain(DEFAULT);
  });

  it("says why a new service stays closed once the project's document is gone", async () => {
    await enforce();
    admit("withdrawn", 6n);
    await writeList([web, container("new", ["172.18.0.5"])]);
    await binds({ "172.18.0.2": WEB, "172.18.0.5": "closed" });
    await becomes(waiting, expect.stringContaining("no document admits"));
  });

  it("loses its table when it is no longer admitted", async () => {
    await enforce();
    admit(undefined, 6n);
    await becomes(() => backend.table, undefined);
    await stopFollower();
    await becomes(() => facts.containers, "ready");
    expect([unfollowed(), waiting()]).toEqual([undefined, undefined]);
  });

  it("stays closed if the agent restarts with an older policy", async () => {
    await enforce();
    await stop();
    await start(undefined, [], 4n);
    expect(guests?.enforcer.table?.engine?.closesNewBridges).toBe(true);
  });

  it("leaves an address in the guests file and the guest networks as they were", async () => {
    const file = join(directory, "guests.yaml");
    await writeFile(file, "vm: 172.18.0.3");
    await writeList([web, db, other]);
    await start("enforced", ["--guests", file, "--guest-networks", "172.18.0.8/29"]);
    await push({ vm: [], [WEB]: [], [DB]: [] });
    await binds({ "172.18.0.2": WEB, "172.18.0.3": "vm" });
    expect(guests?.closedNetworks).toContain("172.18.0.8/29");
    await becomes(gaps, [`${DB} unlisted`]);
  });

  it("is a problem on a Kubernetes node", async () => {
    await start("admitted", ["--pods", "registry"]);
    expect([facts.containers, unfollowed()]).toEqual(["ready", expect.stringContaining("--pods")]);
  });
});

describe("a container whose labels are in doubt", () => {
  const doubted = (project: string, address: string, lacksImage: boolean) =>
    container("x", [address], {
      name: undefined,
      claims: [{ project, service: "db" }],
      lacksImage,
    });

  it("is closed only if it claims an enforced project and is on such a network", async () => {
    await enforce();
    const publishedPorts = [
      { hostAddress: "::", hostPort: 8080, port: 80, addresses: ["172.18.0.5"] },
    ];
    const heir = { ...doubted("shop", "172.18.0.5", false), publishedPorts } as ContainerInit;
    await writeList([
      web,
      heir,
      doubted("blog", "172.18.0.6", true),
      doubted("shop", "172.17.0.7", false),
    ]);
    await binds({
      "172.18.0.2": WEB,
      "172.18.0.5": "closed",
      "172.18.0.6": "open",
      "172.17.0.7": "open",
    });
    expect(backend.table?.engine?.publishedPorts).toMatchObject(publishedPorts);
    expect(host.view().notes.map(({ kind, names }) => `${kind}: ${names}`)).toEqual([
      "not-admitted: x-6,x-7",
      "closed: x-5 (named only by its image; use compose run)",
    ]);
    expect([gaps(), waiting()]).toEqual([[], undefined]);
  });

  it.each([
    ["enforced", "closed", "is closed"],
    ["admitted", "open", "is without rules"],
  ] as const)("is a gap of an %s guest if its image is gone", async (state, rules, text) => {
    await writeList([doubted("shop", "172.18.0.3", true)]);
    await start(state);
    await push({ [DB]: [] });
    await binds({ "172.18.0.3": rules });
    const detail = () => guests?.view().gaps?.find(({ workload }) => workload === DB)?.detail;
    await becomes(detail, expect.stringMatching(`${text}: its image is gone.*recreate it`));
    expect(reports.get(DB)).toMatchObject({ addresses: [], container: { service: "db" } });
  });
});

describe("a service in the network of another", () => {
  it("has a gap only while it has a guest from earlier", async () => {
    await enforce();
    const coveredName = { project: "shop", service: "db" };
    await writeList([web, container("web", [], { coveredName, networkOwner: "web-2" })]);
    await push({ [WEB]: ["172.18.0.2"], [DB]: [] });
    await becomes(gaps, [`${DB} bypass`]);
    expect(guests?.view().gaps?.[0]?.detail).toContain(`workload deregister ${DB}`);
    await push({ [WEB]: ["172.18.0.2"] });
    await becomes(() => [gaps(), waiting(), host.view().notes], [[], undefined, []]);
  });
});

describe("a job that has ended before it was listed", () => {
  it("stays in its guest until the registry has had its address", async () => {
    await writeList([web], { ended: [{ ...db, startedUnixMs: 5000n }] });
    await start("admitted");
    await becomes(() => reports.get(DB)?.addresses, ["172.18.0.3"]);
    expect(guests?.enforcer.bound()?.guests.at(-1)).toMatchObject({
      workload: DB,
      heldSinceMs: 5000,
    });
    await push({ [DB]: ["172.18.0.3"] });
    await becomes(() => reports.get(DB)?.addresses, []);
  });

  it("gets a guest, but no address that has changed hands", async () => {
    await writeList([{ ...other, addresses: ["172.18.0.3"] }], { ended: [db] });
    await start("admitted");
    await becomes(() => reports.get(DB)?.addresses, []);
  });

  it("gives no access in or beside an enforced project", async () => {
    await writeList([web], {
      ended: [db, { ...other, name: { project: "blog", service: "job" } } as ContainerInit],
    });
    await start();
    const inboundRules = ["enforced:shop", "admitted:blog"].map((each) => ({
      ruleId: `containers:${each}/tcp`,
    }));
    host.followPolicy(create(WorkloadPolicySchema, { version: 6n, inboundRules }));
    await binds({ "172.18.0.2": "closed", "172.18.0.9": "closed" });
    await becomes(() => [...reports.keys()].sort(), ["blog_job_hv", WEB]);
  });
});

describe("without a current list", () => {
  it("follows a list that is only late, and says so", async () => {
    await enforce();
    await writeList([web], { problem: "the engine is slow", isLate: true });
    await binds({ "172.18.0.2": WEB });
    expect(unfollowed()).toContain("the engine is slow");
    expect(guests?.closedNetworks).toEqual([SHOP, SHOP6]);
    await stopFollower();
    await becomes(() => guests?.closedNetworks, [DEFAULT, SHOP, SHOP6]);
  });

  const faults: [string, () => Promise<unknown>, string][] = [
    ["missing", stopFollower, "systemctl enable --now ringwall-containers"],
    ["not JSON", () => writeList("{"), "cannot use"],
    ["invalid", () => writeList([container("web", ["172.18.0.256"])]), "not an IP address"],
    ["troubled", () => writeList([], { problem: "the engine is down" }), "the engine is down"],
  ];

  it.each(faults)(
    "containers keep their rules while it is %s, also after a restart",
    async (_, fault, reason) => {
      await enforce();
      await fault();
      for (const restarts of [false, true]) {
        if (restarts) await stop().then(() => start("enforced"));
        await becomes(unfollowed, expect.stringContaining(reason));
        await becomes(() => gaps().sort(), [`${DB} not-followed`, `${WEB} not-followed`]);
        expect(bindings()).toEqual(ENFORCED);
        expect(guests?.closedNetworks).toEqual([DEFAULT, SHOP, SHOP6]);
      }
      await writeList([web]);
      await binds({ "172.18.0.2": WEB });
      await becomes(() => [unfollowed(), gaps()], [undefined, []]);
    },
  );

  it("counts the age of a list from its arrival, whatever its time says", async () => {
    await enforce();
    const [timer] = timers;
    await utimes(listPath(), 1, 1);
    await becomes(() => timers.has(timer ?? { delayMs: 0, call: () => {} }), false);
    expect([unfollowed(), [...timers].map(({ delayMs }) => delayMs)]).toEqual([
      undefined,
      [CONTAINER_LIST_MAX_AGE_MS],
    ]);
    for (const { call } of [...timers]) call();
    expect(unfollowed()).toContain("no longer updated");
  });

  it.each([-100, 3600])("does not trust a list from %i s ahead at its start", async (aheadS) => {
    await writeList([web]);
    await utimes(listPath(), 1, Date.now() / 1000 + aheadS);
    await start("enforced");
    expect(unfollowed()).toContain("no longer updated");
    expect([bindings(), backend.table?.engine?.closesNewBridges]).toEqual([{}, true]);
  });

  it("spares the network of a NATS server that has stopped, also after a restart", async () => {
    const port = { hostAddress: "0.0.0.0", hostPort: 4222, port: 4222, addresses: ["172.17.0.2"] };
    await enforce();
    await writeList([
      web,
      container("nats", port.addresses, { name: undefined, publishedPorts: [port] }),
    ]);
    await binds({ "172.18.0.2": WEB, "172.17.0.2": "open" });
    await writeList([web]);
    await binds({ "172.18.0.2": WEB });
    await stop();
    await stopFollower();
    await start("enforced");
    await becomes(unfollowed, expect.stringContaining("no list"));
    expect(guests?.closedNetworks).toEqual([SHOP, SHOP6]);
  });

  it("binds no address from before a reboot, and closes the last known networks", async () => {
    await enforce();
    await stop();
    await stopFollower();
    backend = new MemoryGuestBackend();
    await start("enforced");
    expect([bindings(), guests?.closedNetworks]).toEqual([{}, [DEFAULT, SHOP, SHOP6]]);
    await writeList([container("web", ["172.18.0.7"])]);
    await binds({ "172.18.0.7": WEB });
  });
});
