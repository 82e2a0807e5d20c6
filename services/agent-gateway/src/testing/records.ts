import { create, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import type { Headers } from "@ringwall/actor";
import { bodyDigest, type Canonical, canonical, content } from "@ringwall/rendered";
import { HEADER, partitionOf } from "@ringwall/streams";
import { AGENT_KEY } from "@ringwall/testkit";
import {
  type ConfigCommit,
  ConfigRecordSchema,
  EnforcementMode,
  type EpochBeginSchema,
  fromHex,
  type Inputs,
  InputsSchema,
  Protocol,
  type VersionBatchSchema,
  VersionRecordSchema,
  type WorkloadPolicy,
  WorkloadPolicySchema,
  WorkloadRecordSchema,
} from "@ringwall/wire";

/** A record to feed to the gateway, with its stream and subject. */
export interface Entry {
  readonly stream: "CONFIG" | "REGISTRY" | "CONTENT" | "VERSIONS";
  readonly subject: string;
  readonly payload: Uint8Array;
  readonly headers?: Headers;
}

/** The control plane's generation in all tests. */
export const GENERATION = 1_700_000_000_000n;

/** Returns the fake id of the commit at a CONFIG sequence. */
export function commitId(sequence: number): Uint8Array {
  return new Uint8Array(32).fill(sequence);
}

/** Builds the inputs for the commit at a CONFIG sequence. */
export function inputsAt(configSequence: number, registryRevision = 0): Inputs {
  return create(InputsSchema, {
    generation: GENERATION,
    configSequence: BigInt(configSequence),
    commitId: commitId(configSequence),
    registryRevision: BigInt(registryRevision),
  });
}

/** Builds an enforced policy body with one rule that allows these peers. */
export function body(...peers: string[]): Canonical<WorkloadPolicy> {
  return canonical(
    create(WorkloadPolicySchema, {
      mode: EnforcementMode.ENFORCED,
      inboundRules: [{ ruleId: "web/tcp", peerCidrs: peers, protocol: Protocol.TCP }],
    }),
  );
}

/**
 * Builds a commit record. The first one sets the generation and environment. `weakens` lists the
 * workloads that the commit takes out of enforcement.
 */
export function commit(
  prefix: string,
  sequence: number,
  environment = "prod",
  weakens: string[] = [],
  more: Partial<Pick<ConfigCommit, "confirmWithinMs" | "confirms" | "takesBack">> = {},
): Entry {
  const place =
    sequence === 1 ? { generation: GENERATION, environment } : { parent: commitId(sequence - 1) };
  const record = create(ConfigRecordSchema, {
    record: { case: "commit", value: { id: commitId(sequence), weakens, ...place, ...more } },
  });
  return {
    stream: "CONFIG",
    subject: `${prefix}.config.commit`,
    payload: toBinary(ConfigRecordSchema, record),
  };
}

/** Builds the record of an operator accepting the state, which starts a new generation. */
export function accepted(prefix: string, generation: bigint): Entry {
  const record = create(ConfigRecordSchema, {
    record: { case: "acceptState", value: { generation } },
  });
  return {
    stream: "CONFIG",
    subject: `${prefix}.config.commit`,
    payload: toBinary(ConfigRecordSchema, record),
  };
}

/** Builds the REGISTRY record of a workload. */
export function registered(prefix: string, workload: string): Entry {
  return {
    stream: "REGISTRY",
    subject: `$KV.${prefix}-REGISTRY.w.${partitionOf(workload)}.${workload}`,
    payload: toBinary(WorkloadRecordSchema, create(WorkloadRecordSchema, { id: workload })),
    headers: { [HEADER.keys]: AGENT_KEY },
  };
}

/** Builds the CONTENT records of a body. */
export function stored(prefix: string, policy: WorkloadPolicy, partBytes = 512 * 1024): Entry[] {
  return [...content(policy).objects].flatMap(([digest, bytes]) => {
    const count = Math.max(1, Math.ceil(bytes.length / partBytes));
    return Array.from({ length: count }, (_unused, index) => ({
      stream: "CONTENT" as const,
      subject: `${prefix}.content.${digest}.${index}`,
      payload: bytes.subarray(index * partBytes, (index + 1) * partBytes),
      headers: { "Rw-Count": String(count) },
    }));
  });
}

/** Builds the record that starts an epoch. */
export function epoch(
  prefix: string,
  number: bigint,
  init: MessageInitShape<typeof EpochBeginSchema> = {},
): Entry {
  const record = create(VersionRecordSchema, {
    record: { case: "epochBegin", value: { epoch: number, ...init } },
  });
  return {
    stream: "VERSIONS",
    subject: `${prefix}.version.log`,
    payload: toBinary(VersionRecordSchema, record),
  };
}

/** Builds a VERSIONS batch. */
export function batch(prefix: string, init: MessageInitShape<typeof VersionBatchSchema>): Entry {
  const record = create(VersionRecordSchema, {
    record: { case: "batch", value: { epoch: 1n, inputs: inputsAt(1), ...init } },
  });
  return {
    stream: "VERSIONS",
    subject: `${prefix}.version.log`,
    payload: toBinary(VersionRecordSchema, record),
  };
}

/** Builds a VERSIONS batch that advances one workload. */
export function advance(
  prefix: string,
  workload: string,
  from: { readonly version: number; readonly policy: WorkloadPolicy } | undefined,
  to: { readonly version: number; readonly policy: WorkloadPolicy },
  init: MessageInitShape<typeof VersionBatchSchema> = {},
): Entry {
  return batch(prefix, {
    steps: [
      {
        fromDigest: from === undefined ? new Uint8Array() : fromHex(bodyDigest(from.policy)),
        toDigest: fromHex(bodyDigest(to.policy)),
        advances: [
          {
            workload,
            fromVersion: BigInt(from?.version ?? 0),
            toVersion: BigInt(to.version),
          },
        ],
      },
    ],
    ...init,
  });
}
