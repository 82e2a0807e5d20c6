import {
  createResolverReader,
  LinkResolvers,
  type NamesDetail,
  type NamesView,
  serveNames,
} from "@ringwall/agent";
import { messageOf } from "@ringwall/basics";
import {
  createNameLearner,
  MAX_RESOLVERS,
  type NameCounts,
  type NameLearner,
} from "@ringwall/domain-names";
import type { Telemetry } from "@ringwall/telemetry";
import type { DnsOptions } from "./dns-options.ts";
import { usedNamesFile } from "./used-names-file.ts";

/** Polling also follows symbolic links, and directories that do not exist yet. */
const RESOLVERS_INTERVAL_MS = 500;
/** A scrape does not wait longer than this for a worker that hangs. */
const COUNTS_WAIT_MS = 1000;

const COUNTERS = [
  ["answers", "ringwall_agent_dns_answers_total"],
  ["unsolicited", "ringwall_agent_dns_unsolicited_total"],
  ["malformed", "ringwall_agent_dns_malformed_total"],
  ["evictions", "ringwall_agent_dns_evictions_total"],
] as const;

/** Runs the process's name learner: keeps its resolvers current, and publishes its state. */
export class DomainNames {
  readonly learner: NameLearner;
  readonly #options: DnsOptions;
  readonly #telemetry: Telemetry;
  readonly #readResolvers: () => readonly string[];
  readonly #unwatch: () => void;
  /** Set while the learner is active. */
  #poll: NodeJS.Timeout | undefined;
  readonly #links = new LinkResolvers();
  readonly #directory: string | undefined;
  #resolvers: readonly string[];
  #resolverProblem = "";
  #counted: NameCounts | undefined;
  #closeSocket: (() => Promise<void>) | undefined;

  /** The caller must hold the lock of the host's ruleset, which lies in `directory`. */
  constructor(
    options: DnsOptions,
    nft: string,
    telemetry: Telemetry,
    directory: string | undefined,
  ) {
    this.#readResolvers = createResolverReader(options.resolvers, this.#links);
    this.#directory = directory;
    this.#options = options;
    this.#telemetry = telemetry;
    this.#resolvers = this.#readResolvers();
    this.learner = createNameLearner({
      ...options,
      nft: [nft],
      resolvers: this.#resolvers,
      usedNames: directory === undefined ? undefined : usedNamesFile(directory),
      log: (level, message) => telemetry.log[level]({}, message),
    });
    this.#unwatch = this.learner.watch(() => this.#followLearner());
    this.#followLearner();
    telemetry.metrics.beforeCollection(() => this.#recordMetrics());
  }

  /** Answers the CLI. A failure is only logged, because the stored policy must still be installed. */
  async listen(): Promise<void> {
    if (this.#directory === undefined) return;
    try {
      this.#closeSocket = await serveNames(this.#directory, (detail) => this.#view(detail));
    } catch (error) {
      const reason = messageOf(error);
      this.#telemetry.log.warn({ reason }, "cannot open the socket for `ringwall agent names`");
    }
  }

  /** Leaves the DNS path. Learned addresses stay in the kernel. */
  async stop(): Promise<void> {
    this.#unwatch();
    clearInterval(this.#poll);
    await this.#closeSocket?.();
    await this.learner.close();
  }

  /** Polls the resolvers while names are learned. */
  #followLearner(): void {
    if (!this.learner.isActive) {
      clearInterval(this.#poll);
      this.#poll = undefined;
    } else if (this.#poll === undefined) {
      this.#poll = setInterval(() => {
        this.#setResolvers(this.#readResolvers());
        this.#checkLinks();
      }, RESOLVERS_INTERVAL_MS);
      this.#catchUp();
    }
  }

  /** Reads twice after a time without polling, because a reading keeps the resolvers of the one before. */
  #catchUp(): void {
    this.#readResolvers();
    this.#setResolvers(this.#readResolvers());
  }

  #checkLinks(): void {
    if (this.#options.resolvers.files.length === 0) return;
    this.#links.refresh();
    const isFull = this.#resolvers.length >= MAX_RESOLVERS;
    const problem = this.#links.problem
      ? `systemd-resolved's servers for single links are not trusted, because ${this.#links.problem}`
      : isFull
        ? `only the first ${MAX_RESOLVERS} resolvers are trusted`
        : "";
    if (problem !== "" && problem !== this.#resolverProblem) this.#telemetry.log.warn({}, problem);
    this.#resolverProblem = problem;
  }

  #setResolvers(resolvers: readonly string[]): void {
    if (resolvers.join() === this.#resolvers.join()) return;
    this.#resolvers = resolvers;
    this.#telemetry.log.info({ resolvers: resolvers.join() }, "the trusted DNS resolvers changed");
    void this.learner.setResolvers(resolvers);
  }

  async #view(detail: NamesDetail): Promise<NamesView> {
    const { learner } = this;
    if (this.#poll === undefined) this.#catchUp();
    const [counts, names] = await Promise.all([
      learner.counts(),
      detail === "names" ? learner.list() : [],
    ]);
    return {
      resolvers: this.#resolvers,
      resolverProblem: this.#resolverProblem,
      observes: this.#options.observe,
      graceSeconds: this.#options.graceMs / 1000,
      problem: learner.problem ?? "",
      counts,
      names,
    };
  }

  async #recordMetrics(): Promise<void> {
    const { metrics } = this.#telemetry;
    const late = Promise.withResolvers<undefined>();
    const timer = setTimeout(() => late.resolve(undefined), COUNTS_WAIT_MS);
    const counts = await Promise.race([this.learner.counts(), late.promise]);
    clearTimeout(timer);
    metrics.gauge({ name: "ringwall_agent_dns_failing", value: this.learner.problem ? 1 : 0 });
    if (counts === undefined) return;
    metrics.gauge({ name: "ringwall_agent_dns_records", value: counts.records });
    for (const [key, name] of COUNTERS) {
      const by = counts[key] - (this.#counted?.[key] ?? 0);
      if (by > 0) this.#telemetry.perform({ kind: "count", name, by });
    }
    this.#counted = counts;
  }
}
