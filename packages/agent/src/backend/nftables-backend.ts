import { networkInterfaces, release } from "node:os";
import { join } from "node:path";
import { bodyDigest, type Canonical } from "@ringwall/rendered";
import type { WorkloadPolicy } from "@ringwall/wire";
import { AgentError } from "../errors.ts";
import { differences } from "../nftables/compare.ts";
import { type CompileOptions, compileRuleset } from "../nftables/compile.ts";
import { namesFile } from "../nftables/names-file.ts";
import { countMembers, countRules, type Ruleset } from "../nftables/ruleset.ts";
import {
  firstScript,
  frameText,
  fullScript,
  removeScript,
  sampleScript,
} from "../nftables/script.ts";
import { type Step, stepTo } from "../nftables/step.ts";
import type {
  BackendResult,
  CounterReading,
  DriftReport,
  EnforcementBackend,
  InForce,
} from "./backend.ts";
import { DerivedFile } from "./derived-file.ts";
import { FlowCutter } from "./flow-cutter.ts";
import { LoadedFrame } from "./loaded-frame.ts";
import { NftLister } from "./nftables-lister.ts";
import { NftMonitor } from "./nftables-monitor.ts";
import { nftOnce } from "./nftables-once.ts";
import { type NftAnswer, NftSession } from "./nftables-session.ts";
import { RefusalJudge } from "./refusal-judge.ts";

/** Options of the nftables backend. */
export interface NftablesBackendOptions {
  /** Directory for scripts on their way, the boot script and the names of outbound services. */
  readonly directory: string;
  readonly compile: CompileOptions;
  /** Command that runs nft; default `["nft"]`. */
  readonly nft?: readonly string[];
  /** Cuts established flows off that a new policy does not allow; default false. */
  readonly cutEstablished?: boolean;
  /** Command that runs conntrack; default `["conntrack"]`. */
  readonly conntrack?: readonly string[];
  /** This host's addresses; default those of its interfaces. */
  readonly localAddresses?: () => readonly string[];
  /** TCP ports that somebody on this host listens on; default those of this network namespace. */
  readonly listening?: () => Promise<ReadonlySet<number>>;
}

/** Members of each set that a check looks at. */
const CHECK_SAMPLE = 128;
/** Members of sets and rules above which a load is not monitored. */
const MONITORED_LOAD = 1000;
/** Frames that are remembered as checked. */
const CHECKED_KEPT = 4;
const WOULD_DROPS_LIMIT = 100;
const DETAIL_LIMIT = 1024;

/** File with the names of outbound services in the backend's directory. */
export const NAMES_FILE = "names.hosts";

/** File in the backend's directory that `nft -f` loads at the start of the host, before its agent runs. */
export const BOOT_FILE = "boot.nft";

/** What this backend loaded last and how nft prints its chains. */
interface Installed {
  readonly ruleset: Ruleset;
  readonly frame: LoadedFrame;
}

/** How a policy will be put in force. */
interface Plan {
  readonly policy: Canonical<WorkloadPolicy>;
  /** What it steps from; undefined if it replaces whatever is there. */
  readonly base: Installed | undefined;
  readonly ruleset: Ruleset;
  /** Undefined for a whole load, whose script is written when it is loaded. */
  readonly step: Step | undefined;
}

/**
 * Enforces in the kernel: one table `inet ringwall`, of which one transaction changes what differs, or
 * replaces all of it. No other table is touched.
 */
export class NftablesBackend implements EnforcementBackend {
  readonly name = "nftables";
  readonly #options: NftablesBackendOptions;
  readonly #nft: readonly string[];
  readonly #checker: NftSession;
  readonly #loader: NftSession;
  readonly #lister: NftLister;
  readonly #judge: RefusalJudge;
  readonly #names: DerivedFile;
  readonly #boot: DerivedFile;
  /** Undefined where established flows pass. */
  readonly #cutter: FlowCutter | undefined;
  #monitor: NftMonitor | undefined;
  #installed: Installed | undefined;
  #plan: Plan | undefined;
  #checked: readonly string[] = [];

  constructor(options: NftablesBackendOptions) {
    this.#options = options;
    this.#nft = options.nft ?? ["nft"];
    const { directory } = options;
    this.#checker = new NftSession({ command: this.#nft, directory, purpose: "check" });
    this.#loader = new NftSession({ command: this.#nft, directory, purpose: "load" });
    this.#lister = new NftLister(this.#nft);
    this.#judge = new RefusalJudge((script) => this.#checker.run(script), options.compile);
    this.#names = new DerivedFile(join(directory, NAMES_FILE));
    this.#boot = new DerivedFile(join(directory, BOOT_FILE));
    if (options.cutEstablished === true) {
      this.#cutter = new FlowCutter({
        conntrack: options.conntrack ?? ["conntrack"],
        alwaysAccept: options.compile.alwaysAccept ?? [],
        localAddresses: options.localAddresses ?? interfaceTexts,
        ...(options.listening && { listening: options.listening }),
        load: (script) => this.#change(script),
      });
    }
  }

  /**
   * The frame of a whole load is checked by `nft -c` before anything of it is installed, and once: the
   * kernel takes a grace period for each check. What could be wrong with a step its transaction finds,
   * which costs no more than a check.
   */
  async check(policy: Canonical<WorkloadPolicy>): Promise<BackendResult> {
    return expressible(async () => {
      const plan = this.#planStep(policy) ?? this.#planWhole(policy);
      const result = await this.#checkFrame(plan);
      this.#plan = result.ok ? plan : undefined;
      return result;
    });
  }

  async install(
    policy: Canonical<WorkloadPolicy>,
    previous?: Canonical<WorkloadPolicy>,
    isFirst = false,
  ): Promise<BackendResult> {
    return expressible(async () => {
      const plan = this.#planned(policy, previous !== undefined);
      const checked = await this.#checkFrame(plan);
      if (!checked.ok) return checked;
      const result = await this.#load(plan, isFirst);
      if (!result.ok) return this.#judge.refused(plan.ruleset.body, result.detail);
      this.#judge.taken(plan.ruleset.body);
      await this.#cutter?.cut(policy);
      return result;
    });
  }

  async keep(policy: Canonical<WorkloadPolicy>): Promise<void> {
    const known = this.#installed?.ruleset;
    const isKnown = known?.body === bodyDigest(policy);
    await this.#boot.write(
      fullScript(isKnown ? known : compileRuleset(policy, this.#options.compile)),
    );
    await this.#names.write(namesFile(policy.outboundRoutes));
  }

  async judge(): Promise<string> {
    const { output } = await nftOnce(this.#nft, ["--version"]);
    return `${output.trim()} on ${release()}`;
  }

  async current(): Promise<InForce | undefined> {
    const live = await this.#lister.terse();
    return live && { digest: live.body, mode: live.mode };
  }

  async remove(): Promise<void> {
    await this.#installed?.frame.reading;
    const answer = await this.#loader.run(removeScript());
    this.#installed = undefined;
    if (!answer.ok) throw new AgentError("backend-unavailable", answer.words);
    this.close();
    await this.#boot.remove();
    await this.#names.remove();
  }

  async counters(): Promise<CounterReading | undefined> {
    const ruleset = this.#installed?.ruleset;
    return ruleset === undefined ? undefined : this.#count(ruleset);
  }

  /** The same counters read by a process that did not install the policy; undefined if it is not in force. */
  async countersOf(policy: Canonical<WorkloadPolicy>): Promise<CounterReading | undefined> {
    return this.#count(compileRuleset(policy, this.#options.compile));
  }

  /** Packets by comment of what is not a rule of the policy: baseline, denied and cut off flows, routes. */
  async chainPackets(): Promise<ReadonlyMap<string, bigint>> {
    return (await this.#lister.terse())?.otherPackets ?? new Map();
  }

  async drift(expected: Canonical<WorkloadPolicy>): Promise<DriftReport> {
    const found = await this.#differences(expected);
    if (found.length === 0) {
      if (this.#cutter?.isCutting === true) await this.#cutter.cut(expected);
      return { repaired: 0, detail: "" };
    }
    const result = await this.#load(this.#planWhole(expected));
    if (!result.ok) {
      throw new AgentError("backend-unavailable", `drift can't be repaired: ${result.detail}`);
    }
    // Somebody may have come while rules were missing.
    await this.#cutter?.cut(expected);
    return { repaired: found.length, detail: found.join("; ").slice(0, DETAIL_LIMIT) };
  }

  /** Calls back when another process changed the table, until the returned function is called. */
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

  /** Ends the processes that it runs. What is in force stays. */
  close(): void {
    this.#monitor?.stop();
    this.#monitor = undefined;
    this.#checker.close();
    this.#loader.close();
    void Promise.resolve(this.#installed?.frame.reading).then(() => this.#lister.close());
  }

  /** The plan that was checked, if it still holds. */
  #planned(policy: Canonical<WorkloadPolicy>, mayStep: boolean): Plan {
    const known = this.#plan;
    this.#plan = undefined;
    if (known?.policy === policy) {
      const holds = known.base === undefined || (mayStep && known.base === this.#installed);
      if (holds) return known;
    }
    return (mayStep ? this.#planStep(policy) : undefined) ?? this.#planWhole(policy);
  }

  #planWhole(policy: Canonical<WorkloadPolicy>): Plan {
    const ruleset = compileRuleset(policy, this.#options.compile);
    return { policy, base: undefined, ruleset, step: undefined };
  }

  #planStep(policy: Canonical<WorkloadPolicy>): Plan | undefined {
    const base = this.#installed;
    if (base === undefined) return undefined;
    const step = stepTo(policy, this.#options.compile, base.ruleset);
    return step === undefined ? undefined : { policy, base, ruleset: step.ruleset, step };
  }

  async #checkFrame({ ruleset, base }: Plan): Promise<BackendResult> {
    const frame = base === undefined ? frameText(ruleset) : undefined;
    if (frame === undefined || this.#checked.includes(frame)) return { ok: true, detail: "" };
    const answer = await this.#checker.run(sampleScript(ruleset, CHECK_SAMPLE));
    if (!answer.ok) return this.#judge.refused(ruleset.body, answer.words.slice(0, DETAIL_LIMIT));
    this.#checked = [...this.#checked, frame].slice(-CHECKED_KEPT);
    return { ok: true, detail: "" };
  }

  async #load(plan: Plan, isFirst = false): Promise<BackendResult> {
    const before = this.#installed;
    await before?.frame.reading;
    const calm = this.#monitor?.calm;
    // Whoever gives no answer may have loaded it or not: then the next load is a whole one.
    this.#installed = undefined;
    let done = plan;
    let answer = await this.#run(plan, before, isFirst);
    if (!answer.ok && plan.step !== undefined) {
      // The live table is not what it should be: the whole load settles that.
      done = this.#planWhole(plan.policy);
      answer = await this.#run(done, before);
    }
    if (!answer.ok) {
      // What came ahead of a refused step must not stay beside the former policy.
      const isPure = before === undefined || (plan.step?.ahead ?? "") === "";
      this.#installed = isPure ? before : await this.#restore(before.ruleset);
      return { ok: false, detail: answer.words.slice(0, DETAIL_LIMIT) };
    }
    const { ruleset, base, step } = done;
    const print = () => this.#lister.frameOf(ruleset);
    if (base === undefined || step === undefined) {
      this.#installed = { ruleset, frame: new LoadedFrame(print, calm) };
      return { ok: true, detail: "loaded whole" };
    }
    const frame = step.isOfMembers ? base.frame : base.frame.afterStep(print, calm);
    this.#installed = { ruleset, frame };
    return { ok: true, detail: step.isOfMembers ? "changed peers" : "changed rules" };
  }

  /** Loads what was in force; undefined where the host does not take it, so that the next load is whole. */
  async #restore(ruleset: Ruleset): Promise<Installed | undefined> {
    const { ok } = await this.#change(`${fullScript(ruleset)}${this.#cutter?.script ?? ""}`);
    return ok
      ? { ruleset, frame: new LoadedFrame(() => this.#lister.frameOf(ruleset)) }
      : undefined;
  }

  /** What another process does to the table meanwhile is found by the next comparison. */
  async #run(plan: Plan, before: Installed | undefined, isFirst = false): Promise<NftAnswer> {
    const { ruleset, step } = plan;
    const monitor = isLarge(plan) ? this.#monitor : undefined;
    // Nobody vouches for the table from now on.
    if (monitor !== undefined) await before?.frame.read(() => this.#lister.frameOf(before.ruleset));
    monitor?.pause();
    try {
      if (step === undefined) {
        const whole = isFirst ? firstScript(ruleset) : fullScript(ruleset);
        return await this.#change(`${whole}${this.#cutter?.script ?? ""}`);
      }
      const ahead = step.ahead === "" ? undefined : await this.#change(step.ahead);
      return ahead?.ok === false ? ahead : await this.#change(step.script);
    } finally {
      if (monitor === this.#monitor) monitor?.resume();
    }
  }

  /** Runs a transaction after which the table is there. */
  #change(script: string): Promise<NftAnswer> {
    return this.#loader.run(script, this.#monitor?.sign());
  }

  async #differences(expected: Canonical<WorkloadPolicy>): Promise<readonly string[]> {
    const installed = this.#installed;
    if (installed?.ruleset.body !== bodyDigest(expected)) return ["the policy was not in force"];
    const live = await this.#lister.whole();
    const { ruleset, frame } = installed;
    const loaded = await frame.read(() => Promise.resolve(live && { ruleset, frame: live.frame }));
    return differences(ruleset, loaded?.frame, live);
  }

  async #count(ruleset: Ruleset): Promise<CounterReading | undefined> {
    const live = await this.#lister.terse();
    if (live?.body !== ruleset.body) return undefined;
    const rulePackets = new Map<string, bigint>();
    for (const [comment, ruleId] of ruleset.ruleIds) {
      rulePackets.set(ruleId, live.packets.get(comment) ?? 0n);
    }
    return { rulePackets, wouldDrops: (await this.#lister.denied()).slice(-WOULD_DROPS_LIMIT) };
  }
}

function isLarge({ ruleset, step }: Plan): boolean {
  const size = step?.size ?? countMembers(ruleset.addressSets) + countRules(ruleset.chains);
  return size > MONITORED_LOAD;
}

/** What a policy can't say is an answer about the policy. */
async function expressible(work: () => Promise<BackendResult>): Promise<BackendResult> {
  try {
    return await work();
  } catch (thrown) {
    if (thrown instanceof AgentError && thrown.code === "policy-not-expressible") {
      return { ok: false, detail: thrown.message };
    }
    throw thrown;
  }
}

function interfaceTexts(): readonly string[] {
  return Object.values(networkInterfaces())
    .flatMap((entries) => entries ?? [])
    .map(({ address }) => address);
}
