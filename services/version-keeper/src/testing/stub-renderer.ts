import { clone, create, toBinary } from "@bufbuild/protobuf";
import { headers } from "@nats-io/nats-core";
import type { Bus } from "@ringwall/bus";
import { canonical, content } from "@ringwall/rendered";
import { eventually } from "@ringwall/testkit";
import {
  EnforcementMode,
  type Inputs,
  InputsSchema,
  Protocol,
  type RenderBatch,
  RenderBatchSchema,
  WorkloadPolicySchema,
} from "@ringwall/wire";

/** A body with one rule and these peers. */
export function body(...peers: string[]) {
  return canonical(
    create(WorkloadPolicySchema, {
      mode: EnforcementMode.VISIBILITY,
      inboundRules: [
        {
          ruleId: "11111111-2222-8333-8444-555555555555/tcp",
          protocol: Protocol.TCP,
          peerCidrs: peers,
          ports: [{ start: 443, end: 443 }],
        },
      ],
    }),
  );
}

/** The contents of a batch that the stub renderer emits. */
export interface StubBatch {
  readonly inputs: Inputs;
  readonly full?: boolean;
  readonly set?: Readonly<Record<string, ReturnType<typeof body>>>;
  readonly removed?: readonly string[];
  readonly waiting?: readonly string[];
  readonly refused?: Readonly<Record<string, string>>;
}

/** Appends content and batches as a renderer would. */
export class StubRenderer {
  readonly #bus: Bus;
  /** True once a keeper has asked for a full batch. */
  isWanted = false;

  constructor(bus: Bus) {
    this.#bus = bus;
    bus.nc.subscribe(bus.names.internal("batch.want"), {
      callback: () => {
        this.isWanted = true;
      },
    });
  }

  /**
   * Waits for a keeper's request for a full batch, and forgets the requests. Call this before the first
   * `emit`: a keeper that opens the log starts at its last batch, and this stub resends nothing.
   */
  async awaitRequest(): Promise<void> {
    await eventually("a request for a full batch", () => this.isWanted);
    this.isWanted = false;
  }

  /** Stores a body's content and returns its digest. */
  async put(policy: ReturnType<typeof body>): Promise<Uint8Array<ArrayBuffer>> {
    const { digest, objects } = content(policy);
    for (const [name, bytes] of objects) {
      await this.#append(this.#bus.names.content(name, 0), bytes, { "Rw-Count": "1" });
    }
    return new Uint8Array(Buffer.from(digest, "hex"));
  }

  /** Appends one batch; returns its sequence. */
  async emit(batch: StubBatch): Promise<number> {
    const message = await this.message(batch);
    return this.append(message);
  }

  /** Stores a batch's content and returns the batch as a protobuf message. */
  async message({ inputs, full, set, removed, waiting, refused }: StubBatch): Promise<RenderBatch> {
    const assignments = [];
    for (const [workload, policy] of Object.entries(set ?? {})) {
      assignments.push({ digest: await this.put(policy), workloads: [workload] });
    }
    return create(RenderBatchSchema, {
      inputs,
      full: full ?? false,
      count: 1,
      set: assignments,
      removed: [...(removed ?? [])],
      waiting: [...(waiting ?? [])],
      refused: Object.entries(refused ?? {}).map(([workload, reason]) => ({ workload, reason })),
    });
  }

  /** Appends a prebuilt batch without storing its content. */
  append(batch: RenderBatch): Promise<number> {
    return this.#append(this.#bus.names.rendered, toBinary(RenderBatchSchema, batch), {});
  }

  async #append(
    subject: string,
    payload: Uint8Array,
    extra: Readonly<Record<string, string>>,
  ): Promise<number> {
    const wire = headers();
    for (const [name, value] of Object.entries(extra)) wire.set(name, value);
    const answer = await this.#bus.nc.request(subject, payload, { headers: wire, timeout: 5_000 });
    return answer.json<{ seq: number }>().seq;
  }
}

/** The inputs of a commit with a registry revision. */
export function inputsAt(base: Inputs | undefined, registryRevision: number): Inputs {
  const inputs = base === undefined ? create(InputsSchema) : clone(InputsSchema, base);
  inputs.registryRevision = BigInt(registryRevision);
  return inputs;
}
