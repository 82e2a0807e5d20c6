import { create } from "@bufbuild/protobuf";
import { OperatorError, utcText } from "@ringwall/basics";
import {
  CALLS,
  type CallName,
  type CallRequestInit,
  type CallResponse,
  type CallResponseInit,
  type ClusterPolicyRecords,
  ClusterPolicyRecordsSchema,
  type GetTreeResponse,
  ListStatusRequestSchema,
  ListWorkloadsRequestSchema,
  type WorkloadRecord,
  type WorkloadStatus,
} from "@ringwall/wire";
import { type CallOptions, type Operator, unwrapResponse } from "../operator.ts";

/** A version-keeper may have to read a fleet's changes of some days. */
const TIMEOUT_MS = 30_000;

/** The fleet as it was at one time. */
export interface PastFleet {
  readonly unixMs: number;
  /** The number and the id of the commit that was the head. */
  readonly sequence: number;
  readonly commitId: Uint8Array;
  readonly workloads: readonly WorkloadRecord[];
  /** Versions and sessions say only whether there was one. Undefined if no gateway answered then. */
  readonly statuses: readonly WorkloadStatus[] | undefined;
  readonly cluster: ClusterPolicyRecords;
}

/** Answers the reads of the fleet and the configuration as of a past time. It refuses whatever would need today's state. */
export class PastOperator implements Operator {
  readonly fleet: PastFleet;
  readonly #live: Operator;

  private constructor(live: Operator, fleet: PastFleet) {
    this.#live = live;
    this.fleet = fleet;
  }

  /**
   * Reads the fleet of a time. If that is in a gap, the end of the gap may stand in, up to `toleranceMs` later. Throws
   * OperatorError `refused`, with the range that is known, if it was not recorded.
   */
  static async open(live: Operator, unixMs: number, toleranceMs = 0): Promise<PastOperator> {
    const read = async (request: CallRequestInit<"policy.past">) => {
      const page = await live.call("policy.past", request, { timeoutMs: TIMEOUT_MS });
      if (page.error?.code === "not_found") throw notKnown(unixMs, page.error.message);
      return unwrapResponse("policy.past", page);
    };
    const first = await read({ unixMs: BigInt(unixMs), toleranceMs });
    const pages = [first];
    for (let page = first; page.next > 0; pages.push(page))
      page = await read({ unixMs: first.unixMs, offset: page.next });
    const { commitId, isUnobserved } = first;
    const head = await live.call("config.tree", { commitId, limit: 1 });
    if (head.error?.code === "not_found" || commitId.length === 0)
      throw notKnown(unixMs, "the store has lost the commits of that time");
    return new PastOperator(live, {
      unixMs: Number(first.unixMs),
      sequence: Number(unwrapResponse("config.tree", head).commit?.inputs?.configSequence),
      commitId,
      workloads: pages.flatMap(({ workloads }) => workloads),
      statuses: isUnobserved ? undefined : pages.flatMap(({ statuses }) => statuses),
      cluster: create(ClusterPolicyRecordsSchema, {
        index: pages.find(({ clusterIndex }) => clusterIndex)?.clusterIndex,
        rulesets: pages.flatMap(({ clusterRulesets }) => clusterRulesets),
      }),
    });
  }

  nowMs(): number {
    return this.fleet.unixMs;
  }

  async call<Name extends CallName>(
    verb: Name,
    body: CallRequestInit<Name>,
    options?: CallOptions,
  ): Promise<CallResponse<Name>> {
    if (verb === "config.get-blob") return this.#live.call(verb, body, options);
    const response: (typeof CALLS)[Name]["response"] = CALLS[verb].response;
    // `#answer` returns the response shape for this verb.
    return create(response, (await this.#answer(verb, body, options)) as CallResponseInit<Name>);
  }

  async callAll(verb: CallName): Promise<never> {
    throw needsToday(verb);
  }

  follow(verb: string): never {
    throw needsToday(verb);
  }

  /** The connection stays with its owner. */
  async [Symbol.asyncDispose](): Promise<void> {}

  async #answer(verb: CallName, body: object, options?: CallOptions): Promise<object> {
    const { workloads, statuses, cluster } = this.fleet;
    // The verb determines the request type.
    switch (verb) {
      case "config.tree":
        return this.#tree(body as CallRequestInit<"config.tree">, options);
      case "workload.list": {
        const request = create(ListWorkloadsRequestSchema, body);
        if (request.clusterPolicies !== undefined) return { clusterPolicies: cluster };
        const ids = new Set(request.filter?.ids);
        return { workloads: workloads.filter(({ id }) => ids.size === 0 || ids.has(id)) };
      }
      case "status.list": {
        if (statuses === undefined) throw new OperatorError("refused", UNOBSERVED);
        const {
          ids: named,
          states,
          notEnforcing,
          missingAgents,
        } = create(ListStatusRequestSchema, body);
        if (notEnforcing || missingAgents) throw needsToday(verb);
        const ids = new Set(named);
        const isChosen = ({ workload, state }: WorkloadStatus) =>
          (ids.size === 0 || ids.has(workload)) && (states.length === 0 || states.includes(state));
        return { workloads: statuses.filter(isChosen) };
      }
      default:
        throw needsToday(verb);
    }
  }

  async #tree(
    request: CallRequestInit<"config.tree">,
    options?: CallOptions,
  ): Promise<GetTreeResponse> {
    const commitId = request.commitId?.length ? request.commitId : this.fleet.commitId;
    const answer = await this.#live.call("config.tree", { ...request, commitId }, options);
    return { ...answer, waiting: undefined, nowUnixMs: BigInt(this.fleet.unixMs) };
  }
}

/** Says that `PastFleet.statuses` is undefined. */
export const UNOBSERVED = "no gateway answered then, so the agents' states are not known";

function notKnown(unixMs: number, reason: string): OperatorError {
  const message = `the fleet of ${utcText(unixMs)} is not known: ${reason}`;
  return new OperatorError("refused", message);
}

function needsToday(verb: string): OperatorError {
  return new OperatorError("usage", `${verb} cannot be answered for a past time`);
}
