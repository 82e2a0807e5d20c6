import { setTimeout as sleep } from "node:timers/promises";
import { OperatorError } from "@ringwall/basics";
import {
  listStatus,
  listWorkloads,
  type Operator,
  readConfiguration,
  renderAll,
  unwrapResponse,
} from "@ringwall/client";
import { Engine } from "@ringwall/engine";
import { type Configuration, workloadSpec } from "@ringwall/policy";
import { assemble } from "@ringwall/rendered";
import {
  AgentState,
  Presence,
  toHex,
  type WorkloadRecord,
  WorkloadSource,
  type WorkloadStatus,
} from "@ringwall/wire";
import { allowedPeers } from "../allowed-peers.ts";

/** How long the registrar may take to re-read a restored store and revoke hosts again. */
const SETTLE_MS = 30_000;
const RETRY_MS = 500;

/** A host that may have been revoked or deregistered in the lost part of the registry. */
export interface RegainedHost {
  readonly workload: string;
  /** The held hosts whose restored policy lets it in. */
  readonly peers: readonly string[];
}

/**
 * Returns the hosts that may regain access if the present state is accepted. The list is empty
 * when the registrar knows every revocation that the store has lost; it has applied them by then.
 */
export async function findRegainedHosts(
  operator: Operator,
  signal: AbortSignal,
): Promise<RegainedHost[]> {
  const deadline = performance.now() + SETTLE_MS;
  for (;;) {
    const isLast = performance.now() >= deadline;
    try {
      const held = await listStatus(operator, [], [AgentState.HELD]);
      return await findAdmittedHosts(operator, await withUnknownLoss(operator, held));
    } catch (error) {
      if (isLast || !isOutage(error)) throw error;
      await sleep(RETRY_MS, undefined, { signal }).catch(() => undefined);
    }
  }
}

function isOutage(error: unknown): boolean {
  return error instanceof OperatorError && error.code === "transport";
}

/** Returns the held hosts whose policy may reflect a revocation that the registrar does not know. */
async function withUnknownLoss(
  operator: Operator,
  held: readonly WorkloadStatus[],
): Promise<readonly WorkloadStatus[]> {
  const inputs = held.map(({ inputs }) => ({
    registryRevision: inputs?.registryRevision ?? 0n,
    registryTimeUnixMs: inputs?.registryTimeUnixMs ?? 0n,
    ...(inputs?.registryTakeover && { registryTakeover: inputs.registryTakeover }),
  }));
  const verb = "agent.revocations";
  const { unknown } = unwrapResponse(verb, await operator.call(verb, { inputs }));
  return held.filter((_status, index) => unknown[index] !== false);
}

async function findAdmittedHosts(
  operator: Operator,
  held: readonly WorkloadStatus[],
): Promise<RegainedHost[]> {
  if (held.length === 0) return [];
  const { workloads } = await listWorkloads(operator);
  // A cluster says which of its pods exist. Any other workload may have been revoked or removed.
  const hosts = workloads.filter(
    ({ source, presence }) => source !== WorkloadSource.KUBERNETES && presence !== Presence.EXPIRED,
  );
  if (hosts.length === 0) return [];
  const peersByAddress = new Map<string, string[]>(
    hosts.flatMap(({ addresses }) => addresses.map((address) => [address, []])),
  );
  const { configuration } = await readConfiguration(operator);
  const { engine, heads } = render(configuration, workloads);
  for (const { workload, ackedDigest } of held) {
    const head = heads.get(workload);
    if (head?.kind !== "body" || head.digest === toHex(ackedDigest)) continue;
    for (const address of peersOf(engine, head.digest)) peersByAddress.get(address)?.push(workload);
  }
  return hosts.flatMap(({ id, addresses }) => {
    const peers = new Set(addresses.flatMap((address) => peersByAddress.get(address) ?? []));
    peers.delete(id);
    return peers.size === 0 ? [] : [{ workload: id, peers: [...peers].sort() }];
  });
}

/** Renders the policies that accepting would push. While held, the stored heads are not those. */
function render(configuration: Configuration, workloads: readonly WorkloadRecord[]) {
  const engine = new Engine();
  engine.apply([
    { kind: "configuration", configuration },
    ...workloads.map((record) => ({ kind: "workload", workload: workloadSpec(record) }) as const),
  ]);
  return { engine, heads: renderAll(engine) };
}

/** Returns the peers of a body's allow rules, single addresses without their prefix length. */
function peersOf(engine: Engine, digest: string): ReadonlySet<string> {
  const [manifest, ...sets] = engine.objectsOf(digest);
  if (manifest === undefined) return new Set();
  const objects = new Map(sets.map((set) => [set.digest, set.encode()]));
  const policy = assemble(manifest.encode(), (name) => objects.get(name), 0n);
  const cidrs = allowedPeers(policy).flat();
  return new Set(cidrs.map((cidr) => cidr.replace(/\/(32|128)$/, "")));
}
