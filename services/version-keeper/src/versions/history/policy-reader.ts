import { readAt, type Task } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import { bodyDigestBytes, marshal, nodeRoutes, withNodeRoutes } from "@ringwall/rendered";
import { PART_BYTES, wideSetsOf } from "@ringwall/streams";
import type { CallResponseInit, GetPolicyRequest, GetPolicyResponse } from "@ringwall/wire";
import type { KeeperLogs } from "../../context.ts";
import type { ContentStore } from "../content/content-store.ts";
import { readNodePolicy } from "./node-policy.ts";
import { type PastVersion, pastVersion } from "./past-version.ts";

type Wanted = Pick<PastVersion, "version" | "digest" | "inputs" | "epoch"> & {
  /** The digest of the list of wide sets that goes with the body. */
  readonly wideSets: string;
};

interface LargePolicy {
  readonly key: string;
  readonly about: Pick<GetPolicyResponse, "digest" | "node" | "nodeVersion">;
  readonly bytes: Uint8Array;
}

/** Serves `policy.get`: returns a workload's head, or an older version that is still in the log. */
export class PolicyReader {
  readonly #logs: KeeperLogs;
  readonly #content: ContentStore;
  /** Caches the last multi-part policy, because a client requests its parts in succession. */
  #lastLargePolicy: LargePolicy | undefined;

  constructor(logs: KeeperLogs, content: ContentStore) {
    this.#logs = logs;
    this.#content = content;
  }

  /**
   * Returns the policy as its host enforces it, with its wide sets and its node's routes, or one part of a
   * large one. Throws ApiFailure and EffectFailed.
   */
  *get(request: GetPolicyRequest): Task<CallResponseInit<"policy.get">> {
    const { workload } = request;
    const { version, digest, wideSets, inputs, epoch } = yield* this.#find(request);
    const key = `${workload} ${digest} ${version}`;
    let large = this.#lastLargePolicy;
    // Wide sets and a node's routes change under one version, so each reader starts with the latest.
    if (request.part === 0 || large?.key !== key) {
      const reading = yield* this.#content.wholePolicy(digest, wideSets, version, true);
      if (!reading.ok) {
        const code = request.version === 0n ? "unavailable" : "not_found";
        const message = `content of ${workload} version ${version} is no longer kept: ${reading.missing[0]}`;
        throw new ApiFailure(code, message);
      }
      const own = reading.policy;
      const node = yield* readNodePolicy(this.#logs, this.#content, workload, own);
      const policy = node ? withNodeRoutes(own, nodeRoutes(node.policy)) : own;
      const about = {
        digest: bodyDigestBytes(own),
        ...(node && { node: node.id, nodeVersion: node.policy.version }),
      };
      large = { key, about, bytes: marshal(policy) };
      if (large.bytes.length <= PART_BYTES) return { ...about, epoch, inputs, policy };
      this.#lastLargePolicy = large;
    }
    const { about, bytes } = large;
    const count = Math.ceil(bytes.length / PART_BYTES);
    if (request.part >= count) {
      const message = `the policy has ${count} parts, but part ${request.part} was requested`;
      throw new ApiFailure("invalid", message);
    }
    const data = bytes.slice(request.part * PART_BYTES, (request.part + 1) * PART_BYTES);
    return { ...about, epoch, inputs, count, data };
  }

  *#find(request: GetPolicyRequest): Task<Wanted> {
    const { workload } = request;
    const log = this.#logs.versions;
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
    const inputs = log.waiting.get(workload) ?? log.inputs;
    return { version, digest: head.digest, wideSets: wideSetsOf(inputs), inputs, epoch: log.epoch };
  }

  *#past(workload: string, version: number): Task<PastVersion | undefined> {
    const log = this.#logs.versions;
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
