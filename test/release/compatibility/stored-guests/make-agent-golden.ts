// Saves the files that a checkout's agent writes for some hosts, and what it finds in them after a restart.
// Usage: make-agent-golden.ts CHECKOUT FILE. Never rewrite a golden file; add one for each new format.
import { globSync, readFileSync, statSync } from "node:fs";
import { mkdir, mkdtemp, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { bodyDigest, canonical, schemaLevelOf } from "@ringwall/rendered";
import {
  ContainerListSchema,
  EnforcementMode,
  type GuestPush,
  InputsSchema,
  Protocol,
  RuleAction,
  RuleDirection,
  RuleTier,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { containerGuestId } from "@ringwall/wire/node";
import { bootId } from "../../../../packages/base/files/src/index.ts";
import type { GuestState } from "../../../../packages/host/agent/src/guests/guest-record.ts";
import { body, wholePush } from "../../../../packages/host/agent/src/guests/testing/pushes.ts";
import type { PolicyRecord } from "../../../../packages/host/agent/src/record.ts";
import {
  type AgentCode,
  describeHost,
  GOLDEN_BOOT,
  type GoldenHost,
  HOST,
  loadAgent,
  replaceBootId,
} from "./agent-files.ts";
import { encodeBytes } from "./golden-file.ts";

type PolicyParts = Omit<MessageInitShape<typeof WorkloadPolicySchema>, "$typeName">;
type WriteHost = (code: AgentCode, state: string, spare: string) => Promise<void>;

const NO_GUESTS: GuestState = { guests: new Map(), networks: ["10.4.0.0/24"] };
const CONTAINER = containerGuestId(HOST, { project: "shop", service: "web" });

const match = (ruleId: string, peerCidrs: string[]) => {
  return { ruleId, peerCidrs, protocol: Protocol.TCP, ports: [{ start: 80, end: 80 }] };
};
const ADMIN = { direction: RuleDirection.INBOUND, tier: RuleTier.ADMIN };
const DENIAL = { ...ADMIN, match: match("lab/tcp", ["10.9.0.0/16"]), action: RuleAction.DENY };
const BY_INTERFACE = {
  ...ADMIN,
  match: match("vpn/tcp", ["0.0.0.0/0"]),
  action: RuleAction.ALLOW,
  order: 1,
  interfaces: ["wg0"],
};
const ROUTE = {
  outbound: "pay/db",
  route: "pay/db",
  virtualAddressV4: "240.0.0.7",
  splits: [{ key: "all", weight: 1, endpoints: ["tcp/10.4.1.1:5432@5432"] }],
};
const clusterService = { addresses: ["10.96.0.1"], ports: ["tcp/80"] };
const nodeRoute = (endpoint: string) => ({
  outbound: "node:pay/api",
  route: "pay/service:api",
  clusterService,
  splits: [{ key: "a", weight: 1, port: "tcp/80", endpoints: [`tcp/${endpoint}:80@80`] }],
});

const RULES = { orderedRules: [DENIAL, BY_INTERFACE] };
const RESETTING = { ...ROUTE, resetConnections: true };
/** What a policy of each schema level adds, from level 1 on. */
const LEVELS: readonly PolicyParts[] = [
  { outboundRoutes: [ROUTE] },
  { orderedRules: [DENIAL], outboundRoutes: [ROUTE] },
  { ...RULES, outboundRoutes: [ROUTE] },
  { ...RULES, outboundRoutes: [{ ...ROUTE, clusterService }] },
  { ...RULES, outboundRoutes: [RESETTING] },
  { ...RULES, outboundRoutes: [RESETTING, nodeRoute("10.4.1.2")] },
];

function policyOf(version: bigint, parts: PolicyParts) {
  const inboundRules = [match("web/tcp", ["10.0.0.0/8"])];
  const base = { version, mode: EnforcementMode.ENFORCED, inboundRules };
  return canonical(create(WorkloadPolicySchema, { ...base, ...parts }));
}

function recordOf(version: bigint, parts: PolicyParts): PolicyRecord {
  const policy = policyOf(version, parts);
  const inputs = create(InputsSchema, { generation: 1n, registryRevision: version });
  return { workload: HOST, epoch: 3n, digest: bodyDigest(policy), inputs, policy };
}

/** Builds a push for two pods with a wide set, one that takes its node's route, and a container. */
function pushOf(version: bigint, peers: string[]): GuestPush {
  const route = { outbound: "pay/api", route: "node:pay/service:api" };
  const bodies = {
    "wide-1": body(80, peers),
    "wide-2": body(443, peers),
    routed: policyOf(0n, { inboundRules: [match("api/tcp", peers)], outboundRoutes: [route] }),
    [CONTAINER]: body(8080, peers),
  };
  const push = wholePush(version, bodies, version);
  const [inputs] = push.inputs;
  if (inputs === undefined) throw new Error("the push has no inputs");
  push.inputs.push({ ...inputs, wideSets: new Uint8Array(32).fill(Number(version)) });
  for (const head of push.heads) {
    if (head.workload.startsWith("wide-")) head.inputsIndex = 1;
    if (head.workload === CONTAINER) head.instance = "";
  }
  return push;
}

function accept(code: AgentCode, before: GuestState, push: GuestPush): GuestState {
  const { state, rejected } = code.acceptWhole(before, push);
  if (rejected.size > 0) throw new Error([...rejected].join());
  return state;
}

/** Stores a project with a running container, and a stopped one that has used the network `proxy`. */
async function writeContainers(
  code: AgentCode,
  state: string,
  hasNetworks: boolean,
): Promise<void> {
  const users = { default: "", shop: "shop", blog: "blog", proxy: "" };
  const listOf = (service: string, address: string) =>
    create(ContainerListSchema, {
      networks: Object.entries(users).map(([title, project], at) => ({
        title,
        bridge: `br-${title}`,
        subnets: [`172.18.${at}.0/24`],
        isDefault: title === "default",
        projects: [project],
      })),
      containers: [
        { title: service, run: service, name: { project: "shop", service }, addresses: [address] },
      ],
    });
  const projects = new Map([["shop", { isEnforced: true }]]);
  const remembered = { host: HOST, projects, known: new Map() };
  const former = code.rememberGuests({ ...remembered, list: listOf("job", "172.18.3.2") });
  const list = listOf("web", "172.18.1.2");
  const known = new Map(code.rememberGuests({ ...remembered, known: former, list }));
  for (const [id, guest] of known) {
    const stored = { ...guest, registered: id === CONTAINER ? ["172.18.1.2"] : [] };
    if (!hasNetworks) Reflect.deleteProperty(stored, "networks");
    known.set(id, stored);
  }
  const natsNetworks = hasNetworks ? ["blog"] : undefined;
  const memory = { projects, policyVersion: 7, list, known, natsNetworks };
  await new code.ContainerMemoryFile(state).save(memory);
}

/** Stores a node's policy, two versions of its guests and its containers. Returns the later guests. */
async function writeNode(code: AgentCode, state: string): Promise<GuestState> {
  await new code.FileStore(HOST, state).save(
    recordOf(7n, { outboundRoutes: [nodeRoute("10.4.1.2")] }),
  );
  await writeContainers(code, state, true);
  const store = new code.GuestFileStore(HOST, state);
  const first = accept(code, NO_GUESTS, pushOf(1n, ["10.1.0.0/16"]));
  const second = accept(code, first, pushOf(2n, ["10.1.0.1/32", "10.1.0.2/32", "10.1.0.3/32"]));
  for (const each of [first, second]) await store.save(each);
  return second;
}

/** Saves guests in a new process whose disk fails, so that they reach only the spare directory. */
async function saveToSpare(code: AgentCode, state: string, spare: string, guests: GuestState) {
  await mkdir(join(state, "guests", "journal.tmp"), { recursive: true });
  const store = new code.GuestFileStore(HOST, state, spare);
  await store.load();
  await store.save(guests).catch(() => undefined);
  return store;
}

const HOSTS: Record<string, WriteHost> = {
  ...Object.fromEntries(
    LEVELS.map((parts, at): [string, WriteHost] => [
      `a policy of schema level ${at + 1}`,
      async (code, state) => {
        const [before, record] = [recordOf(6n, parts), recordOf(7n, parts)];
        if (schemaLevelOf(record.policy) !== at + 1) throw new Error(`not level ${at + 1}`);
        const store = new code.FileStore(HOST, state);
        await store.save(record);
        await store.saveRollback({ to: before, from: { epoch: 3n, version: 7n }, afterMs: 60_000 });
      },
    ]),
  ),
  "guests on a working disk": async (code, state) => {
    const saved = await writeNode(code, state);
    const store = new code.GuestFileStore(HOST, state);
    await store.load();
    await store.prepare(accept(code, saved, pushOf(3n, ["10.1.0.1/32", "10.1.0.2/32"])));
  },
  "guests on a failing disk": async (code, state, spare) => {
    const onDisk = await writeNode(code, state);
    const saved = accept(code, onDisk, pushOf(3n, ["10.1.0.1/32", "10.1.0.2/32"]));
    const store = await saveToSpare(code, state, spare, saved);
    await store.prepare(accept(code, saved, pushOf(4n, ["10.1.0.1/32"]))).catch(() => undefined);
    const record = recordOf(8n, { ...RULES, outboundRoutes: [nodeRoute("10.4.1.3")] });
    await new code.FileStore(HOST, state, spare).saveFallback(record);
  },
  // The agent's own tests of crashes and damage start from these files.
  "two guests in the state directory": async (code, state, spare) => {
    const bodies = { a: body(80, ["10.0.0.0/8"]), b: body(443, ["10.9.0.0/16"]) };
    const first = accept(
      code,
      { ...NO_GUESTS, networks: ["10.244.0.0/24"] },
      wholePush(1n, bodies),
    );
    const narrowed = { a: body(80, ["10.1.0.0/16", "10.2.0.0/16", "10.0.0.2/32"]) };
    await saveToSpare(code, state, spare, accept(code, first, wholePush(2n, narrowed)));
    await rm(join(state, "guests"), { recursive: true });
    await rename(join(spare, "guests"), join(state, "guests"));
  },
  "containers that 0.7.0 remembered without their networks": (code, state) =>
    writeContainers(code, state, false),
};

async function recordHost(code: AgentCode, write: WriteHost): Promise<GoldenHost> {
  const root = await mkdtemp(join(tmpdir(), "ringwall-agent-golden-"));
  try {
    await write(code, join(root, "state"), join(root, "run"));
    const expected = await describeHost(code, root);
    const names = globSync("**", { cwd: root }).filter((name) =>
      statSync(join(root, name)).isFile(),
    );
    if (names.includes("state/containers"))
      await replaceBootId(join(root, "state/containers"), await bootId(), GOLDEN_BOOT);
    const files = names.sort().map((name) => [name, encodeBytes(readFileSync(join(root, name)))]);
    return { files: Object.fromEntries(files), expected };
  } finally {
    await rm(root, { recursive: true, force: true });
  }
}

const [checkout, file] = process.argv.slice(2);
if (checkout === undefined || file === undefined) {
  process.stderr.write("usage: make-agent-golden.ts CHECKOUT FILE\n");
  process.exitCode = 2;
} else {
  const code = await loadAgent(resolve(checkout));
  const hosts: Record<string, GoldenHost> = {};
  for (const [title, write] of Object.entries(HOSTS)) hosts[title] = await recordHost(code, write);
  await writeFile(file, `${JSON.stringify(hosts, null, 2)}\n`, { flag: "wx" });
}
