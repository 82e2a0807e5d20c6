import { bodyRules, normalizeCidr } from "@ringwall/rendered";
import {
  AgentState,
  Presence,
  toHex,
  type WorkloadPolicy,
  type WorkloadRecord,
} from "@ringwall/wire";
import { listWorkloads } from "../fleet/registry.ts";
import { commitsNewestFirst } from "../history/commits.ts";
import type { Operator } from "../operator.ts";
import { mapParallel } from "../tree/blobs.ts";
import { type ChangeProgress, type ChangeWatch, RolloutReader } from "./change-watch.ts";
import { NOT_ENFORCING, readRollout } from "./rollout-pages.ts";
import {
  type Facts,
  hasHadAgent,
  type Lack,
  type Poll,
  readFacts,
  readRecords,
  Triage,
  tryReadPolicy,
} from "./triage.ts";

/** Bounds the policies that are read only to word a warning. */
const MAX_UNENFORCED_CHECKED = 100;

/** A write to the registry. */
export interface RegistryWrite {
  /** The highest revision that the registrar has returned. */
  readonly revision: bigint;
  /** The workloads that were written or removed. */
  readonly ids: readonly string[];
  /**
   * The former records of these workloads and of their guests; others are ignored. Default: the
   * current ones, which suits a write that has changed no address.
   */
  readonly before?: readonly WorkloadRecord[];
}

/** The written workloads with their guests. */
interface Subjects {
  readonly ids: ReadonlySet<string>;
  /** Those that get no policy any more. */
  readonly gone: ReadonlySet<string>;
  /** Their former and current addresses, as prefixes and as they are. */
  readonly addresses: ReadonlySet<string>;
}

const NOTHING_RENDERED = { rendered: true, acked: 0, hasGuests: false, hasExamples: false };

/**
 * Follows a write to the registry. A workload lacks it if the policy that it has acknowledged treats
 * the written workloads' addresses otherwise than its latest one. So a repeated command checks again,
 * and a workload that lags for another reason does not count.
 */
export class RegistryWatch implements ChangeWatch {
  readonly #operator: Operator;
  readonly #write: RegistryWrite;
  readonly #rollout: RolloutReader;
  readonly #triage: Triage;
  #subjects: Subjects | undefined;
  #hasCommit = false;
  /** The workloads that have lagged at every poll, so that later changes cannot prolong the wait. */
  #suspects: ReadonlySet<string> | undefined;
  /** Whether a workload lacks the write, by workload and by its acknowledged policy. */
  readonly #verdicts = new Map<string, boolean>();

  constructor(operator: Operator, write: RegistryWrite, ignoresExpired = false) {
    this.#operator = operator;
    this.#write = write;
    this.#rollout = new RolloutReader(operator, { registryRevision: write.revision });
    this.#triage = new Triage(operator, ignoresExpired);
  }

  async poll(poll: Poll): Promise<ChangeProgress> {
    this.#subjects ??= await this.#readSubjects();
    const subjects = this.#subjects;
    this.#hasCommit ||= await hasCommit(this.#operator);
    if (!this.#hasCommit) return this.#withoutCommit(subjects, poll);
    const { missing, ...rollout } = await this.#rollout.read();
    if (!rollout.rendered) return { ...rollout, pending: [], unenforced: [] };
    const lagging = missing.filter(
      ({ workload }) => !subjects.gone.has(workload) && (this.#suspects?.has(workload) ?? true),
    );
    this.#suspects = new Set(lagging.map(({ workload }) => workload));
    const sorted = await this.#triage.sort(lagging, rollout.registryRevision, poll);
    const isCatchingUp = poll.isPatient && sorted.pending.some(({ reason }) => reason === "behind");
    const pending = isCatchingUp ? sorted.pending : await this.#lacking(sorted.pending, subjects);
    const checked = pending.length > 0 ? [] : sorted.unenforced.slice(0, MAX_UNENFORCED_CHECKED);
    return { ...rollout, acked: 0, pending, unenforced: await this.#lacking(checked, subjects) };
  }

  /** Nothing is rendered. After a loss of the store, hosts may still have rules for a former peer. */
  async #withoutCommit({ gone }: Subjects, poll: Poll): Promise<ChangeProgress> {
    const { missing = [], heldReason = "" } =
      gone.size === 0 ? {} : await readRollout(this.#operator, {});
    const others = missing.filter(({ workload }) => !gone.has(workload));
    return { ...NOTHING_RENDERED, heldReason, ...(await this.#triage.sort(others, 0n, poll)) };
  }

  async #readSubjects(): Promise<Subjects> {
    const { revision, ids } = this.#write;
    const before = this.#write.before ?? (await listWorkloads(this.#operator)).workloads;
    const written = new Set(ids);
    const now = await readRecords(this.#operator, ids, revision);
    // Guests other than pods expire with their host.
    const former = before.filter(
      ({ id, host, node }) => written.has(id) || (written.has(host) && node === ""),
    );
    const live = new Set(now.filter((each) => !isExpired(each)).map(({ id }) => id));
    const gone = new Set(ids.filter((id) => !live.has(id)));
    for (const { id, host } of before) if (gone.has(host)) gone.add(id);
    const records = [...former, ...now];
    const addresses = records.flatMap(({ addresses }) => addresses);
    return {
      ids: new Set(records.map(({ id }) => id)),
      gone,
      addresses: new Set([...addresses, ...addresses.map(normalizeCidr)]),
    };
  }

  async #lacking(lacks: readonly Lack[], subjects: Subjects): Promise<Lack[]> {
    const ids = lacks.map(({ workload }) => workload);
    const factsOf = await readFacts(this.#operator, ids, this.#write.revision);
    const verdicts = await mapParallel(lacks, async (lack) => {
      const facts = factsOf(lack.workload);
      const key = `${lack.workload} ${lack.reason} ${toHex(facts.status?.ackedDigest ?? new Uint8Array())}`;
      const verdict = this.#verdicts.get(key) ?? (await this.#lacks(lack, facts, subjects));
      this.#verdicts.set(key, verdict);
      return verdict;
    });
    return lacks.filter((_, index) => verdicts[index]);
  }

  async #lacks({ workload, reason }: Lack, facts: Facts, subjects: Subjects): Promise<boolean> {
    const { status } = facts;
    // A workload is registered before its agent starts.
    if (subjects.ids.has(workload)) return hasHadAgent(facts);
    if (subjects.addresses.size === 0) return false;
    if (status === undefined || reason === "refused") return true;
    const read = (version: bigint) => tryReadPolicy(this.#operator, workload, version);
    const uses = (policy: WorkloadPolicy | undefined) => usesOf(policy, subjects.addresses);
    const latest = uses((await read(0n))?.policy);
    if (reason === NOT_ENFORCING || !hasHadAgent(facts)) {
      const previous = status.headVersion > 1n ? await read(status.headVersion - 1n) : undefined;
      return latest !== "" || uses(previous?.policy) !== "";
    }
    const acked = status.ackedVersion === 0n ? undefined : await read(status.ackedVersion);
    if (acked === undefined || toHex(acked.answer.digest) !== toHex(status.ackedDigest))
      return true;
    // The rules of a degraded workload may be missing, whatever it has acknowledged.
    const isInDoubt = status.state === AgentState.DEGRADED && reason === "degraded";
    return uses(acked.policy) !== latest || (isInDoubt && latest !== "");
  }
}

/** Follows workloads that the registrar is about to mark as expired. */
export class ExpiryWatch implements ChangeWatch {
  readonly #operator: Operator;
  readonly #ids: readonly string[];
  #written: RegistryWatch | undefined;

  constructor(operator: Operator, ids: readonly string[]) {
    this.#operator = operator;
    this.#ids = ids;
  }

  async poll(poll: Poll): Promise<ChangeProgress> {
    this.#written ??= await this.#findWrite();
    if (this.#written !== undefined) return this.#written.poll(poll);
    return { ...NOTHING_RENDERED, rendered: false, heldReason: "", pending: [], unenforced: [] };
  }

  async #findWrite(): Promise<RegistryWatch | undefined> {
    const factsOf = await readFacts(this.#operator, this.#ids, 0n);
    // One whose agent has come back does not expire.
    const ids = this.#ids.filter((id) => factsOf(id).status?.state === AgentState.OFFLINE);
    if (!ids.every((id) => isExpired(factsOf(id).record))) return undefined;
    const { revision, workloads } = await listWorkloads(this.#operator);
    const gone = new Set(ids);
    const isUnwritten = (record: WorkloadRecord) =>
      (gone.has(record.id) || (gone.has(record.host) && record.node === "")) && !isExpired(record);
    if (workloads.some(isUnwritten)) return undefined;
    return new RegistryWatch(this.#operator, { revision, ids, before: workloads }, true);
  }
}

function isExpired(record: WorkloadRecord | undefined): boolean {
  return record === undefined || record.presence === Presence.EXPIRED;
}

/** True if the configuration has a commit. Without one, no policy is rendered. */
async function hasCommit(operator: Operator): Promise<boolean> {
  return (await commitsNewestFirst(operator, 1).next()).done !== true;
}

/** Describes where a policy names these addresses, as peers and as endpoints. Empty if it does not. */
function usesOf(policy: WorkloadPolicy | undefined, addresses: ReadonlySet<string>): string {
  if (policy === undefined) return "";
  const peers = bodyRules(policy).flatMap(({ id, peerCidrs }) =>
    peerCidrs.filter((peer) => addresses.has(peer)).map((peer) => `${id} ${peer}`),
  );
  const endpoints = policy.outboundRoutes.flatMap(({ outbound, splits }) =>
    splits
      .flatMap(({ endpoints }) => endpoints)
      .filter((endpoint) => addresses.has(addressOf(endpoint)))
      .map((endpoint) => `${outbound} ${endpoint}`),
  );
  return [...peers, ...endpoints].join("\n");
}

/** Returns the address in "<protocol>/<address>:<port>@<service port>". */
function addressOf(endpoint: string): string {
  return /\/\[?([^\]]*)\]?:\d+@/.exec(endpoint)?.[1] ?? "";
}
