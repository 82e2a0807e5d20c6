import { readAt, type Task } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import { bodyDigest, marshal } from "@ringwall/rendered";
import { PART_BYTES, partitionOf, type UnchangedLog, wideSetsOf } from "@ringwall/streams";
import { type CallResponseInit, fromHex, type GetPolicyRequest } from "@ringwall/wire";
import type { KeeperLogs } from "../../context.ts";
import type { ContentStore } from "../content/content-store.ts";
import { type PastVersion, pastVersion } from "./past-version.ts";

type Wanted = Pick<PastVersion, "version" | "digest" | "inputs" | "epoch"> & {
  /** The digest of the list of wide sets that goes with the body. */
  readonly wideSets: string;
};

/** Serves `policy.get`: returns a workload's head, or an older version that is still in the log. */
export class PolicyReader {
  readonly #versions: KeeperLogs["versions"];
  readonly #content: ContentStore;
  readonly #unchanged: Pick<UnchangedLog, "reached">;
  /** Caches the last multi-part policy, because a client requests its parts in succession. */
  #lastLargePolicy:
    | { readonly key: string; readonly digest: string; readonly bytes: Uint8Array }
    | undefined;

  constructor(
    { versions }: KeeperLogs,
    content: ContentStore,
    unchanged: Pick<UnchangedLog, "reached">,
  ) {
    this.#unchanged = unchanged;
    this.#versions = versions;
    this.#content = content;
  }

  /** Returns the policy, or one part of a large one. Throws ApiFailure and EffectFailed. */
  *get(request: GetPolicyRequest): Task<CallResponseInit<"policy.get">> {
    const { version, digest, wideSets, inputs, epoch } = yield* this.#find(request);
    const key = `${digest}:${wideSets}:${version}`;
    let large = this.#lastLargePolicy?.key === key ? this.#lastLargePolicy : undefined;
    if (large === undefined) {
      const reading = yield* this.#content.wholePolicy(digest, wideSets, version, true);
      if (!reading.ok) {
        const code = request.version === 0n ? "unavailable" : "not_found";
        const message = `content of ${request.workload} version ${version} is no longer kept: ${reading.missing[0]}`;
        throw new ApiFailure(code, message);
      }
      const { policy } = reading;
      large = { key, digest: bodyDigest(policy), bytes: marshal(policy) };
      if (large.bytes.length <= PART_BYTES)
        return { epoch, digest: fromHex(large.digest), inputs, policy };
      this.#lastLargePolicy = large;
    }
    const { bytes } = large;
    const count = Math.ceil(bytes.length / PART_BYTES);
    if (request.part >= count) {
      const message = `the policy has ${count} parts, but part ${request.part} was requested`;
      throw new ApiFailure("invalid", message);
    }
    const data = bytes.slice(request.part * PART_BYTES, (request.part + 1) * PART_BYTES);
    return { epoch, digest: fromHex(large.digest), inputs, count, data };
  }

  *#find(request: GetPolicyRequest): Task<Wanted> {
    const { workload } = request;
    const log = this.#versions.partition(partitionOf(workload));
    const head = log.heads.get(workload);
    if (head === undefined) {
      throw new ApiFailure("not_found", `workload ${workload} has no version`);
    }
    const version = Number(request.version) || head.version;
    if (version !== head.version) {
      const past = yield* this.#past(workload, version);
      if (past === undefined || past.digest === "") {
        const message = `version ${version} of ${workload} is not in the policy history; the latest is ${head.version}`;
        throw new ApiFailure("not_found", message);
      }
      return { ...past, wideSets: wideSetsOf(past.inputs) };
    }
    if (head.digest === "") {
      const message = `workload ${workload} was removed at version ${head.version}`;
      throw new ApiFailure("not_found", message);
    }
    const { inputs, epoch } = log;
    const wideSets = wideSetsOf(this.#unchanged.reached(partitionOf(workload), inputs));
    return { version, digest: head.digest, wideSets, inputs, epoch };
  }

  *#past(workload: string, version: number): Task<PastVersion | undefined> {
    const log = this.#versions.partition(partitionOf(workload));
    for (const sequence of log.history.newestFirst(workload)) {
      const record = yield* readAt("VERSIONS", sequence);
      const past = record === undefined ? undefined : pastVersion(record, workload);
      if (past !== undefined && past.version <= version) {
        return past.version === version ? past : undefined;
      }
    }
    return undefined;
  }
}
