import { createHash } from "node:crypto";
import { Semaphore } from "@ringwall/basics";
import { api, type Bus } from "@ringwall/bus";
import { ALL_PARTITIONS, partitionOf } from "@ringwall/streams";
import { AGENT_KEY } from "@ringwall/testkit";
import {
  type AgentState,
  type CommitSummary,
  Layer,
  WorkloadSource,
  type WorkloadStatus,
} from "@ringwall/wire";

/** Long enough for a busy machine. A service that is down fails a request at once. */
const CALL_MS = 15_000;
/** For a request that is repeated while services freeze or die, and would delay their successors. */
export const ATTEMPT_MS = 1500;
/** Each upload is synced, and must be answered within one attempt. */
const UPLOADS_AT_ONCE = 16;
const COMMIT_MS = 6000;
const PAUSE_MS = 100;
const BLOB_PART_BYTES = 512 * 1024;
const ENVIRONMENT = "prod";
const LIST_PAGE = 1000;
const DEADLINE_MS = 120_000;

/** One file of the core layer. */
export interface Document {
  readonly path: string;
  readonly text: string;
}

/** A workload as an adapter reports it. */
export interface Reported {
  readonly id: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly addresses: readonly string[];
  /** Makes it a guest of this host. Without one, it has an agent of its own. */
  readonly host?: string;
  readonly serves?: {
    readonly namespace: string;
    readonly services: string[];
    readonly annotations: Record<string, string>;
  };
}

/**
 * Changes the fleet as operators and adapters do, retrying until each change is acknowledged. Once
 * `commit` or `report` returns, the change must eventually reach the hosts.
 */
export class Operator {
  readonly #bus: Bus;

  constructor(bus: Bus) {
    this.#bus = bus;
  }

  /**
   * Commits files. `message` must be unique: a retry uses it to detect a commit whose reply was
   * lost.
   */
  async commit(documents: readonly Document[], message: string): Promise<void> {
    await this.#until(`commit "${message}"`, async () => {
      const head = await this.head(ATTEMPT_MS);
      if (head?.message === message) return;
      const uploads = new Semaphore(UPLOADS_AT_ONCE);
      const puts = await Promise.all(documents.map((each) => uploads.run(() => this.#put(each))));
      const { result } = await api(this.#bus).call(
        "config.commit",
        {
          expectedParent: head?.inputs?.commitId ?? new Uint8Array(),
          message,
          puts,
          environment: ENVIRONMENT,
        },
        { timeoutMs: COMMIT_MS },
      );
      switch (result.case) {
        case "accepted":
          return;
        case "rejected":
          throw new Fatal(result.value.findings.map((finding) => finding.message).join("; "));
        case "error":
          throw new Error(result.value.message);
        default:
          throw new Error("another commit was made first");
      }
    });
  }

  /** Returns the latest commit, or undefined if there is none. Rejects if the request fails. */
  async head(timeoutMs = CALL_MS): Promise<CommitSummary | undefined> {
    const answer = await api(this.#bus).call("config.commits", { limit: 1 }, { timeoutMs });
    if (answer.error !== undefined) throw new Error(answer.error.message);
    return answer.commits[0];
  }

  /** Rejects unless the version-keeper, the registrar and the agent-gateway answer, for every partition. */
  async ping(): Promise<void> {
    const options = { timeoutMs: CALL_MS };
    const answers = await Promise.all([
      api(this.#bus).call("config.commits", { limit: 1 }, options),
      api(this.#bus).call("workload.list", { limit: 1 }, options),
      api(this.#bus).call("status.list", { limit: 1 }, options),
    ]);
    for (const { error } of answers) if (error !== undefined) throw new Error(error.message);
    const slots = (await api(this.#bus).callAll("service.status", {})).flatMap(
      (each) => each.slots,
    );
    const unowned = [...ALL_PARTITIONS, "leases"].filter(
      (each) => !slots.includes(`registrar.${each}`),
    );
    if (unowned.length > 0) throw new Error(`no registrar owns ${unowned.join(" ")}`);
  }

  /** Number of commits in the log. */
  async commits(): Promise<number> {
    let count = 0;
    for (let more = true, before = 0n; more;) {
      const answer = await api(this.#bus).call(
        "config.commits",
        { beforeSequence: before },
        { timeoutMs: CALL_MS },
      );
      if (answer.error !== undefined) throw new Error(answer.error.message);
      count += answer.commits.length;
      before = answer.commits.at(-1)?.inputs?.configSequence ?? 0n;
      more = answer.more;
    }
    return count;
  }

  /** Accepts the state of the streams, which hold `expect` commits. */
  async accept(expect: number): Promise<void> {
    await this.#until(`accept ${expect}`, async () => {
      const { error } = await api(this.#bus).call(
        "config.accept",
        { expect: BigInt(expect) },
        { timeoutMs: ATTEMPT_MS },
      );
      if (error !== undefined) throw new Error(error.message);
    });
  }

  /** Registers or changes a workload. */
  async report({ id, labels, addresses, host, serves }: Reported): Promise<void> {
    const request = {
      id,
      source: WorkloadSource.INVENTORY,
      labels: { ...labels },
      addresses: [...addresses],
      namespace: "chaos",
      ...serves,
      ...(host === undefined ? { keys: [AGENT_KEY] } : { host }),
    };
    await this.#until(`report ${id}`, async () => {
      const answer = await api(this.#bus).call("workload.report", request, {
        partition: partitionOf(id),
        timeoutMs: ATTEMPT_MS,
      });
      if (answer.error !== undefined) throw new Error(answer.error.message);
    });
  }

  /** Reports many workloads, 64 at a time. */
  async reportAll(workloads: readonly Reported[]): Promise<void> {
    const queue = [...workloads];
    const lane = async () => {
      for (let next = queue.pop(); next !== undefined; next = queue.pop()) await this.report(next);
    };
    await Promise.all(Array.from({ length: 64 }, lane));
  }

  /** Revokes a workload's agent. */
  async revoke(id: string): Promise<void> {
    const partition = partitionOf(id);
    const { error } = await api(this.#bus).call("agent.revoke", { id }, { partition });
    if (error !== undefined) throw new Error(error.message);
  }

  /** Delivery states of every workload. */
  async statuses(timeoutMs = CALL_MS): Promise<readonly WorkloadStatus[]> {
    const all: WorkloadStatus[] = [];
    for (let more = true; more;) {
      const answer = await api(this.#bus).call(
        "status.list",
        { after: all.at(-1)?.workload ?? "", limit: LIST_PAGE },
        { timeoutMs },
      );
      if (answer.error !== undefined) throw new Error(answer.error.message);
      all.push(...answer.workloads);
      more = answer.more;
    }
    return all;
  }

  /** Returns a workload's state, or undefined if it is not listed or the request fails. */
  async state(workload: string): Promise<AgentState | undefined> {
    const statuses = await this.statuses().catch(() => []);
    return statuses.find((status) => status.workload === workload)?.state;
  }

  async #put({ path, text }: Document) {
    const bytes = Buffer.from(text);
    const sha256 = createHash("sha256").update(bytes).digest();
    const count = Math.max(1, Math.ceil(bytes.length / BLOB_PART_BYTES));
    for (let index = 0; index < count; index += 1) {
      const data = bytes.subarray(index * BLOB_PART_BYTES, (index + 1) * BLOB_PART_BYTES);
      const { error } = await api(this.#bus).call(
        "config.blob",
        { sha256, index, count, data },
        { timeoutMs: ATTEMPT_MS },
      );
      if (error !== undefined) throw new Error(error.message);
    }
    return { layer: Layer.CORE, path, sha256, size: BigInt(bytes.length) };
  }

  async #until(what: string, attempt: () => Promise<void>): Promise<void> {
    const until = performance.now() + DEADLINE_MS;
    for (;;) {
      let last = "";
      try {
        return await attempt();
      } catch (error) {
        if (error instanceof Fatal) throw error;
        last = error instanceof Error ? error.message : String(error);
      }
      if (performance.now() > until) throw new Error(`${what}: not acknowledged; last: ${last}`);
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    }
  }
}

/** An error that retrying cannot fix. */
class Fatal extends Error {}
