import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { uptime } from "node:os";
import { join } from "node:path";
import { toBinary } from "@bufbuild/protobuf";
import { failure, systemCode } from "@ringwall/basics";
import { commitFile, prepareFile, removeFile, replaceFile, unwritableError } from "@ringwall/files";
import { type BodyDigest, type Inputs, InputsSchema, readMessage } from "@ringwall/wire";
import type { PolicyRecord } from "../record.ts";
import { decodePolicyFile, encodePolicyFile, type ReadPolicy } from "./policy-file.ts";
import type { PendingRollback, PolicyStore, StoredState } from "./policy-store.ts";
import { appliesTo, decodeRollbackFile, encodeRollbackFile } from "./rollback-file.ts";

const POLICY_FILE = "policy";
const PREVIOUS_POLICY_FILE = "policy.before";
const PREPARED = "policy.tmp";
const ROLLBACK = "rollback";
const NOTED_INPUTS = "inputs";
const REFUSED = "refused.txt";

/**
 * Passed instead of a workload id to read any workload's policy, for tools that only inspect a
 * host. It is an explicit value, so that an agent with a missing id never installs another
 * workload's policy.
 */
export const ANY_WORKLOAD = Symbol("any workload");

/**
 * Stores policies in a directory: `policy` is the last good one and `policy.before` its
 * predecessor. Writes are atomic and durable. If the disk fails, the policy is saved in `spare`, a
 * memory-backed directory, so that the next process knows what is installed.
 */
export class FileStore implements PolicyStore {
  readonly #workload: string | typeof ANY_WORKLOAD;
  readonly #directory: string;
  readonly #fallbackDirectory: string | undefined;
  /** True if `spare` holds a policy, which must be deleted after the next successful save. */
  #isFallbackUsed = false;
  #lastDamaged = false;
  /** The last known content of `policy`. */
  #last: PolicyRecord | undefined;
  /** The record that this store has written and synced to `policy.tmp`. */
  #prepared: PolicyRecord | undefined;

  /** A stored policy that belongs to another workload is treated as damaged. */
  constructor(workload: string | typeof ANY_WORKLOAD, directory: string, spare?: string) {
    this.#workload = workload;
    this.#directory = directory;
    this.#fallbackDirectory = spare;
  }

  async probe(): Promise<void> {
    await this.#wrapWriteErrors(async () => {
      const path = this.#path("probe");
      await prepareFile(path, Buffer.from("probe"));
      await rm(`${path}.tmp`);
    });
  }

  async load(): Promise<StoredState> {
    const faults: string[] = [];
    const record = await this.#loadRecord(faults);
    let latest = record;
    // A truncated prepared file is not an error. Either file may be stale, so use it only if it is
    // newer.
    for (const other of [await this.#loadPolicy(PREPARED, []), await this.#loadFallback()]) {
      if (other !== undefined && (latest === undefined || isNewer(other, latest))) latest = other;
    }
    const rollback = latest && (await this.#loadRollback(latest, faults));
    const noted = await this.#withFallback((path) => readFile(path), NOTED_INPUTS);
    const notedInputs = noted && readMessage(InputsSchema, noted);
    return {
      record,
      faults,
      ...(notedInputs && { notedInputs }),
      ...(latest !== record && latest && { unstored: latest }),
      ...(rollback && { rollback }),
    };
  }

  async #loadRollback(
    latest: PolicyRecord,
    faults: string[],
  ): Promise<PendingRollback | undefined> {
    const bytes =
      (await this.#withFallback((path) => readFile(path), ROLLBACK)) ??
      (await this.#read(ROLLBACK, faults));
    if (bytes === undefined) return undefined;
    const read = decodeRollbackFile(bytes, uptime() * 1000);
    if (read.ok) return appliesTo(read.rollback, latest) ? read.rollback : undefined;
    faults.push(`${this.#path(ROLLBACK)} is damaged and is ignored: ${read.reason}`);
    return undefined;
  }

  async saveRollback(rollback: PendingRollback): Promise<void> {
    const bytes = encodeRollbackFile(rollback, uptime() * 1000);
    await this.#withFallback((path) => rm(path, { force: true }), ROLLBACK);
    try {
      await this.#wrapWriteErrors(() => replaceFile(this.#path(ROLLBACK), bytes));
    } catch (thrown) {
      await this.#withFallback((path) => replaceFile(path, bytes), ROLLBACK);
      throw thrown;
    }
  }

  async clearRollback(wasDone: boolean): Promise<void> {
    if (wasDone) {
      // A leftover copy has the higher version, so the next start would install it again.
      this.#prepared = undefined;
      await this.#withFallback((path) => rm(path, { force: true }));
      await this.#wrapWriteErrors(() => rm(this.#path(PREPARED), { force: true }));
    }
    await this.#withFallback((path) => rm(path, { force: true }), ROLLBACK);
    await this.#wrapWriteErrors(() => removeFile(this.#path(ROLLBACK)));
  }

  async #loadRecord(faults: string[]): Promise<PolicyRecord | undefined> {
    this.#last = await this.#loadPolicy(POLICY_FILE, faults);
    this.#lastDamaged = faults.length > 0;
    if (this.#last !== undefined) return this.#last;
    const before = await this.#loadPolicy(PREVIOUS_POLICY_FILE, faults);
    if (before !== undefined) {
      faults.push(
        `version ${before.policy.version} of ${this.#path(PREVIOUS_POLICY_FILE)} is used instead`,
      );
    } else if (faults.length > 0) {
      faults.push("no stored policy can be used; the host is left as it is");
    }
    return before;
  }

  async prepare(record: PolicyRecord): Promise<void> {
    if (record === this.#last || record === this.#prepared) return;
    this.#prepared = undefined;
    await this.#wrapWriteErrors(() =>
      prepareFile(this.#path(POLICY_FILE), encodePolicyFile(record)),
    );
    this.#prepared = record;
  }

  async save(record: PolicyRecord): Promise<void> {
    if (record === this.#last) return;
    await this.prepare(record);
    this.#prepared = undefined;
    // A damaged `policy` must not overwrite the good `policy.before`.
    const keepAs = this.#lastDamaged ? undefined : this.#path(PREVIOUS_POLICY_FILE);
    await this.#wrapWriteErrors(() => commitFile(this.#path(POLICY_FILE), keepAs));
    this.#lastDamaged = false;
    this.#last = record;
    if (this.#isFallbackUsed) {
      this.#isFallbackUsed = false;
      await this.#withFallback((path) => rm(path, { force: true }));
    }
  }

  /** The kernel's rules do not outlast a reboot either, so the file needs no sync. */
  async noteInputs(inputs: Inputs): Promise<void> {
    const bytes = toBinary(InputsSchema, inputs);
    await this.#withFallback((path) => writeFile(path, bytes), NOTED_INPUTS);
  }

  async saveFallback(record: PolicyRecord): Promise<void> {
    this.#isFallbackUsed = true;
    await this.#withFallback((path) => replaceFile(path, encodePolicyFile(record)));
  }

  async reportRefused(digests: readonly BodyDigest[]): Promise<void> {
    const path = this.#path(REFUSED);
    await this.#wrapWriteErrors(() =>
      digests.length === 0
        ? rm(path, { force: true })
        : replaceFile(path, Buffer.from(`${digests.join("\n")}\n`)),
    );
  }

  /** Returns the digests that `reportRefused` wrote. A read error is added to `faults`. */
  async loadRefused(faults: string[]): Promise<string[]> {
    const bytes = await this.#read(REFUSED, faults);
    return new TextDecoder().decode(bytes).match(/^[\w:]+$/gm) ?? [];
  }

  /**
   * Runs `work` on a file in `spare`. Best effort: returns undefined on any error, or without
   * `spare`.
   */
  async #withFallback<T>(
    work: (path: string) => Promise<T>,
    name = POLICY_FILE,
  ): Promise<T | undefined> {
    if (this.#fallbackDirectory === undefined) return undefined;
    try {
      await mkdir(this.#fallbackDirectory, { recursive: true, mode: 0o700 });
      return await work(join(this.#fallbackDirectory, name));
    } catch {
      return undefined;
    }
  }

  async #loadFallback(): Promise<PolicyRecord | undefined> {
    const bytes = await this.#withFallback((path) => readFile(path));
    this.#isFallbackUsed = bytes !== undefined;
    const read = bytes === undefined ? undefined : this.#decode(bytes);
    return read?.ok === true ? read.record : undefined;
  }

  #path(name: string): string {
    return join(this.#directory, name);
  }

  async #loadPolicy(name: string, faults: string[]): Promise<PolicyRecord | undefined> {
    const bytes = await this.#read(name, faults);
    if (bytes === undefined) return undefined;
    const read = this.#decode(bytes);
    if (!read.ok) {
      faults.push(`${this.#path(name)} is damaged: ${read.reason}`);
      return undefined;
    }
    return read.record;
  }

  #decode(bytes: Uint8Array): ReadPolicy {
    const read = decodePolicyFile(bytes);
    const isOthers =
      read.ok && this.#workload !== ANY_WORKLOAD && read.record.workload !== this.#workload;
    return isOthers ? failure(`it belongs to workload "${read.record.workload}"`) : read;
  }

  async #read(name: string, faults: string[]): Promise<Uint8Array | undefined> {
    try {
      return await readFile(this.#path(name));
    } catch (thrown) {
      if (systemCode(thrown) !== "ENOENT") {
        faults.push(`${this.#path(name)} can't be read: ${String(thrown)}`);
      }
      return undefined;
    }
  }

  async #wrapWriteErrors(write: () => Promise<void>): Promise<void> {
    try {
      await write();
    } catch (thrown) {
      throw unwritableError(this.#directory, thrown);
    }
  }
}

/** True if `one` is newer than `other`, by epoch and then version. */
function isNewer(one: PolicyRecord, other: PolicyRecord): boolean {
  return one.epoch === other.epoch
    ? one.policy.version > other.policy.version
    : one.epoch > other.epoch;
}
