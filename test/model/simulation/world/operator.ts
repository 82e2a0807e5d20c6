import {
  create,
  type DescMessage,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from "@bufbuild/protobuf";
import type { Effect, Message, Reducer } from "@ringwall/actor";
import { type Names, partitionOf } from "@ringwall/streams";
import { AGENT_KEY } from "@ringwall/testkit";
import {
  AcceptStateRequestSchema,
  AcceptStateResponseSchema,
  AdmitWorkloadRequestSchema,
  AdmitWorkloadResponseSchema,
  CommitRequestSchema,
  CommitResponseSchema,
  DeregisterWorkloadRequestSchema,
  DeregisterWorkloadResponseSchema,
  type Finding,
  GetTreeRequestSchema,
  GetTreeResponseSchema,
  type Inputs,
  ListStatusRequestSchema,
  ListStatusResponseSchema,
  PutBlobRequestSchema,
  PutBlobResponseSchema,
  ReportWorkloadRequestSchema,
  ReportWorkloadResponseSchema,
  RevokeAgentRequestSchema,
  RevokeAgentResponseSchema,
  WorkloadSource,
  type WorkloadStatus,
} from "@ringwall/wire";
import { type Declaration, ENVIRONMENT, type EstateFile } from "../schedule/estate.ts";
import { type GuestDeclaration, isPod } from "../schedule/guests.ts";
import { blobOf, changesAgainst, wireFile } from "./tree-changes.ts";

const TIMEOUT_MS = 5000;
const RETRY_MS = 400;
const HELD_RETRY_MS = 3000;
const ATTEMPTS = 40;

/** A request that a simulated operator or adapter retries until it is answered. */
export type Wish =
  /** `whole` means that the files are the complete tree, which admission must accept. */
  | { readonly kind: "files"; readonly files: readonly EstateFile[]; readonly whole?: true }
  | { readonly kind: "declare"; readonly declaration: Declaration }
  | { readonly kind: "deregister"; readonly workload: string }
  | { readonly kind: "revoke"; readonly workload: string }
  /** Admits a workload by id only. */
  | { readonly kind: "admit"; readonly workload: string }
  /** Admits a host as a Kubernetes node. */
  | { readonly kind: "node"; readonly workload: string }
  | { readonly kind: "guest"; readonly guest: GuestDeclaration }
  | { readonly kind: "status"; readonly listed: (rows: readonly WorkloadStatus[]) => void }
  /** `commits` returns the number of commits that the operator expects CONFIG to hold. */
  | { readonly kind: "accept"; readonly commits: () => number };

/** Observes an operator's requests and the control plane's responses. */
export interface OperatorWatcher {
  asked(wish: Wish): void;
  /** Returns the workloads that the files take out of enforced mode, as the CLI would list them. */
  weakens(files: readonly EstateFile[]): string[];
  committed(files: readonly EstateFile[], inputs: Inputs | undefined): void;
  rejected(findings: readonly Finding[]): void;
  declared(declaration: Declaration): void;
  deregistered(workload: string): void;
}

type Admission = MessageInitShape<typeof AdmitWorkloadRequestSchema> & { readonly id: string };

type Script = Generator<Effect, void, Message>;

/**
 * A simulated operator or adapter. Runs its requests in sequence and retries each until answered.
 */
export class Operator implements Reducer {
  readonly #names: Names;
  readonly #watcher: OperatorWatcher;
  #wishes: Wish[] = [];
  /** True if the last attempt was refused because the control plane is held. */
  #held = false;
  #running: Script | undefined;
  #tag = "";
  #tags = 0;

  constructor(names: Names, watcher: OperatorWatcher) {
    this.#names = names;
    this.#watcher = watcher;
  }

  /** True if no request is running or queued. */
  get idle(): boolean {
    return this.#running === undefined && this.#wishes.length === 0;
  }

  /**
   * Queues a request, replacing any queued one for the same workload. The caller must wake the
   * actor.
   */
  wish(wish: Wish): void {
    const workload = workloadOf(wish);
    if (workload !== undefined) {
      this.#wishes = this.#wishes.filter((other) => workloadOf(other) !== workload);
    }
    this.#wishes.push(wish);
  }

  /** Drops all queued requests. */
  clear(): void {
    this.#wishes = [];
  }

  step(message: Message): readonly Effect[] {
    const tag = "tag" in message ? message.tag : message.kind === "timer" ? message.id : undefined;
    if (this.#running !== undefined) {
      return tag === this.#tag ? this.#resume(this.#running, message) : [];
    }
    return this.#begin();
  }

  #begin(): readonly Effect[] {
    const wish = this.#wishes.shift();
    if (wish === undefined) return [];
    this.#watcher.asked(wish);
    this.#running = this.#script(wish);
    return this.#resume(this.#running, { kind: "start" });
  }

  #resume(script: Script, message: Message): readonly Effect[] {
    const result = script.next(message);
    if (result.done === true) {
      this.#running = undefined;
      return this.#begin();
    }
    return [result.value];
  }

  *#script(wish: Wish): Script {
    for (let attempt = 0; attempt < ATTEMPTS; attempt += 1) {
      if (yield* this.#attempt(wish)) return;
      yield* this.#pause();
    }
  }

  #attempt(wish: Wish): Generator<Effect, boolean, Message> {
    switch (wish.kind) {
      case "files":
        return this.#commit(wish.files, wish.whole === true);
      case "declare":
        return this.#declare(wish.declaration);
      case "deregister":
        return this.#deregister(wish.workload);
      case "revoke":
        return this.#revoke(wish.workload);
      case "admit":
        return this.#admit({ id: wish.workload });
      case "node":
        return this.#admit({ id: wish.workload, node: true, keepLabels: true });
      case "guest": {
        const { workload: id, host, labels } = wish.guest;
        return isPod(id) ? this.#reportPod(wish.guest) : this.#admit({ id, host, labels });
      }
      case "status":
        return this.#listStatus(wish.listed);
      case "accept":
        return this.#accept(wish.commits());
    }
  }

  *#commit(files: readonly EstateFile[], whole: boolean): Generator<Effect, boolean, Message> {
    const tree = yield* this.#call(
      this.#names.api("config.tree"),
      GetTreeRequestSchema,
      GetTreeResponseSchema,
      { limit: 1000 },
    );
    // A configuration without a commit has no tree yet.
    if (tree === undefined || (tree.error !== undefined && tree.error.code !== "not_found")) {
      return false;
    }
    const { puts, deletes } = changesAgainst(tree.files, files);
    // With the whole tree at hand, upload every blob, to restore any that the store has lost.
    const texts = whole ? files.flatMap(({ text }) => text ?? []) : puts.map(({ text }) => text);
    for (const text of texts) {
      if (!(yield* this.#put(text))) return false;
    }
    if (puts.length === 0 && deletes.length === 0) {
      this.#watcher.committed(files, tree.commit?.inputs);
      return true;
    }
    const answer = yield* this.#call(
      this.#names.api("config.commit"),
      CommitRequestSchema,
      CommitResponseSchema,
      {
        expectedParent: new Uint8Array(tree.commit?.inputs?.commitId ?? []),
        message: "change",
        environment: ENVIRONMENT,
        puts: puts.map(({ text, ...file }) => {
          const { data, sha256 } = blobOf(text);
          return { ...wireFile(file), sha256, size: BigInt(data.length) };
        }),
        deletes: deletes.map(wireFile),
        weakens: this.#watcher.weakens(files),
      },
    );
    if (answer?.result.case === "accepted") {
      this.#watcher.committed(files, answer.result.value.inputs);
      return true;
    }
    if (answer?.result.case === "rejected") {
      if (whole) this.#watcher.rejected(answer.result.value.findings);
      return true;
    }
    this.#held = answer?.result.case === "error" && answer.result.value.code === "held";
    return false;
  }

  *#put(text: string): Generator<Effect, boolean, Message> {
    const { data, sha256 } = blobOf(text);
    const answer = yield* this.#call(
      this.#names.api("config.blob"),
      PutBlobRequestSchema,
      PutBlobResponseSchema,
      { sha256, index: 0, count: 1, data },
    );
    return answer !== undefined && answer.error === undefined;
  }

  *#declare(declaration: Declaration): Generator<Effect, boolean, Message> {
    const { workload, labels, addresses, services } = declaration;
    const answer = yield* this.#call(
      this.#names.api("workload.report", partitionOf(workload)),
      ReportWorkloadRequestSchema,
      ReportWorkloadResponseSchema,
      {
        id: workload,
        source: WorkloadSource.INVENTORY,
        namespace: "shop",
        keys: [AGENT_KEY],
        labels: { ...labels },
        addresses: [...addresses],
        services: [...services],
      },
    );
    if (answer === undefined || answer.error !== undefined) return false;
    this.#watcher.declared(declaration);
    return true;
  }

  *#deregister(workload: string): Generator<Effect, boolean, Message> {
    const answer = yield* this.#call(
      this.#names.api("workload.deregister", partitionOf(workload)),
      DeregisterWorkloadRequestSchema,
      DeregisterWorkloadResponseSchema,
      { id: workload },
    );
    if (answer === undefined || answer.error !== undefined) return false;
    this.#watcher.deregistered(workload);
    return true;
  }

  *#revoke(id: string): Generator<Effect, boolean, Message> {
    const answer = yield* this.#call(
      this.#names.api("agent.revoke", partitionOf(id)),
      RevokeAgentRequestSchema,
      RevokeAgentResponseSchema,
      { id },
    );
    return answer !== undefined;
  }

  *#admit(request: Admission): Generator<Effect, boolean, Message> {
    const answer = yield* this.#call(
      this.#names.api("workload.admit", partitionOf(request.id)),
      AdmitWorkloadRequestSchema,
      AdmitWorkloadResponseSchema,
      request,
    );
    // "not_found" means that the guest's host is not registered.
    return answer !== undefined && [undefined, "not_found"].includes(answer.error?.code);
  }

  *#reportPod(pod: GuestDeclaration): Generator<Effect, boolean, Message> {
    const { workload: id, host, instance, labels } = pod;
    const source = WorkloadSource.KUBERNETES;
    const answer = yield* this.#call(
      this.#names.api("workload.report", partitionOf(id)),
      ReportWorkloadRequestSchema,
      ReportWorkloadResponseSchema,
      { id, source, namespace: "shop", host, instance, labels, addresses: [...pod.addresses] },
    );
    return answer !== undefined && answer.error === undefined;
  }

  *#listStatus(
    listed: (rows: readonly WorkloadStatus[]) => void,
  ): Generator<Effect, boolean, Message> {
    const subject = this.#names.api("status.list");
    const answer = yield* this.#call(
      subject,
      ListStatusRequestSchema,
      ListStatusResponseSchema,
      {},
    );
    listed(answer?.workloads ?? []);
    return true;
  }

  *#accept(commits: number): Generator<Effect, boolean, Message> {
    const answer = yield* this.#call(
      this.#names.api("config.accept"),
      AcceptStateRequestSchema,
      AcceptStateResponseSchema,
      { expect: BigInt(commits) },
    );
    // "refused" means that there is nothing to accept. On "conflict", the caller retries with a
    // fresh count.
    const code = answer?.error?.code;
    return (
      answer !== undefined && (code === undefined || code === "refused" || code === "conflict")
    );
  }

  *#call<Request extends DescMessage, Response extends DescMessage>(
    subject: string,
    requestSchema: Request,
    responseSchema: Response,
    request: MessageInitShape<Request>,
  ): Generator<Effect, MessageShape<Response> | undefined, Message> {
    const payload = toBinary(requestSchema, create(requestSchema, request));
    const tag = this.#nextTag();
    const answer = yield { kind: "request", tag, subject, payload, timeoutMs: TIMEOUT_MS };
    return answer.kind === "response" ? fromBinary(responseSchema, answer.payload) : undefined;
  }

  *#pause(): Generator<Effect, void, Message> {
    const delayMs = this.#held ? HELD_RETRY_MS : RETRY_MS;
    this.#held = false;
    yield { kind: "timer", id: this.#nextTag(), delayMs };
  }

  #nextTag(): string {
    this.#tags += 1;
    this.#tag = `op.${this.#tags}`;
    return this.#tag;
  }
}

/** Returns the workload whose record a request replaces or removes. */
export function workloadOf(wish: Wish): string | undefined {
  switch (wish.kind) {
    case "declare":
      return wish.declaration.workload;
    case "guest":
      return wish.guest.workload;
    case "deregister":
    case "admit":
      return wish.workload;
    default:
      return undefined;
  }
}
