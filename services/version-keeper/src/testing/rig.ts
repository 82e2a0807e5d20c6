import { createHash } from "node:crypto";
import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import {
  type Api,
  api,
  type Bus,
  connectBus,
  type RunningService,
  serviceOptions,
  startService,
} from "@ringwall/bus";
import { partitionOf, storedAtMs } from "@ringwall/streams";
import { eventually, type NatsServer } from "@ringwall/testkit";
import {
  type CallName,
  type CallRequestInit,
  type CallResponse,
  type CommitResponse,
  type CommitSummary,
  type GetPolicyResponse,
  type GetTreeResponse,
  type Inputs,
  Layer,
  type ListHistoryResponse,
  type VersionRecord,
  VersionRecordSchema,
  WorkloadRecordSchema,
} from "@ringwall/wire";
import { createKeeper } from "../keeper.ts";
import { OWN_OPTIONS } from "../options.ts";

/** One file of a commit. Omit `text` to delete the file. */
export interface TestFile {
  readonly path: string;
  readonly text?: string;
  readonly layer?: Layer;
}

/** Returns a Service document with one TCP port. */
export function serviceFile(name: string, port: number | string): TestFile {
  const text = `kind: Service\nname: ${name}\nentries:\n  - protocol: tcp\n    ports: ["${port}"]\n`;
  return { path: `policy/service/${name}/service.yaml`, text };
}

/** Test harness: the keepers of one control plane and a client for their API. */
export class Rig {
  readonly nats: NatsServer;
  readonly bus: Bus;
  readonly api: Api;
  readonly lines: string[] = [];
  readonly #keepers = new Set<RunningService>();

  private constructor(nats: NatsServer, bus: Bus) {
    this.nats = nats;
    this.bus = bus;
    this.api = api(bus);
  }

  static async connect(nats: NatsServer, access = nats.access): Promise<Rig> {
    return new Rig(nats, await connectBus({ ...access, name: "rig" }));
  }

  /** Starts a keeper in this process, to which each record seems `olderMs` older than it is. */
  async keeper(flags: Readonly<Record<string, string>> = {}, olderMs = 0): Promise<RunningService> {
    const keys = this.nats.keysOf("version-keeper");
    const argv = Object.entries({ keys, "nats-url": this.nats.url, env: "prod", ...flags });
    const keeper = await startService({
      createsStreams: true,
      service: "version-keeper",
      description: "Keeps versions",
      options: serviceOptions(
        argv.flatMap(([flag, value]) => [`--${flag}`, value]),
        {},
        OWN_OPTIONS,
      ),
      create: (setup) => {
        const reducer = createKeeper(setup);
        return {
          step: (message, moment) => {
            if (message.kind !== "record") return reducer.step(message, moment);
            const record = {
              ...message.record,
              storedAtMs: storedAtMs(message.record, moment) - olderMs,
            };
            return reducer.step({ ...message, record }, moment);
          },
        };
      },
      logDestination: { write: (line: string) => this.lines.push(line) },
    });
    this.#keepers.add(keeper);
    return keeper;
  }

  /** Replaces the keepers with `count` new ones, to which each record seems `ms` older. */
  async skipAhead(ms: number, count = 1): Promise<void> {
    await Promise.all([...this.#keepers].map((keeper) => this.end(keeper)));
    await Promise.all(
      Array.from({ length: count }, async () => this.says(await this.keeper({}, ms), "")),
    );
  }

  /** Restarts the NATS server and waits for the rig's own connection to recover. */
  async serverBack(): Promise<void> {
    await this.nats.restart();
    await this.bus.whenConnected(60_000);
  }

  /** Stops one keeper. */
  async end(keeper: RunningService): Promise<void> {
    this.#keepers.delete(keeper);
    await keeper.stop();
  }

  /** Stops all keepers and closes the connection. The NATS server keeps running. */
  async close(): Promise<void> {
    await Promise.all([...this.#keepers].map((keeper) => this.end(keeper)));
    await this.bus.close();
  }

  /** Waits until a keeper's readiness problems match `text`. An empty string means ready. */
  async says(keeper: RunningService, text: string | RegExp, deadlineMs = 60_000): Promise<string> {
    return eventually(
      `keeper says ${String(text)}`,
      () => keeper.problems().join("; "),
      (problems) => (typeof text === "string" ? problems === text : text.test(problems)),
      deadlineMs,
    );
  }

  /** Stores a blob and returns its digest. */
  async blob(content: string | Uint8Array): Promise<Uint8Array<ArrayBuffer>> {
    const data = new Uint8Array(Buffer.from(content));
    const sha256 = new Uint8Array(createHash("sha256").update(data).digest());
    const count = Math.max(1, Math.ceil(data.length / (512 * 1024)));
    for (let index = 0; index < count; index += 1) {
      const part = data.slice(index * 512 * 1024, (index + 1) * 512 * 1024);
      const request = { sha256, index, count, data: part };
      const answer = await this.call("config.blob", request);
      if (answer.error !== undefined) {
        throw new Error(`${answer.error.code}: ${answer.error.message}`);
      }
    }
    return sha256;
  }

  /** Stores files and commits them on top of `parent`, by default the head. */
  async commit(
    files: readonly TestFile[],
    options: {
      parent?: Uint8Array;
      dryRun?: boolean;
      environment?: string;
      author?: string;
      confirmWithinMs?: number;
      confirms?: Uint8Array;
      weakens?: string[];
      override?: string;
      keepQuarantines?: boolean;
      requestId?: Uint8Array;
    } = {},
  ): Promise<CommitResponse> {
    const puts = [];
    for (const { path, text, layer = Layer.CORE } of files) {
      if (text !== undefined) {
        const sha256 = await this.blob(text);
        puts.push({ layer, path, sha256, size: BigInt(Buffer.byteLength(text)) });
      }
    }
    const deletes = files
      .filter(({ text }) => text === undefined)
      .map(({ path, layer = Layer.CORE }) => ({ layer, path }));
    const parent = options.parent ?? (await this.tree()).commit?.inputs?.commitId;
    return this.call("config.commit", {
      expectedParent: new Uint8Array(parent ?? []),
      author: options.author ?? "test",
      message: "change",
      puts,
      deletes,
      environment: options.environment ?? "prod",
      dryRun: options.dryRun ?? false,
      confirmWithinMs: BigInt(options.confirmWithinMs ?? 0),
      confirms: new Uint8Array(options.confirms ?? []),
      weakens: options.weakens ?? [],
      override: options.override ?? "",
      keepQuarantines: options.keepQuarantines ?? false,
      requestId: new Uint8Array(options.requestId ?? []),
    });
  }

  /** Reads the live tree. */
  tree(commitId: Uint8Array = new Uint8Array(0)): Promise<GetTreeResponse> {
    const request = { commitId: new Uint8Array(commitId) };
    return this.call("config.tree", request);
  }

  /** Makes the first commit and returns its inputs. */
  async firstCommit(): Promise<Inputs> {
    await this.commit([serviceFile("web", 443)]);
    return this.headInputs();
  }

  /** Inputs of the head commit. */
  async headInputs(): Promise<Inputs> {
    const inputs = (await this.tree()).commit?.inputs;
    if (inputs === undefined) throw new Error("CONFIG has no commit");
    return inputs;
  }

  /** Appends filler records to REGISTRY until it reaches `sequence`. */
  async registryTo(sequence: number): Promise<void> {
    for (let last = 0; last < sequence;) {
      const subject = this.bus.names.registryWorkload(0, `filler-${last}`);
      const answer = await this.bus.nc.request(subject, new Uint8Array(1), { timeout: 5_000 });
      last = answer.json<{ seq: number }>().seq;
    }
  }

  /** Writes a workload record to REGISTRY, as the registrar would. */
  async register(record: MessageInitShape<typeof WorkloadRecordSchema> & { readonly id: string }) {
    const subject = this.bus.names.registryWorkload(partitionOf(record.id), record.id);
    const payload = toBinary(WorkloadRecordSchema, create(WorkloadRecordSchema, record));
    await this.bus.nc.request(subject, payload, { timeout: 5_000 });
  }

  /** Commits, newest first. */
  async commits(): Promise<CommitSummary[]> {
    return (await this.call("config.commits", {})).commits;
  }

  /** Records of the log, in order. */
  async versions(): Promise<VersionRecord[]> {
    const stream = this.bus.names.stream("VERSIONS");
    const { state } = await this.bus.jsm.streams.info(stream);
    const records: VersionRecord[] = [];
    for (let seq = state.first_seq; seq <= state.last_seq && seq > 0; seq += 1) {
      const message = await this.bus.jsm.streams.getMessage(stream, { seq });
      if (message?.subject === this.bus.names.versions) {
        records.push(fromBinary(VersionRecordSchema, message.data));
      }
    }
    return records;
  }

  /** Returns a workload's version steps from the log: `from>to`, or `gone@v` for a tombstone. */
  async steps(workload: string): Promise<string[]> {
    const found: string[] = [];
    for (const { record } of await this.versions()) {
      if (record.case !== "batch") continue;
      for (const { advances } of record.value.steps) {
        for (const { workload: id, fromVersion, toVersion } of advances) {
          if (id === workload) found.push(`${fromVersion}>${toVersion}`);
        }
      }
      for (const { workload: id, version } of record.value.tombstones) {
        if (id === workload) found.push(`gone@${version}`);
      }
    }
    return found;
  }

  /** Waits until a workload's steps equal `wanted`. */
  async hasSteps(workload: string, ...wanted: string[]): Promise<void> {
    await eventually(
      `steps of ${workload}: ${wanted.join(" ")}`,
      () => this.steps(workload),
      (steps) => steps.join(" ") === wanted.join(" "),
      60_000,
    );
  }

  /** Reads a policy. */
  policy(workload: string, version = 0, part = 0): Promise<GetPolicyResponse> {
    return this.call("policy.get", { workload, version: BigInt(version), part });
  }

  /** Reads a workload's history. */
  history(workload: string, limit = 0): Promise<ListHistoryResponse> {
    return this.call("policy.history", { workload, limit });
  }

  /** Calls an operation. */
  call<Name extends CallName>(
    name: Name,
    request: CallRequestInit<Name>,
  ): Promise<CallResponse<Name>> {
    return this.api.call(name, request, { timeoutMs: 20_000 });
  }
}
