/**
 * Runs in a container. Installs the pushes in the files that its arguments name, with the agent's
 * own code, and prints the memory of the container's cgroup.
 */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { fromBinary } from "@bufbuild/protobuf";
import { GuestPushSchema } from "@ringwall/wire";
import { acceptPush } from "../../../packages/host/agent/src/guests/accept-push.ts";
import { NO_GUESTS } from "../../../packages/host/agent/src/guests/guest-record.ts";
import { NftablesGuestBackend } from "../../../packages/host/guest-tables/src/table/nftables-guest-backend.ts";

const IS_CGROUP_V2 = existsSync("/sys/fs/cgroup/memory.peak");
const read = (file: string): string => readFileSync(`/sys/fs/cgroup/${file}`, "utf8");
const cpuMs = (): number =>
  IS_CGROUP_V2
    ? Number(/usage_usec (\d+)/.exec(read("cpu.stat"))?.[1]) / 1e3
    : Number(read("cpuacct/cpuacct.usage")) / 1e6;

const backend = new NftablesGuestBackend({ directory: "/tmp" });
backend.watch(() => undefined);
let state = NO_GUESTS;
for (const file of process.argv.slice(2)) {
  state = acceptPush(state, state, fromBinary(GuestPushSchema, readFileSync(file))).state;
  const bindings = new Map(
    [...state.guests].map(([workload, { body }], index) => [
      `10.244.0.${index + 2}`,
      { workload, rules: body },
    ]),
  );
  const refused = await backend.install({
    bindings,
    bodies: [],
    networks: [],
    closesUnbound: true,
  });
  if (refused.size > 0) throw new Error([...refused.values()].join("\n"));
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
process.stdout.write(
  JSON.stringify({
    peak: Math.round(Number(peak) / 2 ** 20),
    nodePeak: Math.round(process.resourceUsage().maxRSS / 1024),
    driftCpuMs,
    idleNft: Math.round((idleNftKib ?? 0) / 1024),
    kernel: Math.round(Number(kernel) / 2 ** 20),
  }),
);
backend.close();
