import { createHash } from "node:crypto";
import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { headers as natsHeaders } from "@nats-io/nats-core";
import { type Bus, ensureTopology } from "@ringwall/bus";
import { assemble, references } from "@ringwall/rendered";
import { buildEpochRecords, type HeadEntry, partitionOf, purgeHeaders } from "@ringwall/streams";
import {
  type AcceptStateSchema,
  ConfigCommitSchema,
  ConfigRecordSchema,
  type HeldRequest,
  HeldRequestSchema,
  HeldResponseSchema,
  Layer,
  MarkEnforcedRequestSchema,
  MarkEnforcedResponseSchema,
  Presence,
  type RenderBatch,
  RenderBatchSchema,
  VersionRecordSchema,
  type WorkloadPolicy,
  type WorkloadRecord,
  WorkloadRecordSchema,
} from "@ringwall/wire";

/** A stored batch with its sequence. */
export interface StoredBatch {
  readonly sequence: number;
  readonly batch: RenderBatch;
}

/** Stands in for the other services when the renderer is tested on a real bus. */
export class RendererHarness {
  readonly #bus: Bus;
  readonly #rendered: (StoredBatch & { readonly subject: string })[] = [];
  readonly #records = new Map<string, WorkloadRecord>();
  /** Mocks the version-keeper's `plane.held` answer. An empty string means not held. */
  held: (request: HeldRequest) => string = () => "";
  #head: { readonly id: Uint8Array<ArrayBuffer>; readonly sequence: number } | undefined;

  constructor(bus: Bus) {
    this.#bus = bus;
  }

  /** Creates the streams if needed and starts answering `plane.held`. */
  async open(): Promise<this> {
    await ensureTopology(this.#bus, { replicas: 1 });
    this.#bus.nc.subscribe(this.#bus.names.internal("plane.held"), {
      callback: (_, message) => {
        const reason = this.held(fromBinary(HeldRequestSchema, message.data));
        message.respond(toBinary(HeldResponseSchema, create(HeldResponseSchema, { reason })));
      },
    });
    return this;
  }

  /** Commits files of the core layer; `undefined` deletes one. Returns the CONFIG sequence. */
  async commit(
    files: Readonly<Record<string, string | undefined>>,
    {
      blobs = true,
      weakens = [],
      generation = BigInt(Date.now()),
    }: { blobs?: boolean; weakens?: string[]; generation?: bigint } = {},
  ): Promise<number> {
    const puts = [];
    const deletes = [];
    for (const [path, text] of Object.entries(files)) {
      if (text === undefined) {
        deletes.push({ layer: Layer.CORE, path });
        continue;
      }
      const bytes = new TextEncoder().encode(text);
      const sha256 = createHash("sha256").update(bytes).digest();
      if (blobs) {
        await this.#store(this.#bus.names.blob(sha256.toString("hex"), 0), bytes, {
          "Rw-Count": "1",
        });
      }
      puts.push({
        layer: Layer.CORE,
        path,
        sha256: new Uint8Array(sha256),
        size: BigInt(bytes.length),
      });
    }
    const first = this.#head === undefined;
    const commit = create(ConfigCommitSchema, {
      parent: this.#head?.id ?? new Uint8Array(),
      author: "test",
      timeUnixMs: BigInt(Date.now()),
      puts,
      deletes,
      weakens,
      ...(first ? { generation, environment: "prod" } : {}),
    });
    const id = createHash("sha256").update(toBinary(ConfigCommitSchema, commit)).digest();
    const ownId = new Uint8Array(id);
    commit.id = ownId;
    const record = create(ConfigRecordSchema, { record: { case: "commit", value: commit } });
    const sequence = await this.#store(
      this.#bus.names.configCommit,
      toBinary(ConfigRecordSchema, record),
    );
    this.#head = { id: ownId, sequence };
    return sequence;
  }

  /** The present head. */
  get head(): { readonly id: Uint8Array<ArrayBuffer>; readonly sequence: number } {
    if (this.#head === undefined) throw new Error("nothing was committed");
    return this.#head;
  }

  /** Appends an AcceptState record to CONFIG. */
  async accept(value: MessageInitShape<typeof AcceptStateSchema>): Promise<void> {
    const record = create(ConfigRecordSchema, { record: { case: "acceptState", value } });
    await this.#store(this.#bus.names.configCommit, toBinary(ConfigRecordSchema, record));
  }

  /** Writes a workload. */
  async workload(
    id: string,
    rest: Omit<MessageInitShape<typeof WorkloadRecordSchema>, "$typeName" | "id"> = {},
  ): Promise<number> {
    const presence = Presence.LIVE;
    const record = create(WorkloadRecordSchema, { presence, ...rest, id });
    this.#records.set(id, record);
    return await this.#store(this.#subject(id), toBinary(WorkloadRecordSchema, record));
  }

  /** Removes a workload. */
  async remove(id: string): Promise<void> {
    this.#records.delete(id);
    await this.#store(this.#subject(id), new Uint8Array(), purgeHeaders());
  }

  /** Overwrites a workload's record with unreadable bytes. */
  async damage(id: string): Promise<void> {
    await this.#store(this.#subject(id), new Uint8Array([0xff, 0xff, 0xff]));
  }

  /** Mocks the registrar's MarkEnforced. Returns a live list of the requests, oldest first. */
  markEnforced(): { readonly ids: string[]; readonly enforced: boolean }[] {
    const seen: { ids: string[]; enforced: boolean }[] = [];
    this.#bus.nc.subscribe(`${this.#bus.names.internal("workload.enforced")}.*`, {
      callback: (_, message) => {
        const { workloads, enforced, at } = fromBinary(MarkEnforcedRequestSchema, message.data);
        seen.push({ ids: workloads, enforced });
        message.respond(
          toBinary(MarkEnforcedResponseSchema, create(MarkEnforcedResponseSchema, {})),
        );
        for (const id of workloads) {
          const {
            $typeName: _type,
            $unknown: _unknown,
            ...record
          } = this.#records.get(id) ?? create(WorkloadRecordSchema, { id });
          void this.workload(id, { ...record, enforced, ...(at && { enforcedAt: at }) });
        }
      },
    });
    return seen;
  }

  /** All batches, oldest first. */
  async batches(): Promise<StoredBatch[]> {
    const stream = this.#bus.names.stream("RENDERED");
    const { state } = await this.#bus.jsm.streams.info(stream);
    for (let seq = this.#rendered.length + 1; seq <= state.last_seq; seq += 1) {
      const message = await this.#bus.jsm.streams.getMessage(stream, { seq });
      if (message === null) throw new Error(`RENDERED has no message ${seq}`);
      const batch = fromBinary(RenderBatchSchema, message.data);
      this.#rendered.push({ subject: message.subject, sequence: seq, batch });
    }
    return [...this.#rendered];
  }

  /** Returns the CONFIG sequence of the newest commit that was rendered with no workload waiting, or 0. */
  async reached(): Promise<number> {
    const waiting = new Set<string>();
    let reached = 0;
    for (const { batch } of await this.batches()) {
      const refused = batch.refused.map(({ workload }) => workload);
      const assigned = batch.set.flatMap(({ workloads }) => workloads);
      for (const id of [...assigned, ...refused, ...batch.removed]) waiting.delete(id);
      for (const id of batch.waiting) waiting.add(id);
      if (waiting.size === 0) reached = Number(batch.inputs?.configSequence ?? 0n);
    }
    return reached;
  }

  /** Stores the last bodies of workloads in VERSIONS, as the version-keeper would. */
  async version(ids: readonly string[]): Promise<void> {
    const batches = await this.batches();
    const heads = ids.flatMap((id): HeadEntry[] => {
      const digest = lastDigest(batches, id);
      return digest ? [[id, { version: 1, digest }]] : [];
    });
    const epoch = BigInt(1 + (await this.lastSequence("VERSIONS")));
    for (const record of buildEpochRecords(epoch, "test", heads, batches.at(-1)?.batch.inputs))
      await this.#store(this.#bus.names.versions, toBinary(VersionRecordSchema, record));
  }

  /** Appends a batch to RENDERED as another renderer would. */
  async foreignBatch(batch: MessageInitShape<typeof RenderBatchSchema>): Promise<number> {
    const payload = toBinary(RenderBatchSchema, create(RenderBatchSchema, batch));
    return await this.#store(this.#bus.names.rendered, payload);
  }

  /** Bytes of a content object; undefined if it is not stored. */
  async content(digestHex: string): Promise<Uint8Array | undefined> {
    const message = await this.#bus.jsm.streams.getMessage(this.#bus.names.stream("CONTENT"), {
      last_by_subj: this.#bus.names.content(digestHex, 0),
    });
    return message?.data;
  }

  /** Assembles the policy of a stored body. Throws if the body is not stored. */
  async policy(digestHex: string | undefined): Promise<WorkloadPolicy> {
    const manifest = digestHex === undefined ? undefined : await this.content(digestHex);
    if (manifest === undefined) throw new Error(`body ${digestHex} is not stored`);
    const sets = new Map<string, Uint8Array>();
    for (const each of references(manifest)) {
      const bytes = await this.content(each);
      if (bytes !== undefined) sets.set(each, bytes);
    }
    return assemble(manifest, (each) => sets.get(each), 1n);
  }

  /** Number of messages stored in a stream so far. */
  async lastSequence(logical: string): Promise<number> {
    return (await this.#bus.jsm.streams.info(this.#bus.names.stream(logical))).state.last_seq;
  }

  #subject(id: string): string {
    return this.#bus.names.registryWorkload(partitionOf(id), id);
  }

  async #store(
    subject: string,
    payload: Uint8Array,
    plain: Readonly<Record<string, string>> = {},
  ): Promise<number> {
    const wire = natsHeaders();
    for (const [name, value] of Object.entries(plain)) wire.set(name, value);
    const answer = await this.#bus.nc.request(subject, payload, { timeout: 5_000, headers: wire });
    const ack = answer.json<{ seq?: number; error?: { description: string } }>();
    if (ack.seq === undefined) throw new Error(`${subject}: ${ack.error?.description}`);
    return ack.seq;
  }
}

/** Returns the digest that `batches` assigned to a workload last, whatever refusals followed. */
export function lastDigest(batches: readonly StoredBatch[], id: string): string | undefined {
  const named = batches
    .flatMap(({ batch }) => batch.set)
    .findLast(({ workloads }) => workloads.includes(id));
  return named && Buffer.from(named.digest).toString("hex");
}

/** Returns a workload's last state in `batches`: a digest, `refused`, `removed` or undefined. */
export function lastBody(batches: readonly StoredBatch[], id: string): string | undefined {
  let body: string | undefined;
  for (const { batch } of batches) {
    const named = batch.set.find(({ workloads }) => workloads.includes(id));
    if (named !== undefined) {
      body = Buffer.from(named.digest).toString("hex");
    } else if (batch.refused.some(({ workload }) => workload === id)) {
      body = "refused";
    } else if (batch.removed.includes(id) || (batch.full && batch.count === 1)) {
      body = "removed";
    }
  }
  return body;
}
