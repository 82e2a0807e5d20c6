import type { MessageInitShape } from "@bufbuild/protobuf";
import { attempt, EffectFailed, parallel, type Task } from "@ringwall/actor";
import { callService, Operations } from "@ringwall/bus";
import type { AgentSigners } from "@ringwall/keys";
import { partitionOf } from "@ringwall/streams";
import {
  type CreateTokenRequest,
  type CreateTokenResponseSchema,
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
import { stampList } from "../reports/service-list.ts";
import type { RevocationList } from "../revocations/revocation-list.ts";
import type { TokenUses } from "../revocations/token-uses.ts";
import { serviceListOfToken, validateToken } from "./token-check.ts";
import {
  checkJoiningPod,
  checkJoinSignature,
  checkJoinToken,
  type JoinRefusal,
  listsExactId,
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
}

/** Creates and revokes join tokens, and enrols the hosts that present one. */
export class Enrolment {
  readonly #context: RegistrarContext;
  readonly #signers: AgentSigners | undefined;
  readonly #tokens: TokenStore;
  readonly #revoked: RevocationList;

  /** Without `signers`, this registrar cannot enrol hosts. */
  constructor(
    context: RegistrarContext,
    signers: AgentSigners | undefined,
    revoked: RevocationList,
    uses: TokenUses,
  ) {
    this.#context = context;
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
      revoked: false,
    };
    yield* this.#tokens.change(token.key, () => made);
    const ends = Number(token.expiresUnixMs);
    return {
      credential: this.#signers.sign("join", token.key, "join", nowMs, ends),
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
    const authorization: Authorization = request.renews
      ? {}
      : yield* this.#useToken(request, nowMs);
    const refused = authorization.fault ?? (yield* this.#enrol(authorization, request));
    if (refused !== undefined) return { error: refused };
    const name = request.workloads[0] ?? "";
    return { credential: this.#signers.sign("agent", request.key, name, nowMs) };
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
    let fault: JoinRefusal | undefined;
    yield* this.#tokens.change(request.token, (stored) => {
      token = stored;
      fault = checkJoinToken(stored, request, nowMs);
      const isCounted = stored?.serviceAccount === "" && !stored.usedBy.includes(request.key);
      return fault === undefined && isCounted
        ? { ...stored, usedBy: [...stored.usedBy, request.key] }
        : undefined;
    });
    if (fault !== undefined || !token?.serviceAccount) return { token, fault };
    return { token, ...(yield* this.#review(token, request)) };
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
  *#enrol({ token, node }: Authorization, request: JoinRequest): Task<JoinRefusal | undefined> {
    const { tasks, names } = this.#context;
    const { key, workloads } = request;
    const errors = yield* parallel(tasks, workloads, ENROL_CONCURRENCY, function* (id) {
      const terms = token === undefined ? { renews: request.token } : termsOf(token, id, node);
      const place = { partition: partitionOf(id) };
      const { error } = yield* callService(names, "workload.enrol", { id, key, ...terms }, place);
      return error;
    });
    return errors.find((error) => error !== undefined);
  }
}

function termsOf(token: TokenRecord, id: string, node: NodeReport | undefined) {
  const { namespace, labels, subnets, allowedServices } = token;
  // Kubernetes has verified the node's identity, so it counts as exact even if a pattern matched.
  const vouched = token.serviceAccount !== "";
  const exact = vouched || listsExactId(token, id);
  return { namespace, labels, subnets, allowedServices, exact, vouched, ...(node && { node }) };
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
