import { fromBinary } from "@bufbuild/protobuf";
import { assemble, bodyDigest, canonical, marshal, references } from "@ringwall/rendered";
import type { Names } from "@ringwall/streams";
import type { SimStream } from "@ringwall/testkit";
import { AckStatus, type Down, UpSchema } from "@ringwall/wire";
import type { Host } from "../host/host.ts";
import type { DeadlineChecks } from "./deadline-checks.ts";
import { hex, short } from "./hex.ts";
import { inputsText, isBelow } from "./inputs.ts";
import { describeOpenness, opennessOf } from "./openness.ts";
import { passing } from "./passing.ts";
import type { VersionOracle } from "./version-oracle.ts";
import { Violation } from "./violation.ts";

/** Dependencies of `HostChecks`. */
export interface HostCheckDeps {
  readonly names: Names;
  readonly content: () => SimStream;
  readonly versions: VersionOracle;
  readonly deadlines: DeadlineChecks;
}

interface Place {
  readonly epoch: bigint;
  readonly version: bigint;
}

interface Memory {
  /** Highest version that the host has acknowledged. */
  acked: Place | undefined;
  /** The previous policy on disk. */
  stored: Down | undefined;
}

/** Digests already compared with CONTENT. Shared by all seeds that run in this process. */
const assembledDigests = new Set<string>();

/** Checks the policies that agents install, store and acknowledge. */
export class HostChecks {
  readonly #deps: HostCheckDeps;
  readonly #memories = new Map<Host, Memory>();

  constructor(deps: HostCheckDeps) {
    this.#deps = deps;
  }

  /** Discards a host's history because the host was restored from an older disk image. */
  forget(host: Host): void {
    this.#memories.delete(host);
  }

  /** Checks that a newly loaded ruleset is a body that the version log named for the workload. */
  loaded({ workload, kernel: { body } }: Host): void {
    if (body === undefined) {
      throw new Violation("I5", `${workload} has no policy in force after one was installed`);
    }
    if (!this.#deps.versions.namedBody(workload, body)) {
      throw new Violation("I2", `${workload} installed ${short(body)}, which no log ever named`);
    }
  }

  /** Checks the identity, digest and order of a policy that was just written to disk. */
  stored(host: Host): void {
    const { stored } = host;
    if (stored === undefined) {
      throw new Violation("I5", `${host.workload} has no policy on disk after one was stored`);
    }
    const memory = this.#memoryOf(host);
    this.#checkIdentity(host, stored);
    this.#checkBody(host, stored);
    this.#checkOrder(host, memory, stored);
    memory.stored = stored;
  }

  /**
   * Checks an agent's message: an acknowledged version must be installed and on disk, and must not
   * be older than an earlier acknowledgement.
   */
  said(host: Host, payload: Uint8Array): void {
    const { body } = fromBinary(UpSchema, payload);
    if (body.case !== "ack" || body.value.status !== AckStatus.APPLIED) return;
    const { epoch, version, digest } = body.value;
    const { stored } = host;
    const isStored =
      stored?.epoch === epoch &&
      stored.headVersion === version &&
      Buffer.compare(stored.digest, digest) === 0;
    if (!isStored || host.kernel.body !== hex(digest)) {
      const words = `${host.workload} acknowledges version ${version} of epoch ${epoch}`;
      throw new Violation("I1", `${words}, which is not on its disk and in force`);
    }
    this.#checkVerdicts(host, stored);
    if (stored.body.case === "snapshot") this.#deps.deadlines.acknowledged(host, stored.body.value);
    const memory = this.#memoryOf(host);
    const { acked } = memory;
    if (acked !== undefined && isOlder({ epoch, version }, acked)) {
      const words = `${host.workload} acknowledges ${epoch}/${version} after`;
      throw new Violation("I1", `${words} ${acked.epoch}/${acked.version}`);
    }
    memory.acked = { epoch, version };
  }

  /** Checks that the kernel passes exactly the probes that the acknowledged policy allows. */
  #checkVerdicts({ workload, kernel }: Host, { body, digest }: Down): void {
    if (body.case !== "snapshot") return;
    const wrong = passing(kernel.table) ^ opennessOf(body.value);
    if (wrong !== 0n) {
      const words = `the rules of ${workload} disagree with its policy ${short(hex(digest))}`;
      throw new Violation("I2", `${words}: ${describeOpenness(wrong)}`);
    }
  }

  #memoryOf(host: Host): Memory {
    let memory = this.#memories.get(host);
    if (memory === undefined) {
      memory = { acked: undefined, stored: undefined };
      this.#memories.set(host, memory);
    }
    return memory;
  }

  #checkIdentity({ workload }: Host, { workloadId, epoch, headVersion, digest }: Down): void {
    if (workloadId !== workload) {
      throw new Violation("I9", `${workload} stored a policy of ${workloadId}`);
    }
    if (!this.#deps.versions.named(workload, epoch, headVersion, hex(digest))) {
      const words = `${workload} stored ${epoch}/${headVersion} ${short(hex(digest))}`;
      throw new Violation("I2", `${words}, which no log ever named`);
    }
  }

  #checkBody({ workload }: Host, { body, digest: bytes }: Down): void {
    const digest = hex(bytes);
    const policy = body.case === "snapshot" ? canonical(body.value) : undefined;
    const actual = policy === undefined ? "" : bodyDigest(policy);
    if (policy === undefined || actual !== digest) {
      throw new Violation("I3", `${workload} stored ${short(actual)} as ${short(digest)}`);
    }
    if (assembledDigests.has(digest)) return;
    const { content, names } = this.#deps;
    const lookup = (part: string) => content().last(names.content(part, 0))?.payload;
    const manifest = lookup(digest);
    // Skip the comparison if CONTENT has lost an object. It is stored again on demand.
    const isWhole = manifest !== undefined && references(manifest).every((part) => lookup(part));
    if (isWhole) {
      const whole = assemble(manifest, lookup, policy.version);
      if (Buffer.compare(marshal(whole), marshal(policy)) !== 0) {
        const words = `what ${workload} stored as ${short(digest)}`;
        throw new Violation("I3", `${words} differs from the stored content of that digest`);
      }
      assembledDigests.add(digest);
    }
  }

  #checkOrder({ workload }: Host, { acked, stored }: Memory, next: Down): void {
    const { epoch, headVersion: version, inputs } = next;
    if (acked !== undefined && isOlder({ epoch, version }, acked)) {
      const words = `${workload} stored ${epoch}/${version}, it had acknowledged`;
      throw new Violation("I1", `${words} ${acked.epoch}/${acked.version}`);
    }
    const before = stored?.inputs;
    // The same body may be pushed again with the inputs of an older batch.
    const isSame = stored !== undefined && Buffer.compare(stored.digest, next.digest) === 0;
    if (!isSame && before !== undefined && isBelow(inputs, before)) {
      const words = `${workload} stored inputs ${inputsText(inputs)}`;
      throw new Violation("I11", `${words}, it had ${inputsText(before)}`);
    }
  }
}

/** True if `a` has a lower epoch than `b`, or the same epoch and a lower version. */
export function isOlder(a: Place, b: Place): boolean {
  return a.epoch < b.epoch || (a.epoch === b.epoch && a.version < b.version);
}
