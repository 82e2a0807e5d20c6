import { createHash } from "node:crypto";
import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import type { Reducer } from "@ringwall/actor";
import { createFlowKeeper } from "@ringwall/flow-keeper";
import {
  CLUSTER_FORMAT,
  type DocumentKind,
  documentPath,
  type RulesetSpec,
  storedRuleset,
} from "@ringwall/policy";
import { createRenderer } from "@ringwall/renderer";
import { partitionOf } from "@ringwall/streams";
import { SimBus } from "@ringwall/testkit";
import { createKeeper } from "@ringwall/version-keeper";
import {
  CheckFlowsRequestSchema,
  CheckFlowsResponseSchema,
  ClusterPolicyIndexSchema,
  type CommitRequest,
  CommitRequestSchema,
  CommitResponseSchema,
  Layer,
  Presence,
  WorkloadRecordSchema,
} from "@ringwall/wire";
import { BusWriter } from "../../../services/flow-keeper/src/testing/bus-writer.ts";

/** Virtual time in which the services finish with a change. */
const SETTLE_MS = 2_000;

/** A document in the form that its file has. */
interface AuthoredDocument {
  readonly kind: DocumentKind;
  readonly spec: { readonly name: string };
}

interface CommitPlaneOptions {
  /** Wraps each step of a service, to attribute its work. */
  readonly around: <Result>(service: string, step: () => Result) => Result;
  readonly keepers?: readonly string[];
  /** The flow guard's window in milliseconds. */
  readonly guard?: number;
}

/** The services that validate commits, on a simulated bus. REGISTRY is written directly. */
export class SimulatedCommits {
  readonly bus = new SimBus({ seed: 1 });
  readonly #writer = BusWriter.join(this.bus);
  readonly #storedRulesets = new Set<string>();
  #head = new Uint8Array();

  constructor({ around, keepers = ["keeper"], guard = 0 }: CommitPlaneOptions) {
    const env = (instance: string) => ({
      names: this.bus.names,
      instance,
      environment: "prod",
      options: {},
    });
    const spawn = (name: string, reducer: Reducer) =>
      this.bus.spawn(name, {
        create: (): Reducer => ({ step: (...given) => around(name, () => reducer.step(...given)) }),
      });
    const actors = [
      ...keepers.map((name) =>
        spawn(
          name,
          createKeeper({ ...env(name), options: { guard: { windowMs: guard, isStrict: true } } }),
        ),
      ),
      spawn("renderer", createRenderer(env("renderer"))),
      spawn("flows", createFlowKeeper(env("flows"))),
    ];
    this.bus.runUntil("the services", () => actors.every(({ readiness }) => readiness.ready));
    this.bus.run(10 * SETTLE_MS);
  }

  register(
    workloads: readonly (MessageInitShape<typeof WorkloadRecordSchema> & { id: string })[],
  ): void {
    for (const workload of workloads) {
      const record = { ...create(WorkloadRecordSchema, workload), presence: Presence.LIVE };
      const subject = this.bus.names.registryWorkload(partitionOf(record.id), record.id);
      this.#writer.write({
        stream: "REGISTRY",
        subject,
        payload: toBinary(WorkloadRecordSchema, record),
      });
    }
    this.bus.run(SETTLE_MS);
  }

  /** Replaces the cluster's translated policies. */
  storeCluster(specs: readonly RulesetSpec[], namespaces: string[]): void {
    const { names } = this.bus;
    const stored = specs.map(storedRuleset);
    for (const { digest, text } of stored) {
      if (this.#storedRulesets.has(digest)) continue;
      this.#storedRulesets.add(digest);
      this.#writer.write({
        stream: "REGISTRY",
        subject: names.clusterRuleset(digest),
        payload: Buffer.from(text),
      });
    }
    const rulesets = stored.map(({ digest }) => digest);
    const index = create(ClusterPolicyIndexSchema, {
      format: CLUSTER_FORMAT,
      rulesets,
      namespaces,
    });
    this.#writer.write({
      stream: "REGISTRY",
      subject: names.clusterIndex,
      payload: toBinary(ClusterPolicyIndexSchema, index),
    });
    this.bus.run(SETTLE_MS);
  }

  /** Uploads documents, and returns a request that puts them on top of the head. */
  draft(
    documents: readonly AuthoredDocument[],
    deleted: readonly AuthoredDocument[] = [],
  ): CommitRequest {
    const puts = documents.map((document) => {
      const payload = Buffer.from(JSON.stringify({ kind: document.kind, ...document.spec }));
      const sha256 = createHash("sha256").update(payload).digest();
      const subject = this.bus.names.blob(sha256.toString("hex"), 0);
      this.#writer.write({ stream: "BLOBS", subject, payload, headers: { "Rw-Count": "1" } });
      return {
        layer: Layer.CORE,
        path: documentPath(document.kind, document.spec.name),
        sha256,
        size: BigInt(payload.length),
      };
    });
    this.bus.run(SETTLE_MS);
    const deletes = deleted.map((document) => ({
      layer: Layer.CORE,
      path: documentPath(document.kind, document.spec.name),
    }));
    return create(CommitRequestSchema, {
      expectedParent: this.#head,
      message: "change",
      environment: "prod",
      puts,
      deletes,
    });
  }

  /** Sends requests at the same moment. Returns each outcome, or the rules of a rejection. */
  commit(...requests: readonly CommitRequest[]): string[] {
    const payloads = requests.map((request) => toBinary(CommitRequestSchema, request));
    return this.#ask(this.bus.names.api("config.commit"), payloads).map((answer) => {
      const { result } = fromBinary(CommitResponseSchema, answer);
      if (result.case === "error") throw new Error(result.value.message);
      if (result.case === "rejected") return result.value.findings.map(({ rule }) => rule).join();
      if (result.case === "accepted")
        this.#head = new Uint8Array(result.value.inputs?.commitId ?? []);
      return result.case ?? "";
    });
  }

  /** Makes the flow-keeper, which loads trees on demand, validate the head and a draft. */
  checkFlows(draft: CommitRequest = this.draft([])): void {
    const request = toBinary(CheckFlowsRequestSchema, create(CheckFlowsRequestSchema, { draft }));
    for (const answer of this.#ask(this.bus.names.api("flow.check"), [request])) {
      const { error } = fromBinary(CheckFlowsResponseSchema, answer);
      if (error !== undefined) throw new Error(error.message);
    }
  }

  #ask(subject: string, payloads: readonly Uint8Array[]): Uint8Array[] {
    const answers = payloads.map((payload) => this.bus.request(subject, payload, 50_000));
    this.bus.runUntil(subject, () => answers.every(({ payload }) => payload !== undefined));
    this.bus.run(SETTLE_MS);
    return answers.flatMap(({ payload }) => payload ?? []);
  }
}
