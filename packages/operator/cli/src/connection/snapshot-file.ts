import { readFile, writeFile } from "node:fs/promises";
import { create, fromJsonString, toJsonString } from "@bufbuild/protobuf";
import { messageOf, OperatorError } from "@ringwall/basics";
import {
  fleetModel,
  getBlob,
  idOf,
  listWorkloads,
  mapParallel,
  type Operator,
  readClusterPolicies,
  readConfigTree,
  sha256,
  tryListStatus,
  wireLayer,
} from "@ringwall/client";
import {
  bridgeAttributes,
  CALLS,
  type CallName,
  type CallRequestInit,
  type CallResponse,
  type CallResponseInit,
  type EstateFile,
  EstateFileSchema,
  type GetBlobRequest,
  type GetTreeRequest,
  nodeNetworkAttributes,
  type ReportedFacts,
  readBridges,
  readContainerSubnets,
  readNodeNetwork,
  toHex,
  type WorkloadRecord,
  WorkloadRecordSchema,
  withContainerSubnets,
} from "@ringwall/wire";
import { decodeInput } from "../input/read-input.ts";
import { readSnapshotHistory } from "./snapshot-history.ts";

/** Exports all workloads and the live tree to a snapshot file. Returns the workload count. */
export async function writeSnapshotFile(operator: Operator, file: string): Promise<number> {
  const [tree, { workloads }, statuses = [], { index, rulesets }] = await Promise.all([
    readConfigTree(operator),
    listWorkloads(operator),
    tryListStatus(operator),
    readClusterPolicies(operator),
  ]);
  const files = await mapParallel(tree.files, async ({ layer, path, sha256: digest }) => ({
    layer: wireLayer(layer),
    path,
    data: await getBlob(operator, digest),
  }));
  const hasLedger = tree.ledgerSha256.length > 0;
  const { guests } = fleetModel(workloads, statuses);
  const estate = create(EstateFileSchema, {
    timeUnixMs: BigInt(Date.now()),
    environment: tree.environment,
    ...(tree.commit === undefined ? {} : { head: tree.commit }),
    workloads: workloads.map(keepPolicyFields),
    hostStatuses: statuses.flatMap(({ workload, facts }) => {
      const lists = SAVED_FACTS.flatMap((key) =>
        facts[key] === undefined ? [] : [[key, facts[key]]],
      );
      return lists.length === 0 ? [] : { workload, facts: Object.fromEntries(lists) };
    }),
    guestStatuses: statuses.flatMap(({ workload, reason, cause, detail, guestGaps }) =>
      guests.has(workload) ? { workload, reason, cause, detail, guestGaps } : [],
    ),
    files,
    guardMs: BigInt(tree.guard?.windowMs ?? 0),
    guardIsStrict: tree.guard?.isStrict ?? false,
    ...(await readSnapshotHistory(operator, tree)),
    ...(index && { clusterPolicies: { index, rulesets: [...rulesets.values()] } }),
    ...(hasLedger ? { ledger: await getBlob(operator, tree.ledgerSha256) } : {}),
  });
  await writeFile(file, `${toJsonString(EstateFileSchema, estate)}\n`, { mode: 0o600 });
  return workloads.length;
}

/** The facts that decide what a host passes without a rule. */
const SAVED_FACTS: readonly (keyof ReportedFacts)[] = [
  "always_accept",
  "always_send",
  "always_send_agent",
  "fallback",
  "fallback_send",
];

/** Keeps only the fields that determine rules, modes and routes. Omits agent keys and subnets. */
function keepPolicyFields(record: WorkloadRecord): WorkloadRecord {
  const { id, labels, addresses, rows, outbounds, presence, enforced, leased } = record;
  return create(WorkloadRecordSchema, {
    id,
    labels,
    addresses,
    rows,
    outbounds,
    presence,
    enforced,
    leased,
    attributes: {
      ...bridgeAttributes(readBridges(record.attributes)),
      ...withContainerSubnets({}, readContainerSubnets(record.attributes)),
      ...nodeNetworkAttributes(readNodeNetwork(record.attributes)),
    },
    host: record.host,
    node: record.node,
    nodeRole: record.nodeRole,
    hostNetwork: record.hostNetwork,
    clusterPorts: record.clusterPorts,
    ...(record.hasOldAgent && { hasOldAgent: true }),
  });
}

/** A read-only Operator that answers API calls from an exported snapshot file. */
export class SnapshotOperator implements Operator {
  readonly #snapshot: EstateFile;
  readonly #blobs: ReadonlyMap<string, Uint8Array>;

  constructor(estate: EstateFile) {
    this.#snapshot = estate;
    const contents = [...estate.files.map(({ data }) => data), estate.ledger, ...estate.contents];
    this.#blobs = new Map(contents.map((data) => [toHex(sha256(data)), data]));
  }

  /** Rules go on ending after the export. */
  nowMs(): number {
    return Date.now();
  }

  /** Reads a file that `ringwall get workloads --export` wrote. Throws OperatorError `usage`. */
  static async open(file: string): Promise<SnapshotOperator> {
    // Most commands load this file, and few need the reader of ledgers.
    const { upgradeSnapshot } = await import("./old-snapshots.ts");
    try {
      const text = decodeInput(file, await readFile(file));
      return new SnapshotOperator(
        upgradeSnapshot(fromJsonString(EstateFileSchema, text, { ignoreUnknownFields: true })),
      );
    } catch (error) {
      throw new OperatorError(
        "usage",
        `${file} can't be read as a fleet snapshot: ${messageOf(error)}`,
        {
          hint: "write it with `ringwall get workloads --export FILE`",
        },
      );
    }
  }

  /** When the file was written. */
  get time(): Date {
    return new Date(Number(this.#snapshot.timeUnixMs));
  }

  async call<Name extends CallName>(
    verb: Name,
    body: CallRequestInit<Name>,
  ): Promise<CallResponse<Name>> {
    const response: (typeof CALLS)[Name]["response"] = CALLS[verb].response;
    // `#answer` returns the response shape for this verb.
    return create(response, this.#answer(verb, body) as CallResponseInit<Name>);
  }

  async callAll(): Promise<[]> {
    return [];
  }

  // biome-ignore lint/correctness/useYield: a snapshot has no updates
  async *follow(): AsyncGenerator<never, void, void> {
    throw new OperatorError("usage", "watching needs a control plane, not a file (--estate)");
  }

  async [Symbol.asyncDispose](): Promise<void> {}

  #tree({ commitId = new Uint8Array() }: Partial<GetTreeRequest>): object {
    const { head, environment, files, ledger, commits, owners, guardMs, guardIsStrict } =
      this.#snapshot;
    const headId = toHex(head?.inputs?.commitId ?? new Uint8Array());
    const id = toHex(commitId) || headId;
    const commit = commits.find(({ summary }) => summary && toHex(idOf(summary)) === id);
    if (commit === undefined && id !== headId) {
      return { error: { code: "not_found", message: `the fleet snapshot has no commit ${id}` } };
    }
    const all = [
      ...files.map(({ layer, path, data }) => {
        return { layer, path, sha256: sha256(data), size: BigInt(data.length) };
      }),
      ...(commit?.differences ?? []),
    ];
    const latest = new Map(all.map((file) => [`${file.layer}/${file.path}`, file]));
    return {
      environment,
      guardMs,
      guardIsStrict,
      more: false,
      commit: commit?.summary ?? head,
      files: [...latest.values()].filter((file) => file.sha256.length > 0),
      ledgerSha256: ledger.length === 0 || id !== headId ? new Uint8Array() : sha256(ledger),
      applies: commit?.applies ?? [],
      owners: id === headId ? owners : [],
    };
  }

  #answer(verb: string, body: unknown): object {
    const { commits, workloads, hostStatuses } = this.#snapshot;
    // The verb determines the request type.
    switch (verb) {
      case "config.tree":
        return this.#tree(body as Partial<GetTreeRequest>);
      case "config.get-blob": {
        const { sha256: digest } = body as GetBlobRequest;
        const data = this.#blobs.get(toHex(digest));
        return data === undefined
          ? {
              error: {
                code: "not_found",
                message: `the fleet snapshot has no configuration file with digest ${toHex(digest)}`,
              },
            }
          : { count: 1, data };
      }
      case "config.commits":
        return { commits: commits.map(({ summary }) => summary), more: false };
      case "workload.list":
        return { workloads, more: false, clusterPolicies: this.#snapshot.clusterPolicies };
      case "status.list":
        return {
          workloads: [...hostStatuses, ...this.#snapshot.guestStatuses],
          more: false,
        };
      default:
        throw new OperatorError("usage", `${verb} needs a control plane, not a file`);
    }
  }
}
