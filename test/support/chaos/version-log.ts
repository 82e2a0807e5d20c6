import { fromBinary } from "@bufbuild/protobuf";
import type { Bus } from "@ringwall/bus";
import { type VersionBatch, VersionRecordSchema } from "@ringwall/wire";
import type { Taken } from "./witness.ts";

const BATCH = 500;

interface Head {
  readonly version: bigint;
  readonly digest: string;
}

/**
 * Reads VERSIONS directly and remembers each version's body, even across wipes and restores.
 * Detects versions that are skipped, go back or name two bodies.
 */
export class VersionLog {
  readonly wrong: string[] = [];
  readonly #bodies = new Map<string, string>();
  readonly #heads = new Map<string, Head>();
  #epoch = 0n;
  #next = 1;

  /** Reads the records added since the last call. */
  async read(bus: Bus): Promise<void> {
    const stream = bus.names.stream("VERSIONS");
    const { state } = await bus.jsm.streams.info(stream);
    this.#next = Math.max(this.#next, state.first_seq);
    while (this.#next <= state.last_seq) {
      const batch = await bus.jsm.direct.getBatch(stream, { seq: this.#next, batch: BATCH });
      const before = this.#next;
      for await (const message of batch) {
        this.#take(message.data);
        this.#next = message.seq + 1;
      }
      if (this.#next === before) throw new Error(`VERSIONS can't be read from ${before} on`);
    }
  }

  /** Rewinds after the stream was wiped or restored. Bodies read so far stay known. */
  replaced(): void {
    this.#next = 1;
    this.#heads.clear();
    this.#epoch = 0n;
  }

  /** Describes the installed versions that do not match the log. */
  strange(taken: readonly Taken[]): string[] {
    return taken.flatMap(({ workload, epoch, version, digest }) => {
      const body = this.#bodies.get(`${workload} ${epoch} ${version}`);
      return body === digest
        ? []
        : [`${workload} ${epoch}/${version} is ${body ?? "not"} in the log`];
    });
  }

  #take(bytes: Uint8Array): void {
    const { record } = fromBinary(VersionRecordSchema, bytes);
    if (record.case === "epochBegin") {
      const { epoch, heads } = record.value;
      if (epoch < this.#epoch) this.wrong.push(`epoch ${epoch} goes back`);
      if (epoch > this.#epoch) this.#heads.clear();
      this.#epoch = epoch;
      for (const { workload, version, digest } of heads) {
        this.#name(workload, { version, digest: hex(digest) });
      }
    } else if (record.case === "batch" && record.value.epoch === this.#epoch) {
      this.#advance(record.value);
    }
  }

  #advance({ steps }: VersionBatch): void {
    for (const step of steps) {
      const [from, to] = [hex(step.fromDigest), hex(step.toDigest)];
      for (const { workload, fromVersion, toVersion } of step.advances) {
        const head = this.#heads.get(workload);
        const follows =
          head === undefined || (head.version === fromVersion && head.digest === from);
        if (!follows || toVersion <= fromVersion) {
          this.wrong.push(`${workload} ${toVersion} does not follow ${head?.version ?? 0n}`);
        }
        this.#name(workload, { version: toVersion, digest: to });
      }
    }
  }

  #name(workload: string, head: Head): void {
    this.#heads.set(workload, head);
    const key = `${workload} ${this.#epoch} ${head.version}`;
    const known = this.#bodies.get(key);
    if (known !== undefined && known !== head.digest) this.wrong.push(`${key} has two bodies`);
    this.#bodies.set(key, head.digest);
  }
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}
