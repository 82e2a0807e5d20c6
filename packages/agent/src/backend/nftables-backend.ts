import { networkInterfaces, release } from "node:os";
import { join } from "node:path";
import {
  AgentError,
  type AgentTraffic,
  agentChain,
  type Chain,
  createOnlyScript,
  fullScript,
  isSameChain,
  NftMonitor,
  type NftResponse,
  NftSession,
  type Ruleset,
  removeScript,
  replaceChainScript,
  runNft,
  sampleScript,
  serializeStructure,
} from "@ringwall/nftables";
import { bodyDigest, type Canonical } from "@ringwall/rendered";
import type { WorkloadPolicy } from "@ringwall/wire";
import { findDifferences } from "../nftables/compare.ts";
import type { CompileOptions } from "../nftables/compile.ts";
import { namesFile } from "../nftables/names-file.ts";
import { Semaphore } from "../runtime/semaphore.ts";
import type {
  BackendResult,
  CounterReading,
  DriftReport,
  EnforcementBackend,
  InstalledPolicy,
} from "./backend.ts";
import { DerivedFile } from "./derived-file.ts";
import { FlowCutter } from "./flow-cutter.ts";
import { type Installed, isLarge, LoadPlanner, type Plan } from "./load-planner.ts";
import { NftLister } from "./nftables-lister.ts";
import { readCounters } from "./read-counters.ts";
import { ReferenceListing } from "./reference-listing.ts";
import { RefusalClassifier } from "./refusal-classifier.ts";

export interface NftablesBackendOptions {
  /** Directory for temporary scripts, the boot script and the outbound service names file. */
  readonly directory: string;
  readonly compile: CompileOptions;
  /** Command that runs nft; default `["nft"]`. */
  readonly nft?: readonly string[];
  /** Whether to cut off established flows that a new policy does not allow. Default: false. */
  readonly cutEstablished?: boolean;
  /** Command that runs conntrack; default `["conntrack"]`. */
  readonly conntrack?: readonly string[];
  /** Returns this host's addresses. Default: those of its interfaces. */
  readonly localAddresses?: () => readonly string[];
  /** Returns the listening TCP ports. Default: those of this network namespace. */
  readonly listening?: () => Promise<ReadonlySet<number>>;
}

/** Maximum elements per set in a script that is only checked. */
const CHECK_SAMPLE = 128;
/** Number of ruleset structures cached as already checked. */
const CHECK_CACHE_SIZE = 4;
const DETAIL_LIMIT = 1024;

/** File with the names of outbound services in the backend's directory. */
export const NAMES_FILE = "names.hosts";

/** File in the backend's directory that `nft -f` loads at boot, before the agent runs. */
export const BOOT_FILE = "boot.nft";

/**
 * Enforces policies in the kernel, in the table `inet ringwall`. A transaction either updates the
 * table incrementally or replaces it. No other table is touched.
 */
export class NftablesBackend implements EnforcementBackend {
  readonly name = "nftables";
  readonly #nft: readonly string[];
  readonly #checker: NftSession;
  readonly #loader: NftSession;
  readonly #lister: NftLister;
  readonly #planner: LoadPlanner;
  readonly #classifier: RefusalClassifier;
  readonly #names: DerivedFile;
  readonly #boot: DerivedFile;
  /** Undefined unless `cutEstablished` is set. */
  readonly #cutter: FlowCutter | undefined;
  /** Keeps `exemptAgent` from overlapping with the calls that plan or change the table. */
  readonly #mutex = new Semaphore(1);
  #monitor: NftMonitor | undefined;
  #installed: Installed | undefined;
  #checked: readonly string[] = [];

  constructor(options: NftablesBackendOptions) {
    this.#planner = new LoadPlanner(options.compile);
    this.#nft = options.nft ?? ["nft"];
    const { directory } = options;
    this.#checker = new NftSession({ command: this.#nft, directory, purpose: "check" });
    this.#loader = new NftSession({ command: this.#nft, directory, purpose: "load" });
    this.#lister = new NftLister(this.#nft);
    this.#classifier = new RefusalClassifier(
      (script) => this.#checker.run(script),
      options.compile,
    );
    this.#names = new DerivedFile(join(directory, NAMES_FILE));
    this.#boot = new DerivedFile(join(directory, BOOT_FILE));
    if (options.cutEstablished === true) {
      this.#cutter = new FlowCutter({
        conntrack: options.conntrack ?? ["conntrack"],
        alwaysAccept: options.compile.alwaysAccept ?? [],
        localAddresses: options.localAddresses ?? localInterfaceAddresses,
        ...(options.listening && { listening: options.listening }),
        load: (script) => this.#runSigned(script),
      });
    }
  }

  /**
   * Checks the structure of a full load with `nft -c`, and caches success because each check waits
   * for a kernel grace period. Incremental updates are not checked: their own transaction finds any
   * error and costs no more than a check.
   */
  async check(policy: Canonical<WorkloadPolicy>): Promise<BackendResult> {
    return this.#exclusively(async () => {
      const plan = this.#planner.plan(policy, this.#installed);
      const result = await this.#checkStructure(plan);
      this.#planner.remember(result.ok ? plan : undefined);
      return result;
    });
  }

  async install(
    policy: Canonical<WorkloadPolicy>,
    previous?: Canonical<WorkloadPolicy>,
    isFirst = false,
  ): Promise<BackendResult> {
    return this.#exclusively(async () => {
      const plan = this.#planner.take(policy, previous === undefined ? undefined : this.#installed);
      const checked = await this.#checkStructure(plan);
      if (!checked.ok) return checked;
      const result = await this.#load(plan, isFirst);
      if (!result.ok) return this.#classifier.classify(plan.ruleset.body, result.detail);
      this.#classifier.recordAccepted(plan.ruleset.body);
      await this.#cutter?.cut(policy);
      return result;
    });
  }

  async exemptAgent(agent: AgentTraffic): Promise<void> {
    await this.#mutex.run(async () => {
      this.#planner.exemptAgent(agent);
      await this.#replaceChain(agentChain(agent));
    });
  }

  async persist(policy: Canonical<WorkloadPolicy>): Promise<void> {
    const known = this.#installed?.ruleset;
    const isKnown = known?.body === bodyDigest(policy);
    await this.#boot.write(fullScript(isKnown ? known : this.#planner.compile(policy)));
    await this.#names.write(namesFile(policy.outboundRoutes));
  }

  async validatorVersion(): Promise<string> {
    const { output } = await runNft(this.#nft, ["--version"]);
    return `${output.trim()} on ${release()}`;
  }

  async current(): Promise<InstalledPolicy | undefined> {
    const live = await this.#lister.listTerse();
    return live && { digest: live.body, mode: live.mode };
  }

  async remove(): Promise<void> {
    await this.#installed?.frame.reading;
    const answer = await this.#loader.run(removeScript());
    this.#installed = undefined;
    if (!answer.ok) throw new AgentError("backend-unavailable", answer.errorText);
    this.close();
    await this.#boot.remove();
    await this.#names.remove();
  }

  async counters(): Promise<CounterReading | undefined> {
    const ruleset = this.#installed?.ruleset;
    return ruleset === undefined ? undefined : readCounters(this.#lister, ruleset);
  }

  /**
   * Like `counters`, for a process that did not install the policy. Undefined if the policy is not
   * installed.
   */
  async countersOf(policy: Canonical<WorkloadPolicy>): Promise<CounterReading | undefined> {
    return readCounters(this.#lister, this.#planner.compile(policy));
  }

  /**
   * Returns packet counts by comment for the rules that are not policy rules: baseline, denied
   * flows, cut flows and routes.
   */
  async chainPackets(): Promise<ReadonlyMap<string, bigint>> {
    return (await this.#lister.listTerse())?.otherPackets ?? new Map();
  }

  repairDrift(expected: Canonical<WorkloadPolicy>): Promise<DriftReport> {
    return this.#mutex.run(() => this.#repairDrift(expected));
  }

  async #repairDrift(expected: Canonical<WorkloadPolicy>): Promise<DriftReport> {
    const found = await this.#differences(expected);
    if (found.length === 0) {
      if (this.#cutter?.isCutting === true) await this.#cutter.cut(expected);
      return { repaired: 0, detail: "" };
    }
    const result = await this.#load(this.#planner.planFullLoad(expected));
    if (!result.ok) {
      throw new AgentError("backend-unavailable", `drift can't be repaired: ${result.detail}`);
    }
    // Disallowed connections may have been established while rules were missing.
    await this.#cutter?.cut(expected);
    return { repaired: found.length, detail: found.join("; ").slice(0, DETAIL_LIMIT) };
  }

  /**
   * Calls `changed` when another process modifies the table. Returns a function that stops
   * watching.
   */
  watch(changed: () => void): () => void {
    this.#monitor ??= new NftMonitor({
      command: this.#nft,
      load: (script) => this.#loader.run(script),
      changed,
    });
    return () => {
      this.#monitor?.stop();
      this.#monitor = undefined;
    };
  }

  /** Stops the backend's nft processes. The installed rules stay. */
  close(): void {
    this.#monitor?.stop();
    this.#monitor = undefined;
    this.#checker.close();
    this.#loader.close();
    void Promise.resolve(this.#installed?.frame.reading).then(() => this.#lister.close());
  }

  /** Runs `work` under the mutex and converts a `policy-not-expressible` error into a refusal. */
  async #exclusively(work: () => Promise<BackendResult>): Promise<BackendResult> {
    try {
      return await this.#mutex.run(work);
    } catch (thrown) {
      if (thrown instanceof AgentError && thrown.code === "policy-not-expressible") {
        return { ok: false, detail: thrown.message };
      }
      throw thrown;
    }
  }

  /** Rewrites a chain if the live table has it, even if another process loaded that table. */
  async #replaceChain(chain: Chain): Promise<void> {
    const before = this.#installed;
    const old = before?.ruleset.chains.find(({ name }) => name === chain.name);
    const isNeeded =
      before === undefined
        ? (await this.#lister.listTerse())?.frame.has(`chain ${chain.name}`) === true
        : old !== undefined && !isSameChain(old, chain);
    if (!isNeeded) return;
    await before?.frame.reading;
    const tracker = this.#monitor?.tracker;
    // After a failure, the next drift check reloads the table.
    this.#installed = undefined;
    const answer = await this.#runSigned(replaceChainScript(chain));
    if (!answer.ok) throw new AgentError("backend-unavailable", answer.errorText);
    if (before === undefined) return;
    const chains = before.ruleset.chains.map((each) => (each === old ? chain : each));
    const ruleset = { ...before.ruleset, chains };
    const frame = before.frame.afterUpdate(() => this.#lister.listStructure(ruleset), tracker);
    this.#installed = { ruleset, frame };
  }

  async #checkStructure({ ruleset, base }: Plan): Promise<BackendResult> {
    const frame = base === undefined ? serializeStructure(ruleset) : undefined;
    if (frame === undefined || this.#checked.includes(frame)) return { ok: true, detail: "" };
    const answer = await this.#checker.run(sampleScript(ruleset, CHECK_SAMPLE));
    if (!answer.ok)
      return this.#classifier.classify(ruleset.body, answer.errorText.slice(0, DETAIL_LIMIT));
    this.#checked = [...this.#checked, frame].slice(-CHECK_CACHE_SIZE);
    return { ok: true, detail: "" };
  }

  async #load(plan: Plan, isFirst = false): Promise<BackendResult> {
    const before = this.#installed;
    await before?.frame.reading;
    const tracker = this.#monitor?.tracker;
    // If nft does not answer, the table's state is unknown and the next load must be a full one.
    this.#installed = undefined;
    let done = plan;
    let answer = await this.#run(plan, before, isFirst);
    if (!answer.ok && plan.step !== undefined) {
      // The live table is not what the update expected, so fall back to a full load.
      done = this.#planner.planFullLoad(plan.policy);
      answer = await this.#run(done, before);
    }
    if (!answer.ok) {
      // Earlier transactions of a refused update may have changed sets. Those changes must not
      // stay under the old policy.
      const isPure = before === undefined || (plan.step?.transactions.length ?? 1) === 1;
      this.#installed = isPure ? before : await this.#restore(before.ruleset);
      return { ok: false, detail: answer.errorText.slice(0, DETAIL_LIMIT) };
    }
    const { ruleset, base, step } = done;
    const print = () => this.#lister.listStructure(ruleset);
    if (base === undefined || step === undefined) {
      this.#installed = { ruleset, frame: new ReferenceListing(print, tracker) };
      return { ok: true, detail: "loaded whole" };
    }
    const frame = step.isOfMembers ? base.frame : base.frame.afterUpdate(print, tracker);
    this.#installed = { ruleset, frame };
    return { ok: true, detail: step.isOfMembers ? "changed peers" : "changed rules" };
  }

  /**
   * Reloads the previous ruleset. Returns undefined if nft refuses it, which forces a full load
   * next time.
   */
  async #restore(ruleset: Ruleset): Promise<Installed | undefined> {
    const { ok } = await this.#runSigned(`${fullScript(ruleset)}${this.#cutter?.script ?? ""}`);
    return ok
      ? { ruleset, frame: new ReferenceListing(() => this.#lister.listStructure(ruleset)) }
      : undefined;
  }

  /**
   * Runs a plan's transactions, pausing the monitor for a large one. The next drift check finds
   * external changes made during the pause.
   */
  async #run(plan: Plan, before: Installed | undefined, isFirst = false): Promise<NftResponse> {
    const { ruleset, step } = plan;
    const monitor = isLarge(plan) ? this.#monitor : undefined;
    // Take any deferred listing now, while the monitor can still confirm it.
    if (monitor !== undefined)
      await before?.frame.read(() => this.#lister.listStructure(before.ruleset));
    monitor?.pause();
    try {
      if (step === undefined) {
        const whole = isFirst ? createOnlyScript(ruleset) : fullScript(ruleset);
        return await this.#runSigned(`${whole}${this.#cutter?.script ?? ""}`);
      }
      let answer: NftResponse = { ok: true, errorText: "" };
      for (const script of step.transactions) if (answer.ok) answer = await this.#runSigned(script);
      return answer;
    } finally {
      if (monitor === this.#monitor) monitor?.resume();
    }
  }

  /**
   * Runs a signed transaction. The table must exist after `script`, because the signature adds a
   * chain to it.
   */
  #runSigned(script: string): Promise<NftResponse> {
    return this.#loader.run(script, this.#monitor?.sign());
  }

  async #differences(expected: Canonical<WorkloadPolicy>): Promise<readonly string[]> {
    const installed = this.#installed;
    if (installed?.ruleset.body !== bodyDigest(expected)) return ["the policy was not in force"];
    const live = await this.#lister.listFull();
    const { ruleset, frame } = installed;
    const loaded = await frame.read(() => Promise.resolve(live && { ruleset, frame: live.frame }));
    return findDifferences(ruleset, loaded?.frame, live);
  }
}

function localInterfaceAddresses(): readonly string[] {
  return Object.values(networkInterfaces())
    .flatMap((entries) => entries ?? [])
    .map(({ address }) => address);
}
