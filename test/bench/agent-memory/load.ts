/**
 * Runs in a container. Installs the pushes in the files that its arguments name, with the agent's
 * own code, and prints the memory of the container's cgroup and the cost of a drift check.
 */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { create, fromBinary } from "@bufbuild/protobuf";
import { bodyDigest, canonical } from "@ringwall/rendered";
import { EnforcementMode, GuestPushSchema, Protocol, WorkloadPolicySchema } from "@ringwall/wire";
import { NO_GUESTS } from "../../../packages/host/agent/src/guests/guest-record.ts";
import { acceptWhole } from "../../../packages/host/agent/src/guests/testing/pushes.ts";
import type { GuestBinding } from "../../../packages/host/guest-tables/src/guest-backend.ts";
import { NftablesGuestBackend } from "../../../packages/host/guest-tables/src/table/nftables-guest-backend.ts";

const IS_CGROUP_V2 = existsSync("/sys/fs/cgroup/memory.peak");
const read = (file: string): string => readFileSync(`/sys/fs/cgroup/${file}`, "utf8");
const cpuMs = (): number =>
  IS_CGROUP_V2
    ? Number(/usage_usec (\d+)/.exec(read("cpu.stat"))?.[1]) / 1e3
    : Number(read("cpuacct/cpuacct.usage")) / 1e6;

const backend = new NftablesGuestBackend({ directory: "/tmp" });
backend.watch(() => undefined);

async function install(bindings: ReadonlyMap<string, GuestBinding>): Promise<void> {
  const refused = await backend.install({
    bindings,
    bodies: [],
    networks: [],
    closesUnbound: true,
  });
  if (refused.size > 0) throw new Error([...refused.values()].join("\n"));
}

let state = NO_GUESTS;
let bindings = new Map<string, GuestBinding>();
for (const file of process.argv.slice(2)) {
  state = acceptWhole(state, fromBinary(GuestPushSchema, readFileSync(file))).state;
  bindings = new Map(
    [...state.guests].map(([workload, { body }], index) => [
      `10.244.0.${index + 2}`,
      { workload, rules: body },
    ]),
  );
  await install(bindings);
  await backend.repairDrift();
}
// A repair replaces the whole table, so the kernel briefly holds it twice.
execFileSync("nft", ["add chain inet ringwall_guests foreign"]);
if ((await backend.repairDrift()).repaired === 0) throw new Error("the drift was not found");
const cpuBeforeMs = cpuMs();
await backend.repairDrift();
const driftCpuMs = Math.round(cpuMs() - cpuBeforeMs);

const [peak, kernel] = IS_CGROUP_V2
  ? [read("memory.peak"), /^kernel (\d+)/m.exec(read("memory.stat"))?.[1]]
  : [read("memory/memory.max_usage_in_bytes"), read("memory/memory.kmem.usage_in_bytes")];
const idleNftKib = readFileSync(`/proc/self/task/${process.pid}/children`, "utf8")
  .match(/\d+/g)
  ?.map((pid) => /RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1])
  .reduce((sum, kib) => sum + Number(kib ?? 0), 0);
const nodePeak = Math.round(process.resourceUsage().maxRSS / 1024);

/** Gives a further pod a policy with one peer, and returns how long that took. */
async function timeUpdate(peer: number): Promise<number> {
  const inboundRules = [
    { ruleId: "r/icmp", protocol: Protocol.ICMP, peerCidrs: [`192.0.2.${peer}/32`] },
  ];
  const mode = EnforcementMode.ENFORCED;
  const policy = canonical(create(WorkloadPolicySchema, { mode, inboundRules }));
  const rules = { digest: bodyDigest(policy), policy };
  const startMs = performance.now();
  await install(new Map([...bindings, ["10.244.1.2", { workload: "probe", rules }]]));
  return Math.round(performance.now() - startMs);
}

// The first update adds rules, so the next check lists the table. The second warms up peer changes.
for (const peer of [1, 2]) await timeUpdate(peer);
const updateMs = await timeUpdate(3);
const findings = backend.findDrift();
await delay(20);
const updateInCheckMs = await timeUpdate(4);
if ((await backend.repairDrift(await findings)).repaired > 0) throw new Error("false drift");

process.stdout.write(
  JSON.stringify({
    peak: Math.round(Number(peak) / 2 ** 20),
    nodePeak,
    driftCpuMs,
    updateMs,
    updateInCheckMs,
    idleNft: Math.round((idleNftKib ?? 0) / 1024),
    kernel: Math.round(Number(kernel) / 2 ** 20),
  }),
);
backend.close();
