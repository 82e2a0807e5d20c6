import { OperatorError } from "@ringwall/basics";
import { NOT_ENFORCING_REASONS } from "@ringwall/problems";
import { readAdmittedProjects } from "@ringwall/rendered";
import {
  EnforcementMode,
  type MissingAgent,
  Presence,
  toHex,
  type WorkloadRecord,
  WorkloadSource,
  type WorkloadStatus,
} from "@ringwall/wire";
import { isRevoked } from "../fleet/inventory-view.ts";
import { readPolicy } from "../fleet/policy.ts";
import { listStatus } from "../fleet/status.ts";
import { type Operator, unwrapResponse } from "../operator.ts";
import { mapParallel } from "../tree/blobs.ts";
import { NOT_ENFORCING } from "./rollout-pages.ts";

/** The registrar's page size. */
const IDS_PER_CALL = 500;
/** How long a verdict is used, before the workload's record is read again. */
const VERDICT_MS = 1000;
/** Bounds the policies that are read for workloads that no agent enforces. */
const MAX_CHECKED = 100;
/** Bounds the policies that are read for a workload whose acknowledged version is unknown. */
const FORMER_VERSIONS = 16n;

/** Why waiting does not help an enforced workload. */
export type Obstacle =
  | { readonly kind: "revoked"; readonly host: string }
  | { readonly kind: "no-agent" }
  | { readonly kind: "file-backend" };

/** A workload that lacks a change. */
export interface Lack extends Pick<MissingAgent, "workload" | "reason" | "detail"> {
  readonly obstacle?: Obstacle;
}

/** The workloads that lack a change, by what that means. */
export interface Sorted {
  /** The change is not in force until these have it. */
  readonly pending: readonly Lack[];
  /** These block nothing, with the change or without it. */
  readonly unenforced: readonly Lack[];
}

/** What is known about a workload, and about the one whose agent enforces it. */
export interface Facts {
  readonly record: WorkloadRecord | undefined;
  readonly agent: WorkloadRecord | undefined;
  readonly status: WorkloadStatus | undefined;
}

/** One poll of a wait. */
export interface Poll {
  /** If true, a connected workload that is behind is pending whether or not it matters. */
  readonly isPatient: boolean;
  /** Time since the wait began. */
  readonly nowMs: number;
}

type Verdict = Obstacle | "pending" | "unenforced" | "absent";

/** True if an agent has ever run for a workload, so that it may have rules. */
export function hasHadAgent({ agent, status }: Facts): boolean {
  return agent?.leased === true || (status?.session ?? 0n) > 0n;
}

/**
 * Tells which of the workloads that lack a change matter. One matters if it is enforced, still runs
 * an enforced policy, or hosts enforced containers. A quarantined workload is enforced. A pod that does not run has nothing to protect.
 */
export class Triage {
  readonly #operator: Operator;
  readonly #ignoresExpired: boolean;
  readonly #verdicts = new Map<string, { readonly verdict: Verdict; readonly atMs: number }>();
  /** Whether a policy is enforced, by digest. Hosts share bodies. */
  readonly #modes = new Map<string, Promise<boolean>>();

  /** With `ignoresExpired`, expired hosts and their guests are taken to be gone. */
  constructor(operator: Operator, ignoresExpired = false) {
    this.#operator = operator;
    this.#ignoresExpired = ignoresExpired;
  }

  /**
   * Sorts workloads by the registry at `revision` or later. With `isPatient`, one that is about to catch
   * up is pending in any mode, so a healthy fleet costs no reads.
   */
  async sort(
    lacks: readonly Lack[],
    revision: bigint,
    { isPatient, nowMs }: Poll,
  ): Promise<Sorted> {
    const isAwaited = ({ reason }: Lack) => isPatient && reason === "behind";
    const keyOf = ({ workload, reason }: Lack) => `${workload} ${reason}`;
    const isKnown = (lack: Lack) => {
      const { verdict, atMs = Number.NEGATIVE_INFINITY } = this.#verdicts.get(keyOf(lack)) ?? {};
      return verdict === "unenforced" || nowMs - atMs < VERDICT_MS;
    };
    const unknown = lacks.filter((lack) => !isAwaited(lack) && !isKnown(lack));
    const verdicts = await this.#decide(unknown, revision);
    for (const [index, lack] of unknown.entries()) {
      const verdict = verdicts[index] ?? "pending";
      this.#verdicts.set(keyOf(lack), { verdict, atMs: nowMs });
    }
    const pending: Lack[] = [];
    const unenforced: Lack[] = [];
    for (const lack of lacks) {
      const verdict = isAwaited(lack) ? "pending" : this.#verdicts.get(keyOf(lack))?.verdict;
      if (verdict === "unenforced") unenforced.push(lack);
      else if (typeof verdict === "object") pending.push(withObstacle(lack, verdict));
      else if (verdict !== "absent") pending.push(lack);
    }
    return { pending, unenforced };
  }

  async #decide(lacks: readonly Lack[], revision: bigint): Promise<Verdict[]> {
    const ids = lacks.map(({ workload }) => workload);
    const facts = await readFacts(this.#operator, ids, revision);
    const verdicts = await mapParallel(lacks, (lack) => this.#verdict(lack, facts(lack.workload)));
    // A record stays marked as enforced for a moment after the commit that ends that mode.
    const stuck = [...verdicts.keys()].filter((index) => hasNoRules(verdicts[index]));
    const checked = stuck.slice(0, MAX_CHECKED);
    const isEnforced = await mapParallel(checked, (index) =>
      this.#isEnforced(ids[index] ?? "", 0n),
    );
    if (!isEnforced.includes(false)) return verdicts;
    for (const [at, index] of stuck.entries()) {
      if (at >= MAX_CHECKED) verdicts[index] = "pending";
      else if (!isEnforced[at]) verdicts[index] = withoutMode(lacks[index]);
    }
    return verdicts;
  }

  async #verdict({ workload, reason }: Lack, facts: Facts): Promise<Verdict> {
    const { record, agent, status } = facts;
    if (reason === "held") return "pending";
    if (record === undefined) return status?.ackedDigest.length ? "pending" : "absent";
    const isStoppedPod =
      record.source === WorkloadSource.KUBERNETES &&
      reason === "offline" &&
      record.addresses.length === 0;
    if (isStoppedPod || (this.#ignoresExpired && agent?.presence === Presence.EXPIRED))
      return "absent";
    if (reason === NOT_ENFORCING) return record.enforced ? { kind: "file-backend" } : "absent";
    const matters =
      record.enforced ||
      (await this.#mayRunEnforced(workload, facts)) ||
      (await this.#enforcesContainers(workload, facts));
    if (!matters) return "unenforced";
    if (reason !== "offline") return "pending";
    if (agent !== undefined && isRevoked(agent)) return { kind: "revoked", host: agent.id };
    return hasHadAgent(facts) ? "pending" : { kind: "no-agent" };
  }

  /** A gateway forgets what an offline agent has acknowledged. That agent may have an earlier version. */
  async #mayRunEnforced(workload: string, facts: Facts): Promise<boolean> {
    const { status } = facts;
    if (!hasHadAgent(facts)) return false;
    if (status === undefined) return true;
    if (status.session === 0n) return this.#wasEnforced(workload, status.headVersion);
    if (status.ackedVersion === 0n) return status.ackedDigest.length > 0;
    const key = toHex(status.ackedDigest) || workload;
    const mode = this.#modes.get(key) ?? this.#isEnforced(workload, status.ackedVersion);
    this.#modes.set(key, mode);
    return mode.catch((error: unknown) => {
      this.#modes.delete(key);
      throw error;
    });
  }

  /** A host's containers have no records until its agent has the policy that admits them. */
  async #enforcesContainers(workload: string, facts: Facts): Promise<boolean> {
    if (facts.record?.host !== "" || !hasHadAgent(facts)) return false;
    const latest = await tryReadPolicy(this.#operator, workload, 0n);
    return [...readAdmittedProjects(latest?.policy).values()].some(({ isEnforced }) => isEnforced);
  }

  /** True if one of the last versions before `head` was enforced, or none of them is kept. */
  async #wasEnforced(workload: string, head: bigint): Promise<boolean> {
    for (let back = 1n; back < head && back <= FORMER_VERSIONS; back += 1n) {
      const reading = await tryReadPolicy(this.#operator, workload, head - back);
      if (reading === undefined) return back === 1n;
      if (reading.policy.mode === EnforcementMode.ENFORCED) return true;
    }
    return false;
  }

  /** True also for a version that is no longer kept. */
  async #isEnforced(workload: string, version: bigint): Promise<boolean> {
    const reading = await tryReadPolicy(this.#operator, workload, version);
    return reading === undefined || reading.policy.mode === EnforcementMode.ENFORCED;
  }
}

/** Returns undefined if the version is not kept. Version 0 is the latest. */
export async function tryReadPolicy(
  ...request: Parameters<typeof readPolicy>
): Promise<Awaited<ReturnType<typeof readPolicy>> | undefined> {
  try {
    return await readPolicy(...request);
  } catch (error) {
    if (error instanceof OperatorError && error.code === "refused") return undefined;
    throw error;
  }
}

/** Reads the records and statuses of some workloads, from the registry at `revision` or later. */
export async function readFacts(
  operator: Operator,
  ids: readonly string[],
  revision: bigint,
): Promise<(workload: string) => Facts> {
  const [own, listed] = await Promise.all([
    readRecords(operator, ids, revision),
    mapParallel(chunksOf(ids), (some) => listStatus(operator, some)),
  ]);
  const hosts = new Set(own.flatMap(({ host }) => host || []));
  const all = [...own, ...(await readRecords(operator, [...hosts], revision))];
  const records = new Map(all.map((record) => [record.id, record]));
  const statuses = new Map(listed.flat().map((status) => [status.workload, status]));
  return (workload) => {
    const record = records.get(workload);
    return { record, agent: records.get(record?.host || workload), status: statuses.get(workload) };
  };
}

/** Reads the records of some workloads, from the registry at `atLeastRevision` or later. */
export async function readRecords(
  operator: Operator,
  ids: readonly string[],
  atLeastRevision: bigint,
): Promise<WorkloadRecord[]> {
  const verb = "workload.list";
  const pages = await mapParallel(chunksOf(ids), async (some) => {
    const records: WorkloadRecord[] = [];
    for (let more = true; more;) {
      const request = { filter: { ids: some }, atLeastRevision, after: records.at(-1)?.id ?? "" };
      const answer = unwrapResponse(verb, await operator.call(verb, request));
      records.push(...answer.workloads);
      more = answer.more && answer.workloads.length > 0;
    }
    return records;
  });
  return pages.flat();
}

function hasNoRules(verdict: Verdict | undefined): boolean {
  return typeof verdict === "object" && verdict.kind !== "revoked";
}

/** An agent with the file backend does all that an unenforced workload needs. */
function withoutMode(lack: Lack | undefined): Verdict {
  return lack?.reason === NOT_ENFORCING ? "absent" : "unenforced";
}

function chunksOf(ids: readonly string[]): string[][] {
  return Array.from({ length: Math.ceil(ids.length / IDS_PER_CALL) }, (_, index) =>
    ids.slice(index * IDS_PER_CALL, (index + 1) * IDS_PER_CALL),
  );
}

function withObstacle({ workload, reason }: Lack, obstacle: Obstacle): Lack {
  return { workload, reason, detail: obstacleText(workload, obstacle), obstacle };
}

function obstacleText(workload: string, obstacle: Obstacle): string {
  switch (obstacle.kind) {
    case "revoked":
      return obstacle.host === workload ? "revoked" : `its host ${obstacle.host} is revoked`;
    case "no-agent":
      return "enforced, but it has never had an agent";
    case "file-backend":
      return NOT_ENFORCING_REASONS["file-backend"];
  }
}
