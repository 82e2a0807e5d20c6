import type { MessageInitShape } from "@bufbuild/protobuf";
import { attempt, EffectFailed, parallel, type Task } from "@ringwall/actor";
import { callService, Operations } from "@ringwall/bus";
import { type AgentSigners, originTags } from "@ringwall/keys";
import { partitionOf } from "@ringwall/streams";
import {
  type CreateTokenRequest,
  type CreateTokenResponseSchema,
  type EnrolWorkloadResponse,
  type ExpiringTokens,
  type JoinRequest,
  JoinRequestSchema,
  type JoinResponseSchema,
  type NodeReport,
  type RevokeTokenResponseSchema,
  readMessage,
  type SignedJoin,
  type TokenRecord,
} from "@ringwall/wire";
import type { RegistrarContext } from "../context.ts";
import { READ_QUEUE } from "../reads/read-operations.ts";
import type { Registry } from "../registry/registry.ts";
import { stampList } from "../reports/service-list.ts";
import type { RevocationList } from "../revocations/revocation-list.ts";
import type { TokenUses } from "../revocations/token-uses.ts";
import { findExpiringTokens } from "./expiring-tokens.ts";
import { forgetHost, recallHost } from "./forget-host.ts";
import { checkOriginToken, proveOrigin } from "./returning-hosts.ts";
import { serviceListOfToken, validateToken } from "./token-check.ts";
import {
  checkJoiningPod,
  checkJoinSignature,
  checkJoinToken,
  type JoinRefusal,
  listsExactId,
  withUse,
} from "./token-rules.ts";
import { TokenStore } from "./token-store.ts";

/** Timeout for a pod review, which takes three Kubernetes API calls: the token, its pod and its node. */
const REVIEW_TIMEOUT_MS = 10_000;
/** Maximum workloads that one host may join for. */
const WORKLOADS_MAX = 1000;
/** Maximum concurrent record writes for one joining host, which waits for all of them. */
const ENROL_CONCURRENCY = 64;

/** The result of checking a join's token and pod. Empty for a renewal. */
interface Authorization {
  readonly token?: TokenRecord | undefined;
  readonly fault?: JoinRefusal | undefined;
  readonly node?: NodeReport | undefined;
  /** Set for a disposable host that returns: the key with which it first joined. */
  readonly machine?: string;
}

/** What the partitions' owners have answered. The record is that of the first workload. */
type Enrolled = Partial<Pick<EnrolWorkloadResponse, "revision" | "disposable">> & {
  readonly error?: JoinRefusal | undefined;
};

/** Creates and revokes join tokens, and enrols the hosts that present one. */
export class Enrolment {
  readonly #context: RegistrarContext;
  readonly #registry: Registry;
  readonly #signers: AgentSigners | undefined;
  readonly #tokens: TokenStore;
  readonly #revoked: RevocationList;

  /** Without `signers`, this registrar cannot enrol hosts. */
  constructor(
    context: RegistrarContext,
    registry: Registry,
    signers: AgentSigners | undefined,
    revoked: RevocationList,
    uses: TokenUses,
  ) {
    this.#context = context;
    this.#registry = registry;
    this.#signers = signers;
    this.#tokens = new TokenStore(context, revoked, uses);
    this.#revoked = revoked;
  }

  /** Starts following tokens and serving requests. Runs on every instance. */
  start(tokensChanged: () => void): void {
    const { names, tasks } = this.#context;
    this.#tokens.follow(tokensChanged);
    const operations = new Operations({ names, context: tasks, queue: READ_QUEUE });
    operations.add("token.create", (request) => this.#create(request));
    operations.addDirect("token.list", (_request, reply) =>
      reply({ tokens: [...this.#tokens.all] }),
    );
    operations.add("token.revoke", ({ key }) => this.#revoke(key));
    operations.add("agent.join", (signed) => this.#join(signed));
    operations.open();
  }

  /** True if Kubernetes nodes join into this namespace. */
  isNodeNamespace(namespace: string): boolean {
    return this.#tokens.isNodeNamespace(namespace);
  }

  get expiringTokens(): ExpiringTokens | undefined {
    return findExpiringTokens(this.#tokens.all, this.#context.moment().wallMs);
  }

  *#create({
    token,
  }: CreateTokenRequest): Task<MessageInitShape<typeof CreateTokenResponseSchema>> {
    const nowMs = this.#context.moment().wallMs;
    const faults =
      token === undefined ? ["the request contains no token"] : validateToken(token, nowMs);
    if (token === undefined || faults.length > 0) {
      return { error: { code: "invalid", message: `join token: ${faults.join("; ")}` } };
    }
    if (this.#signers === undefined) return { error: NO_SIGNERS };
    const list = serviceListOfToken(token);
    const allowedServices = list && stampList(list, nowMs);
    const made = {
      ...token,
      allowedServices,
      createdUnixMs: BigInt(nowMs),
      usedBy: [],
      earlierUses: 0,
      revoked: false,
    };
    yield* this.#tokens.change(token.key, () => made);
    const endsMs = Number(token.expiresUnixMs);
    return {
      credential: this.#signers.sign("join", token.key, { name: "join", nowMs, endsMs }),
      allowedServices,
    };
  }

  *#revoke(key: string): Task<MessageInitShape<typeof RevokeTokenResponseSchema>> {
    let found = false;
    yield* this.#tokens.change(key, (token) => {
      found = token !== undefined;
      return token === undefined || token.revoked ? undefined : { ...token, revoked: true };
    });
    return found ? {} : { error: { code: "not_found", message: "there is no such join token" } };
  }

  *#join(signed: SignedJoin): Task<MessageInitShape<typeof JoinResponseSchema>> {
    const request = readMessage(JoinRequestSchema, signed.request);
    if (request === undefined || request.workloads.length > WORKLOADS_MAX) {
      return {
        error: { code: "invalid", message: "the request is not a valid ringwall.v1.JoinRequest" },
      };
    }
    if (request.workloads.length === 0) {
      // A renewal is authorized only by the workload records. With an empty list nothing would
      // check the requesting key.
      return {
        error: { code: "invalid", message: "a join request must list at least one workload" },
      };
    }
    return { key: request.key, ...(yield* this.#admitHost(signed, request)) };
  }

  *#admitHost(
    signed: SignedJoin,
    request: JoinRequest,
  ): Task<MessageInitShape<typeof JoinResponseSchema>> {
    const nowMs = this.#context.moment().wallMs;
    const unsigned = checkJoinSignature(signed, request, nowMs);
    if (unsigned !== undefined) return { error: unsigned };
    if (this.#signers === undefined) return { error: NO_SIGNERS };
    if (this.#usesRevokedKey(request)) return { error: KEY_REVOKED };
    const { error, disposable } =
      request.credential === ""
        ? yield* this.#admitWithToken(request, nowMs)
        : yield* this.#readmit(this.#signers, request, nowMs);
    if (error !== undefined) return { error };
    const tags = disposable && { tags: originTags(disposable) };
    const parts = { name: request.workloads[0] ?? "", nowMs, ...tags };
    return { credential: this.#signers.sign("agent", request.key, parts) };
  }

  *#admitWithToken(request: JoinRequest, nowMs: number): Task<Enrolled> {
    const authorization = request.renews ? {} : yield* this.#useToken(request, nowMs);
    const { fault }: Authorization = authorization;
    return fault === undefined ? yield* this.#enrol(authorization, request) : { error: fault };
  }

  /** Registers a removed disposable host again, after its labels and mode are back. */
  *#readmit(signers: AgentSigners, request: JoinRequest, nowMs: number): Task<Enrolled> {
    const origin = proveOrigin(signers, request, nowMs);
    if ("code" in origin) return { error: origin };
    const { machine } = origin;
    const token = yield* this.#tokens.get(origin.token);
    const fault = checkOriginToken(token);
    if (fault !== undefined) return { error: fault };
    const trial = yield* this.#enrol({ token, machine }, request, true);
    if (trial.error !== undefined || trial.revision !== 0n) return trial;
    const [id = ""] = request.workloads;
    const error = yield* recallHost(this.#context, id, machine);
    if (error !== undefined) return { error: { ...error, code: "unavailable" } };
    const enrolled = yield* this.#enrol({ token, machine }, request);
    // Another machine has taken the id in between.
    if (enrolled.error?.code === "id-taken")
      yield* forgetHost(this.#context, this.#registry, id, { machine });
    return enrolled;
  }

  /**
   * Returns whether the request uses a key revoked for one of its workloads. A token admits a key
   * that it has already counted any number of times, so without this check it could undo a
   * revocation.
   */
  #usesRevokedKey({ workloads, key, token, renews }: JoinRequest): boolean {
    const keys = renews ? [key, token] : [key];
    return workloads.some((id) => keys.some((each) => this.#revoked.hasKey(id, each)));
  }

  /**
   * Validates the token and records the host's key as one use. Idempotent, so a host can retry
   * after a lost response.
   */
  *#useToken(request: JoinRequest, nowMs: number): Task<Authorization> {
    let token: TokenRecord | undefined;
    let fault = yield* this.#findTakenId(request, nowMs);
    if (fault !== undefined) return { fault };
    yield* this.#tokens.change(request.token, (stored) => {
      token = stored;
      fault = checkJoinToken(stored, request, nowMs);
      const isCounted = stored?.serviceAccount === "" && !stored.usedBy.includes(request.key);
      return fault === undefined && isCounted ? withUse(stored, request.key) : undefined;
    });
    if (fault !== undefined || !token?.serviceAccount) return { token, fault };
    return { token, ...(yield* this.#review(token, request)) };
  }

  /** A join that is refused for its id must not cost the token a use. */
  *#findTakenId(request: JoinRequest, nowMs: number): Task<JoinRefusal | undefined> {
    if (request.workloads.every((id) => this.#registry.get(id) === undefined)) return undefined;
    const token = yield* this.#tokens.get(request.token);
    if (token?.serviceAccount !== "" || checkJoinToken(token, request, nowMs)) return undefined;
    return (yield* this.#enrol({ token }, request, true)).error;
  }

  /** Asks Kubernetes to authenticate the requesting pod. Fails closed if there is no response. */
  *#review(token: TokenRecord, { podToken, workloads, rejoins }: JoinRequest): Task<Authorization> {
    if (podToken === "") {
      const account = token.serviceAccount;
      const message = `only pods of ${account} can join with this token; pass the pod's token too`;
      return { fault: { code: "denied", message } };
    }
    const { names } = this.#context;
    const options = { timeoutMs: REVIEW_TIMEOUT_MS };
    const answer = yield* attempt(callService(names, "pod.review", { token: podToken }, options));
    if (answer instanceof EffectFailed) return { fault: NO_CLUSTER };
    const node = answer.nodeReport;
    // The agent's pod outlives a deleted Node, and must not bring the node back.
    const missing = rejoins && node === undefined ? NO_NODE : undefined;
    return { node, fault: checkJoiningPod(token, answer, workloads) ?? missing };
  }

  /**
   * Asks each workload's partition owner to add the key to its record. No `token` means a renewal.
   */
  *#enrol(authorization: Authorization, request: JoinRequest, dryRun = false): Task<Enrolled> {
    const { tasks, names } = this.#context;
    const { key, workloads } = request;
    const answers = yield* parallel(tasks, workloads, ENROL_CONCURRENCY, (id) => {
      const terms = termsOf(authorization, id, key) ?? { renews: request.token };
      const place = { partition: partitionOf(id) };
      return callService(names, "workload.enrol", { id, key, dryRun, ...terms }, place);
    });
    return answers.find(({ error }) => error !== undefined) ?? answers[0] ?? {};
  }
}

function termsOf({ token, node, machine }: Authorization, id: string, key: string) {
  if (token === undefined) return undefined;
  const { namespace, labels, subnets, allowedServices, replaces } = token;
  // Kubernetes has verified the node's identity, so it counts as exact even if a pattern matched.
  const vouched = token.serviceAccount !== "";
  return {
    namespace,
    labels,
    subnets,
    allowedServices,
    exact: vouched || listsExactId(token, id),
    vouched,
    replaces,
    returns: machine !== undefined,
    ...(token.disposable && { disposable: { token: token.key, machine: machine ?? key } }),
    ...(node && { node }),
  };
}

const KEY_REVOKED: JoinRefusal = {
  code: "key-revoked",
  message: "this host's key was revoked; run `ringwall agent join` with a new token for its id",
};

const NO_CLUSTER: JoinRefusal = {
  code: "unavailable",
  message:
    "pods can't join: no registrar with Kubernetes access responded; see RINGWALL_KUBERNETES",
};

const NO_NODE: JoinRefusal = {
  code: "unavailable",
  message: "this node's Node object was deleted, or the registrar can't read it",
};

const NO_SIGNERS: JoinRefusal = {
  code: "unavailable",
  message: "this registrar has no host signing keys; create them with `ringwall keys init`",
};
