/** Opens an agent's files with the code of a checkout, and describes what that agent would install. */
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type * as Agent from "@ringwall/agent";
import { unwrap } from "@ringwall/basics";
import { bodyDigest } from "@ringwall/rendered";
import { frame, unframe } from "../../../../packages/base/files/src/index.ts";
import type * as Plan from "../../../../packages/host/agent/src/containers/container-plan.ts";
import type { GuestState } from "../../../../packages/host/agent/src/guests/guest-record.ts";
import type * as Push from "../../../../packages/host/agent/src/guests/testing/pushes.ts";
import type { PolicyRecord } from "../../../../packages/host/agent/src/record.ts";

export const HOST = "node-1";

/** Stands for the kernel's boot id in a golden `containers` file. */
export const GOLDEN_BOOT = "boot-1";

export type AgentCode = typeof Agent & typeof Plan & typeof Push;

/** One host's files, and what the agent that wrote them found in them after a restart. */
export interface GoldenHost {
  /** In base64. `state` is the state directory, and `run` the spare directory. */
  readonly files: Readonly<Record<string, string>>;
  readonly expected: unknown;
}

export async function loadAgent(checkout: string): Promise<AgentCode> {
  const files = ["index.ts", "containers/container-plan.ts", "guests/testing/pushes.ts"];
  const modules = files.map((file) => import(join(checkout, "packages/host/agent/src", file)));
  return Object.assign({}, ...(await Promise.all(modules)));
}

/** Replaces the boot id in a `containers` file, whose containers count only in the boot that it names. */
export async function replaceBootId(path: string, from: string, to: string): Promise<void> {
  const text = Buffer.from(unwrap(unframe("RWCONTS1", await readFile(path)))).toString();
  await writeFile(path, frame("RWCONTS1", Buffer.from(text.replace(from, to))));
}

/** Returns, as plain JSON, what an agent loads from `root`, and the guests' table that it builds. */
export async function describeHost(code: AgentCode, root: string): Promise<unknown> {
  const [state, spare] = [join(root, "state"), join(root, "run")];
  const host = await new code.FileStore(HOST, state, spare).load();
  const guests = await new code.GuestFileStore(HOST, state, spare).load();
  const memory = await new code.ContainerMemoryFile(state).load();
  const settings = { host: HOST, problem: "", guestNetworks: [], alwaysCloses: false };
  const plan = memory && code.planContainers({ ...memory, ...settings, listed: new Map() });

  const backend = new code.MemoryGuestBackend();
  const enforcer = new code.TableEnforcer({ backend, source: "local" });
  const pods = [...guests.latest.guests.values()].filter(({ instance }) => instance !== "");
  const running = pods.map(({ workload, instance }, at) => {
    return { key: workload, workload, instance, isExempt: false, addresses: [`10.4.0.${at + 2}`] };
  });
  enforcer.replace(running, plan);
  await enforcer.followNodeRoutes((host.unstored ?? host.record)?.policy);
  await enforcer.apply({ ...guests.latest, hasEnforced: true, isRestored: true });
  await enforcer.stop();
  const bindings = [...(backend.table?.bindings ?? [])].map(([address, { workload, rules }]) => {
    const installed = typeof rules === "string" ? rules : bodyDigest(rules.policy);
    return `${address} ${workload} ${installed}`;
  });

  const described = {
    faults: [...host.faults, ...guests.faults],
    policy: describePolicy(host.record),
    unstoredPolicy: describePolicy(host.unstored),
    rollbackTo: describePolicy(host.rollback?.to),
    savedGuests: describeGuests(guests.saved),
    latestGuests: describeGuests(guests.latest),
    containers: memory?.list.containers.map(({ title }) => title),
    registeredAddresses: plan?.registered,
    natsNetworks: memory?.natsNetworks,
    table: {
      bindings,
      networks: backend.table?.networks,
      closedBridges: backend.table?.engine?.closedBridges,
    },
  };
  return JSON.parse(JSON.stringify(described));
}

function describePolicy(record: PolicyRecord | undefined): string | undefined {
  if (record === undefined) return undefined;
  const { epoch, policy, inputs } = record;
  return `${epoch}/${policy.version}/${inputs?.registryRevision} ${bodyDigest(policy)}`;
}

function describeGuests({ guests }: GuestState): string[] {
  return [...guests.values()].map(({ workload, instance, epoch, version, inputs, body }) => {
    const position = `${epoch}/${version}/${inputs?.registryRevision}`;
    const form = inputs?.wideSets === undefined ? "plain" : "wide";
    return `${workload} (${instance}) ${position} ${form} ${bodyDigest(body.policy)}`;
  });
}
