import type { VersionLog } from "@ringwall/streams";
import type { Inputs } from "@ringwall/wire";
import type { KeeperLogs } from "../context.ts";

/** A record's reference to the CONFIG and REGISTRY state that it was derived from. */
export interface StateReference {
  /** A human-readable description of the record. */
  readonly where: string;
  readonly inputs: Inputs;
  /** REGISTRY's creation time, if the record includes it. */
  readonly registryCreatedUnixNs?: bigint;
}

/**
 * Returns a key made of the REGISTRY revision, its record's timestamp and its takeover, or undefined
 * if the timestamp is unknown.
 */
export function registryPositionKey({ inputs }: StateReference): string | undefined {
  const { registryRevision, registryTimeUnixMs, registryTakeover } = inputs;
  const takeover = registryTakeover === undefined ? "" : ` ${registryTakeover.id}`;
  return registryTimeUnixMs === 0n
    ? undefined
    : `${registryRevision} ${registryTimeUnixMs}${takeover}`;
}

/** Returns the states referenced by the latest VERSIONS records and by the checkpoints. */
export function stateReferences({ versions, reader, checkpoints }: KeeperLogs): StateReference[] {
  const former = reader.former?.logs ?? new Map<string, VersionLog>();
  const named: StateReference[] = [];
  const formerInputs = [...former.values()].map(({ inputs }) => inputs);
  for (const inputs of [versions.inputs, versions.remembered, ...formerInputs]) {
    if (inputs !== undefined) named.push({ where: "VERSIONS", inputs });
  }
  const stored = [undefined, ...former.keys()].flatMap((log) => checkpoints.complete(log));
  for (const { slot, inputs, registryCreatedUnixNs } of stored) {
    const where = `checkpoint ${slot} of VERSIONS`;
    if (inputs !== undefined) named.push({ where, inputs, registryCreatedUnixNs });
  }
  for (const [slot, { inputs, registryCreatedUnixNs }] of checkpoints.configs) {
    if (inputs !== undefined) {
      const where = `checkpoint ${slot} of CONFIG`;
      named.push({ where, inputs, registryCreatedUnixNs });
    }
  }
  return named;
}
