import { join } from "node:path";
import { AgentError, Semaphore } from "@ringwall/basics";
import { DerivedFile } from "@ringwall/files";
import { interfaceAddresses } from "@ringwall/host-network";
import {
  type AgentTraffic,
  agentChain,
  type Chain,
  Conntrack,
  type DriftFindings,
  fullScript,
  type NftResponse,
  NO_DRIFT,
  overwriteScript,
  planUpdate,
  RefusalClassifier,
  type TableListener,
  type TableUpdate,
  tableScript,
  toScript,
} from "@ringwall/nftables";
import { bodyDigest, type Canonical, ownRoutes } from "@ringwall/rendered";
import { ProblemKind, type ProtocolPorts, type WorkloadPolicy } from "@ringwall/wire";
import { ConnectionEnder } from "../connections/connection-ender.ts";
import type { ConnectionRules } from "../connections/connection-rules.ts";
import { hostConnectionRules } from "../connections/host-rules.ts";
import { narrows, releases } from "../connections/narrowing.ts";
import { BridgeQuarantine } from "../quarantine/bridge-table.ts";
import { quarantineAgentChains } from "../quarantine/exemptions.ts";
import { removeResetTables } from "../resets/connection-resetter.ts";
import { RESET_KINDS } from "../resets/reset-table.ts";
import { RouteResetter } from "../resets/route-resetter.ts";
import type { CompileOptions } from "../table/compile.ts";
import { compileRuleset, NO_RULES } from "../table/compile.ts";
import type { Exemptions } from "../table/compile-options.ts";
import { planCreation, planIncrementalUpdate } from "../table/incremental-update.ts";
import { FALLBACK_COMMENTS, holdsPolicyRules, type Ruleset, TABLE } from "../table/ruleset.ts";
import type {
  BackendResult,
  CounterReading,
  DriftReport,
  EnforcementBackend,
  InstalledPolicy,
  ProblemCauses,
} from "./backend.ts";
import { type DeferredOperation, deferredOperation } from "./deferred-operation.ts";
import { identifyHost, ofHost } from "./host-caller.ts";
import { HostDriver } from "./host-driver.ts";
import { NamesPublisher } from "./names-publisher.ts";
import type { NftablesBackendOptions } from "./nftables-backend-options.ts";
import { packetsByComment, readCounters, readMode } from "./read-table.ts";
import { SocketMover } from "./socket-mover.ts";
import { findUnreachableEndpoint } from "./unreachable-endpoints.ts";

/** How a policy will be installed. */
interface Plan {
  readonly policy: Canonical<WorkloadPolicy>;
  readonly ruleset: Ruleset;
  /** An incremental update and the ruleset that it starts from. Absent for a full load. */
  readonly update?: TableUpdate;
  readonly base?: Ruleset;
}

/** Number of ruleset structures cached as already checked. */
const CHECK_CACHE_SIZE = 4;
const LOAD_DETAILS = { elements: "changed peers", rules: "changed rules", table: "loaded whole" };

/** File in the backend's directory that `nft -f` loads at boot, before the agent runs. */
export const BOOT_FILE = "boot.nft";

/**
 * Enforces policies in the kernel, in the table `inet ringwall`. A transaction either updates the
 * table incrementally or replaces it. A quarantined host also has a table for its bridges.
 */
export class NftablesBackend implements EnforcementBackend {
  readonly name = "nftables";
  readonly deferred: readonly DeferredOperation[];
  readonly #driver: HostDriver;
  readonly #classifier: RefusalClassifier;
  readonly #bridges: BridgeQuarantine;
  readonly #options: NftablesBackendOptions;
  readonly #names: NamesPublisher;
  readonly #udp: SocketMover;
  /** Its failure is no problem of the host, because the entries expire by themselves. */
  readonly #tcp: SocketMover;
  readonly #resets: RouteResetter;
  readonly #boot: DerivedFile;
  readonly #ender: ConnectionEnder;
  /** Keeps `exemptAgent` from overlapping with the calls that plan or change the table. */
  readonly #mutex = new Semaphore(1);
  /** The earlier fallback ports, whose sessions stay when sshd moves to another port. */
  readonly #fallbacks = new Map<string, ProtocolPorts>();
  #compile: CompileOptions;
  /** The plan of the last successful `check`, for the `install` that follows. */
  #checkedPlan: Plan | undefined;
  #checked: readonly string[] = [];
  /** The policy that was installed or repaired last. */
  #policy: Canonical<WorkloadPolicy> | undefined;
  #problems: ProblemCauses = new Map();
  /** The last change of the exemptions in the kernel. */
  #exemptions: Exemptions | undefined;
  /** The policy that the boot script holds, with the bridge table and the exemptions that it has for that policy. */
  #persisted: { body: string; bridges: string; exemptions: Exemptions | undefined } | undefined;

  constructor(options: NftablesBackendOptions) {
    const { directory, nft, warn, localAddresses = interfaceAddresses } = options;
    const { conntrack = new Conntrack(nft ?? ["nft"]) } = options;
    this.#bridges = new BridgeQuarantine(options);
    this.#options = options;
    this.#compile = options.compile;
    const compile = () => this.#compile;
    this.#driver = new HostDriver({ table: TABLE, nft, directory, compile, warn }, options.names);
    this.#classifier = new RefusalClassifier(() =>
      this.#driver.check(compileRuleset(NO_RULES, options.compile)),
    );
    this.#names = new NamesPublisher(options);
    const hasContainers = (): boolean => [...(options.guestAddresses?.() ?? [])].length > 0;
    const identify = () => identifyHost(options.compile.hasGuests || hasContainers());
    const own = () => this.#compile.ownAddresses ?? [];
    this.#udp = new SocketMover(conntrack, "udp", identify, own);
    this.#tcp = new SocketMover(conntrack, "tcp", identify, own);
    this.#resets = new RouteResetter(RESET_KINDS.routes, { nft, conntrack, identify, own, warn });
    this.#boot = new DerivedFile(join(directory, BOOT_FILE));
    const resets = { inbound: RESET_KINDS.cut, outbound: RESET_KINDS.cutOutbound };
    this.#ender = new ConnectionEnder({ ...options, conntrack, localAddresses, resets });
    this.deferred = this.#listDeferred();
  }

  get problems(): ProblemCauses {
    return this.#problems;
  }

  /**
   * Checks the structure of a full load with `nft -c`, and caches success because each check waits
   * for a kernel grace period. Incremental updates are not checked: their own transaction finds any
   * error and costs no more than a check.
   */
  async check(policy: Canonical<WorkloadPolicy>): Promise<BackendResult> {
    return this.#exclusively(async () => {
      const plan = this.#plan(policy, this.#driver.installed);
      const result = await this.#checkStructure(plan);
      this.#checkedPlan = result.ok ? plan : undefined;
      return result;
    });
  }

  async install(
    policy: Canonical<WorkloadPolicy>,
    previous?: Canonical<WorkloadPolicy>,
    isFirst = false,
  ): Promise<BackendResult> {
    return this.#exclusively(async () => {
      const base = previous && this.#driver.installed;
      const known = this.#checkedPlan;
      this.#checkedPlan = undefined;
      const isValid = known?.policy === policy && (known.base === undefined || known.base === base);
      const plan = isValid ? known : this.#plan(policy, base);
      const checked = await this.#checkStructure(plan);
      if (!checked.ok) return checked;
      const { ruleset, update = isFirst ? planCreation(ruleset) : undefined } = plan;
      const rules = this.#connectionRules(policy);
      if (previous && releases(previous, policy))
        await this.#ender.release(rules, this.#connectionRules(previous));
      const { ok, errorText, scope } = await this.#driver.install(ruleset, update);
      if (!ok) return this.#refuse(ruleset, errorText);
      this.#classifier.recordAccepted(ruleset.body);
      this.#policy = policy;
      await this.#bridges.follow(policy);
      await this.#udp.follow(ofHost(policy));
      await this.#tcp.follow(ofHost(policy));
      // The driver loads the whole table in place of an update only if that table is damaged.
      const isReloaded = !previous || !base || (plan.update !== undefined && scope === "table");
      const change = isReloaded ? "reloaded" : narrows(previous, policy) ? "narrowed" : "widened";
      await this.#ender.follow(rules, change);
      await this.#resets.follow(ofHost(policy));
      await this.#collectProblems();
      return { ok, detail: LOAD_DETAILS[scope] };
    });
  }

  async exemptAgent(agent: AgentTraffic): Promise<void> {
    await this.#mutex.run(async () => {
      this.#compile = { ...this.#compile, agent };
      this.#checkedPlan = undefined;
      const answer = await this.#replaceChains([
        agentChain(agent),
        ...quarantineAgentChains(agent),
      ]);
      if (answer?.ok === false) throw new AgentError("backend-unavailable", answer.errorText);
    });
  }

  async exempt(exemptions: Exemptions): Promise<void> {
    await this.#mutex.run(async () => {
      for (const each of this.#compile.fallback ?? [])
        this.#fallbacks.set(JSON.stringify(each), each);
      this.#compile = { ...this.#compile, ...exemptions };
      this.#checkedPlan = undefined;
      const policy = this.#policy;
      if (policy === undefined) return;
      await this.#recompile(policy);
      this.#exemptions = exemptions;
      if (this.#isBootScriptOutdated(policy, NO_DRIFT)) await this.persist(policy);
    });
  }

  async persist(policy: Canonical<WorkloadPolicy>): Promise<void> {
    const exemptions = this.#exemptions;
    const ruleset = this.#rulesetOf(policy);
    // Running the script again must not empty the name sets.
    const script =
      ruleset.names.patterns.length > 0 ? overwriteScript(ruleset) : fullScript(ruleset);
    const bridges = this.#bridges.bootScript;
    await this.#boot.write(this.#driver.kernel.adapt(script) + bridges);
    this.#persisted = { body: bodyDigest(policy), bridges, exemptions };
    await this.#names.publish(policy.outboundRoutes);
  }

  validatorVersion(): Promise<string> {
    return this.#driver.validatorVersion();
  }

  async current(): Promise<InstalledPolicy | undefined> {
    const live = await this.#driver.lister.listTerse();
    return live && { digest: live.body, mode: readMode(live) };
  }

  /** True if `policy` quarantines this host, and the kernel has no table that stops its bridges. */
  leavesBridgesOpen(policy: WorkloadPolicy): Promise<boolean> {
    return this.#bridges.isMissing(policy);
  }

  async remove(): Promise<void> {
    this.#persisted = undefined;
    this.#policy = undefined;
    await this.#ender.stop();
    await this.#driver.remove();
    await this.#bridges.remove();
    await removeResetTables(this.#options.nft);
    await this.#boot.remove();
    await this.#names.remove();
  }

  async counters(): Promise<CounterReading | undefined> {
    const ruleset = this.#driver.installed;
    return ruleset === undefined ? undefined : readCounters(this.#driver.lister, ruleset);
  }

  /**
   * Like `counters`, for a process that did not install the policy. Undefined if the policy is not
   * installed.
   */
  async countersOf(policy: Canonical<WorkloadPolicy>): Promise<CounterReading | undefined> {
    return readCounters(this.#driver.lister, this.#rulesetOf(policy));
  }

  /**
   * Returns packet counts by comment for the rules that are not policy rules: baseline, denied
   * flows, cut flows and routes.
   */
  async chainPackets(): Promise<ReadonlyMap<string, bigint>> {
    const live = await this.#driver.lister.listTerse();
    // The chains that fill the name sets see commands, not traffic.
    return packetsByComment(live, (chain, comment) =>
      holdsPolicyRules(chain)
        ? Object.values<string>(FALLBACK_COMMENTS).includes(comment)
        : !chain.startsWith("learn_names"),
    );
  }

  findDrift(): Promise<DriftFindings> {
    return this.#driver.findDrift();
  }

  repairDrift(expected: Canonical<WorkloadPolicy>, findings?: DriftFindings): Promise<DriftReport> {
    return this.#mutex.run(async () => {
      const report = await this.#driver.repair(this.#rulesetOf(expected), findings);
      this.#policy = expected;
      await this.#followOwnAddresses(expected);
      if (report.repaired > 0)
        await this.#ender.follow(this.#connectionRules(expected), "reloaded");
      const bridges = await this.#bridges.repair(expected);
      if (report.repaired > 0) await this.#udp.follow(ofHost(expected), true);
      await this.#resets.follow(ofHost(expected));
      await this.#names.repeat();
      await this.#collectProblems();
      if (this.#isBootScriptOutdated(expected, report)) await this.persist(expected);
      return {
        repaired: report.repaired + bridges.repaired,
        detail: report.detail || bridges.detail,
      };
    });
  }

  watch(changed: TableListener): () => void {
    const stops = [this.#driver, this.#bridges, this.#ender].map((each) => each.watch(changed));
    return () => {
      for (const stop of stops) stop();
    };
  }

  /** Resolves once the resets of denied connections, which outlast an install, are done. */
  settle(): Promise<void> {
    return this.#ender.settle();
  }

  /** Stops the backend's nft processes. The installed rules stay. */
  close(): void {
    void this.#ender.stop();
    this.#driver.close();
    this.#bridges.close();
  }

  #listDeferred(): DeferredOperation[] {
    const defer = (
      pending: () => string | undefined,
      work: (policy: Canonical<WorkloadPolicy>) => Promise<void>,
    ): DeferredOperation =>
      deferredOperation(
        () => this.#policy && pending(),
        () =>
          this.#mutex.run(async () => {
            const policy = this.#policy;
            if (policy === undefined) return;
            await work(policy);
            await this.#collectProblems();
            if (this.#isBootScriptOutdated(policy, NO_DRIFT)) await this.persist(policy);
          }),
      );
    return [
      this.#driver.guard,
      defer(
        () => this.#bridges.problem,
        (policy) => this.#bridges.follow(policy),
      ),
      ...[this.#ender, this.#udp, this.#tcp, this.#resets].map((each) =>
        defer(
          () => each.pending,
          () => each.retry(),
        ),
      ),
    ];
  }

  /** Takes the addresses at which the routes of `policy` can pick this host. */
  #readOwnAddresses(policy: WorkloadPolicy): void {
    const read = this.#options.ownAddresses;
    const ownAddresses = read && (ownRoutes(policy).length > 0 ? read() : []);
    if (ownAddresses && ownAddresses.join() !== this.#compile.ownAddresses?.join())
      this.#compile = { ...this.#compile, ownAddresses };
  }

  /** Rewrites the routes if the host's addresses have changed, as after a boot. */
  async #followOwnAddresses(policy: Canonical<WorkloadPolicy>): Promise<void> {
    const { installed } = this.#driver;
    this.#readOwnAddresses(policy);
    if (installed?.ownAddresses !== this.#compile.ownAddresses) await this.#recompile(policy);
  }

  /** Brings the installed policy's table in line with the current options. */
  async #recompile(policy: Canonical<WorkloadPolicy>): Promise<void> {
    const { ruleset, update } = this.#plan(policy, this.#driver.installed);
    const { ok, errorText } = await this.#driver.install(ruleset, update);
    if (!ok) throw new AgentError("backend-unavailable", errorText);
  }

  async #collectProblems(): Promise<void> {
    const { kernel, installed } = this.#driver;
    const notRouted =
      kernel.explain("routes", installed) ?? (await findUnreachableEndpoint(kernel, installed));
    const before = this.#problems;
    this.#problems = new Map([
      [ProblemKind.BRIDGES_NOT_CUT, this.#bridges.problem],
      [ProblemKind.CONNECTIONS_NOT_ENDED, this.#ender.pending],
      [ProblemKind.SOCKETS_NOT_MOVED, this.#udp.pending],
      [ProblemKind.CONNECTIONS_NOT_RESET, this.#resets.problem],
      [ProblemKind.NOT_ROUTED, notRouted],
    ]);
    for (const [kind, cause] of this.#problems) {
      // A resetter logs its own failures.
      const isLogged = cause === before.get(kind) || kind === ProblemKind.CONNECTIONS_NOT_RESET;
      if (cause !== undefined && !isLogged) this.#options.warn?.(cause);
    }
  }

  /** True if the bridge table, the exemptions or the addresses that the table names, are newer than the policy's boot script. */
  #isBootScriptOutdated(policy: Canonical<WorkloadPolicy>, { repaired }: DriftReport): boolean {
    const mayHaveMoved = repaired > 0 && this.#driver.kernel.namesAddresses;
    const { body, bridges, exemptions } = this.#persisted ?? {};
    const hasChanged = bridges !== this.#bridges.bootScript || exemptions !== this.#exemptions;
    return body === bodyDigest(policy) && (mayHaveMoved || hasChanged);
  }

  #connectionRules(policy: WorkloadPolicy): ConnectionRules {
    const fallback = [...(this.#compile.fallback ?? []), ...this.#fallbacks.values()];
    return hostConnectionRules(policy, { ...this.#compile, fallback }, this.#options);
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

  /** Rewrites those chains that the live table has, even if another process loaded that table. */
  async #replaceChains(wanted: readonly Chain[]): Promise<NftResponse | undefined> {
    const before = this.#driver.installed;
    if (before !== undefined) {
      const chains = before.chains.map(
        (each) => wanted.find(({ name }) => name === each.name) ?? each,
      );
      const ruleset = { ...before, chains };
      return this.#driver.install(ruleset, planUpdate(before, ruleset));
    }
    const live = await this.#driver.lister.listTerse();
    const chains = wanted.filter(({ name }) => live?.chains.has(name));
    if (chains.length === 0) return undefined;
    const flush = toScript(chains.map(({ name }) => `flush chain ${TABLE} ${name}`));
    return this.#driver.run(flush + tableScript({ name: TABLE, chains }));
  }

  #rulesetOf(policy: Canonical<WorkloadPolicy>): Ruleset {
    const { installed } = this.#driver;
    return installed?.body === bodyDigest(policy)
      ? installed
      : this.#plan(policy, undefined).ruleset;
  }

  #plan(policy: Canonical<WorkloadPolicy>, base: Ruleset | undefined): Plan {
    this.#readOwnAddresses(policy);
    const update = base && planIncrementalUpdate(policy, this.#compile, base);
    if (base && update) return { policy, ruleset: update.ruleset, update, base };
    return { policy, ruleset: compileRuleset(policy, this.#compile) };
  }

  async #checkStructure({ ruleset, update }: Plan): Promise<BackendResult> {
    if (update !== undefined) return { ok: true, detail: "" };
    const { body: _, ...contents } = ruleset;
    const structure = tableScript(contents, 0);
    if (!this.#checked.includes(structure)) {
      const { ok, errorText } = await this.#driver.checkNext(ruleset);
      if (!ok) return this.#refuse(ruleset, errorText);
      this.#checked = [...this.#checked, structure].slice(-CHECK_CACHE_SIZE);
    }
    return { ok: true, detail: "" };
  }

  async #refuse({ body }: Ruleset, errorText: string): Promise<BackendResult> {
    await this.#classifier.confirm(errorText, () => [{ key: body }]);
    return { ok: false, detail: errorText };
  }
}
