import type {
  BackendResult,
  CounterReading,
  DriftReport,
  EnforcementBackend,
  InstalledPolicy,
} from "@ringwall/host-table";
import { bodyDigest, type Canonical } from "@ringwall/rendered";
import type { BodyDigest, WorkloadPolicy } from "@ringwall/wire";

/** An in-memory backend that enforces nothing, for simulation and delivery benchmarks. */
export class MemoryBackend implements EnforcementBackend {
  readonly name = "memory";
  /** Digests of the bodies that this backend refuses to install. */
  readonly refuses = new Set<BodyDigest>();
  /** Number of successful installs. */
  installs = 0;
  #policy: Canonical<WorkloadPolicy> | undefined;

  /** The installed policy. */
  get policy(): Canonical<WorkloadPolicy> | undefined {
    return this.#policy;
  }

  check(policy: Canonical<WorkloadPolicy>): Promise<BackendResult> {
    return Promise.resolve(this.#validate(policy));
  }

  install(policy: Canonical<WorkloadPolicy>): Promise<BackendResult> {
    const result = this.#validate(policy);
    if (result.ok) {
      this.#policy = policy;
      this.installs += 1;
    }
    return Promise.resolve(result);
  }

  current(): Promise<InstalledPolicy | undefined> {
    const policy = this.#policy;
    return Promise.resolve(policy && { digest: bodyDigest(policy), mode: policy.mode });
  }

  remove(): Promise<void> {
    this.#policy = undefined;
    return Promise.resolve();
  }

  counters(): Promise<CounterReading | undefined> {
    return Promise.resolve(undefined);
  }

  repairDrift(expected: Canonical<WorkloadPolicy>): Promise<DriftReport> {
    const same = this.#policy !== undefined && bodyDigest(this.#policy) === bodyDigest(expected);
    this.#policy = expected;
    return Promise.resolve(
      same ? { repaired: 0, detail: "" } : { repaired: 1, detail: "policy was not in force" },
    );
  }

  #validate(policy: Canonical<WorkloadPolicy>): BackendResult {
    if (this.refuses.size > 0 && this.refuses.has(bodyDigest(policy))) {
      return { ok: false, detail: "the memory backend is configured to refuse this policy" };
    }
    return { ok: true, detail: "" };
  }
}
