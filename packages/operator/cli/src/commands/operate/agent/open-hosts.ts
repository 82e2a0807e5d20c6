import { OperatorError } from "@ringwall/basics";
import {
  findWorkload,
  listStatus,
  mapParallel,
  type Operator,
  readFleet,
  readPolicy,
  stateName,
} from "@ringwall/client";
import { matches } from "@ringwall/labels";
import type { Configuration, EffectiveWorkload } from "@ringwall/policy";
import { normalizeCidr } from "@ringwall/rendered";
import { AgentState, toHex, type WorkloadStatus } from "@ringwall/wire";
import { allowedPeers } from "../allowed-peers.ts";

/** A host that is not known to have removed a revoked workload from its rules. */
export interface OpenHost {
  readonly workload: string;
  /** Delivery state of its agent, such as PENDING or OFFLINE. */
  readonly state: string;
  readonly detail: string;
}

/**
 * Finds the hosts that still allow a revoked workload as a peer. The evidence is the policy that each
 * host acknowledged last, so a host that is offline or refuses updates counts as open.
 */
export class OpenHosts {
  readonly #operator: Operator;
  readonly #revoked: string;
  readonly #prefixes: ReadonlySet<string>;
  /** Workloads with a rule that selects the revoked workload by its labels. */
  readonly #allowing: ReadonlySet<string>;
  /** Cache of whether a policy body lists one of the prefixes, by digest. Hosts share bodies. */
  readonly #verdicts = new Map<string, Promise<boolean | undefined>>();

  private constructor(
    operator: Operator,
    id: string,
    revoked: readonly EffectiveWorkload[],
    allowing: Set<string>,
  ) {
    this.#operator = operator;
    this.#revoked = id;
    this.#prefixes = new Set(
      revoked.flatMap(({ workload }) => workload.addresses.map(normalizeCidr)),
    );
    this.#allowing = allowing;
  }

  /** Reads the rules and the registry once. Throws OperatorError. */
  static async of(operator: Operator, id: string): Promise<OpenHosts> {
    const estate = await readFleet(operator);
    // Guests other than pods expire with their host.
    const guests = estate.workloads.filter(({ workload }) => {
      const record = estate.records.get(workload.id);
      return record?.host === id && record.node === "";
    });
    const revoked = [findWorkload(estate, id), ...guests];
    const rulesets = revoked.flatMap((each) => rulesetsAllowing(estate.configuration, each));
    const allowing = estate.workloads
      .filter(({ labels }) => rulesets.some(({ scope }) => matches(scope, labels)))
      .map(({ workload }) => workload.id);
    return new OpenHosts(operator, id, revoked, new Set(allowing));
  }

  /** The hosts that are open now, in order of their ids. Throws OperatorError. */
  async list(): Promise<OpenHost[]> {
    if (this.#prefixes.size === 0) return [];
    // A host that is not in sync may run rules that have left the configuration since.
    const candidates = (await listStatus(this.#operator)).filter(
      ({ workload, host, state }) =>
        workload !== this.#revoked &&
        host !== this.#revoked &&
        (this.#allowing.has(workload) || state !== AgentState.SYNCED),
    );
    const open = await mapParallel(candidates, async (status): Promise<OpenHost[]> => {
      const { workload, state, detail, ackedVersion } = status;
      const listsPeer = await this.#listsPeer(status);
      const isOpen = listsPeer ?? (this.#allowing.has(workload) || ackedVersion > 0n);
      if (!isOpen) return [];
      const why = listsPeer
        ? "this host's rules still list the revoked address"
        : "this host's current rules are unknown";
      return [{ workload, state: stateName(state), detail: detail ? `${why}; ${detail}` : why }];
    });
    return open.flat();
  }

  /** Undefined if the policy that the host runs is not known. */
  async #listsPeer(status: WorkloadStatus): Promise<boolean | undefined> {
    const digest = toHex(status.ackedDigest);
    if (digest === "" || status.ackedVersion === 0n) return undefined;
    const verdict = this.#verdicts.get(digest) ?? this.#read(status, digest);
    this.#verdicts.set(digest, verdict);
    let known: boolean | undefined;
    try {
      known = await verdict;
      return known;
    } finally {
      if (known === undefined) this.#verdicts.delete(digest);
    }
  }

  async #read(status: WorkloadStatus, digest: string): Promise<boolean | undefined> {
    try {
      const { policy, answer } = await readPolicy(
        this.#operator,
        status.workload,
        status.ackedVersion,
      );
      if (toHex(answer.digest) !== digest) return undefined;
      return allowedPeers(policy).some((peers) => peers.some((peer) => this.#prefixes.has(peer)));
    } catch (error) {
      // That version is no longer kept.
      if (error instanceof OperatorError && error.code === "refused") return undefined;
      throw error;
    }
  }
}

function rulesetsAllowing(
  { rulesets }: Configuration,
  { labels }: EffectiveWorkload,
): Configuration["rulesets"] {
  return rulesets.filter(
    ({ enabled, rules = [], outbound = [] }) =>
      enabled !== false &&
      [...rules, ...outbound].some(
        (rule) =>
          rule.enabled !== false &&
          (rule.action ?? "allow") === "allow" &&
          rule.peers.some(({ workloads }) => matches(workloads, labels)),
      ),
  );
}
