import { readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { messageOf } from "@ringwall/basics";
import { BOOT_FILE, type Exemptions } from "@ringwall/host-table";
import {
  type AlwaysAccept,
  DNS,
  dnsTo,
  exemptsDns,
  type FallbackPorts,
  formatAlwaysAccept,
  parseAlwaysAccept,
  parseAlwaysSend,
  parseFallbackPorts,
  trafficOf,
} from "@ringwall/nftables";
import { coversPort, distinctPortRanges, formatExemptTraffic } from "@ringwall/rendered";
import { Protocol, type ProtocolPorts, type ReportedFacts } from "@ringwall/wire";
import { LinkResolvers } from "../names/link-resolvers.ts";
import { RESOLV_CONF, RESOLVED_CONF } from "../names/resolvers.ts";
import type { AgentLog } from "../runtime/agent-log.ts";
import {
  type FallbackLimit,
  readStoredExemptions,
  type StoredExemptions,
  writeStoredExemptions,
} from "./exemptions-file.ts";
import { readHostResolvers } from "./host-resolvers.ts";
import { readOpenPorts } from "./old-boot-script.ts";
import { createSshPortReader } from "./ssh-ports.ts";
import { DEFAULT_SSH_PORT } from "./sshd-config.ts";
import { listTcpListeners } from "./tcp-listeners.ts";
import { PathWatcher } from "./watch-paths.ts";

/** sshd writes the last of these once it listens. */
const WATCHED = [RESOLV_CONF, dirname(RESOLVED_CONF), "/run/sshd.pid"];

/** How many of the resolvers that the host has had stay out of the recorded flows. */
const MAX_SEEN_RESOLVERS = 256;

/** How many of sshd's former ports keep their sessions. */
const MAX_FORMER_SSH_PORTS = 8;

/** The failures after which the rules, or those of the next boot, lack a change. */
const NOT_APPLIED = "cannot update the exemptions for DNS and SSH";
const NOT_STORED = "cannot store the resolvers and the ports of sshd";

export interface HostExemptionsOptions {
  /** The texts of the three options. */
  readonly alwaysAccept: string;
  readonly alwaysSend: string;
  readonly fallbackPorts: string;
  /** The addresses in `--dns-resolvers`. */
  readonly resolvers: readonly string[];
  /** Undefined for an agent that filters nothing. It neither inspects its host nor stores anything. */
  readonly stateDir: string | undefined;
  /** True in a pod, whose resolv.conf is not its node's. */
  readonly isInPod: boolean;
  readonly log: AgentLog;
}

/** Keeps the traffic that needs no rule in line with the host's resolvers and its SSH server. */
export class HostExemptions {
  readonly alwaysAccept: readonly AlwaysAccept[];
  /** The entries of `--always-send`, without DNS. */
  readonly listedSend: readonly AlwaysAccept[];
  /** The resolvers that the host has had while this process ran. Undefined under `no-dns`. */
  readonly seenResolvers: Set<string> | undefined;
  readonly #options: HostExemptionsOptions;
  readonly #fallback: FallbackPorts;
  readonly #readSshPorts = createSshPortReader();
  readonly #links = new LinkResolvers(() => this.refresh());
  readonly #watcher = new PathWatcher(WATCHED, () => this.refresh());
  readonly #problems = new Map<string, string>();
  readonly #problemWatchers: (() => void)[] = [];
  #state: StoredExemptions = { resolvers: [], sshPorts: [], formerSshPorts: [] };
  #hasUnknownUpstreams = true;
  #written: StoredExemptions | undefined;
  #rescuePorts: readonly AlwaysAccept[] = [];
  #applied: unknown;
  #apply: (() => Promise<void>) | undefined;
  #work: Promise<void> = Promise.resolve();
  #isQueued = false;

  private constructor(options: HostExemptionsOptions) {
    this.#options = options;
    this.alwaysAccept = parseAlwaysAccept(options.alwaysAccept);
    this.listedSend = parseAlwaysSend(options.alwaysSend);
    this.#fallback = parseFallbackPorts(options.fallbackPorts);
    this.seenResolvers = exemptsDns(options.alwaysSend) ? new Set() : undefined;
  }

  /** Reads the options and the host. Rejects only with AgentError `option-invalid`. */
  static async load(options: HostExemptionsOptions): Promise<HostExemptions> {
    const exemptions = new HostExemptions(options);
    if (options.stateDir !== undefined) {
      await exemptions.#restore(options.stateDir);
      await exemptions.#read(options.stateDir);
    }
    return exemptions;
  }

  get resolvers(): readonly string[] {
    return this.#state.resolvers;
  }

  get current(): Exemptions {
    const hasDns = this.seenResolvers !== undefined;
    return {
      alwaysSend: [...(hasDns ? dnsTo(this.resolvers) : []), ...this.listedSend],
      fallback: this.#fallbackPorts().open,
      formerFallback: tcpPorts(this.#state.formerSshPorts),
      fallbackSend: hasDns && this.#hasUnknownUpstreams ? DNS.map(trafficOf) : [],
    };
  }

  /** The inbound traffic that the guests' table must leave to the host's. The same object until it changes. */
  get rescuePorts(): readonly AlwaysAccept[] {
    const next = [...this.alwaysAccept, ...parseAlwaysAccept(this.facts.fallback)];
    if (!isDeepStrictEqual(next, this.#rescuePorts)) this.#rescuePorts = next;
    return this.#rescuePorts;
  }

  /** The current lists, as the status shows them. */
  get facts(): Required<
    Pick<ReportedFacts, "always_accept" | "always_send" | "fallback" | "fallback_send">
  > {
    const { alwaysSend, fallback, fallbackSend } = this.current;
    return {
      always_accept: formatAlwaysAccept(this.alwaysAccept),
      always_send: formatAlwaysAccept(alwaysSend),
      fallback: format(fallback).join(),
      fallback_send: format(fallbackSend).join(),
    };
  }

  /** Why the rules, or those of the next boot, lack the latest change. Each `refresh` tries again. */
  get problem(): string | undefined {
    const failure = [NOT_APPLIED, NOT_STORED].find((each) => this.#problems.get(each));
    return failure && `${failure}: ${this.#problems.get(failure)}`;
  }

  /** Calls `changed` when `problem` may have changed. */
  watchProblem(changed: () => void): void {
    this.#problemWatchers.push(changed);
  }

  /** Calls `apply` after each change since `load`. After a failure, the next `refresh` calls it again. */
  follow(apply: () => Promise<void>): void {
    this.#apply = apply;
    this.#applied = [this.current, this.resolvers];
    this.refresh();
  }

  /** Reads the host again, in the background. Changes of its resolver files need no call. */
  refresh(): void {
    const { stateDir } = this.#options;
    if (stateDir === undefined || this.#apply === undefined || this.#isQueued) return;
    this.#isQueued = true;
    this.#work = this.#work.then(async () => {
      this.#isQueued = false;
      if (this.#apply === undefined) return;
      this.#watcher.renew();
      await this.#attempt(NOT_APPLIED, async () => {
        await this.#read(stateDir);
        const next = [this.current, this.resolvers];
        if (isDeepStrictEqual(next, this.#applied)) return;
        // A failure can leave part of a change in force, even if the host then returns to its former state.
        this.#applied = undefined;
        await this.#apply?.();
        this.#applied = next;
      });
    });
  }

  async stop(): Promise<void> {
    this.#apply = undefined;
    await this.#work;
    this.#watcher.close();
  }

  /** Boot rules without a record are from before an upgrade, which must not open what they closed. */
  async #restore(stateDir: string): Promise<void> {
    const stored = await readStoredExemptions(stateDir);
    this.#written = stored;
    this.#state = stored ?? this.#state;
    for (const address of this.resolvers) this.seenResolvers?.add(address);
    if (stored !== undefined && stored.limit === undefined) return;
    const open = readOpenPorts(await readFile(join(stateDir, BOOT_FILE), "utf8").catch(() => ""));
    const setting = [this.#fallback.hasSsh ? "ssh" : [], format(this.#fallback.listed)]
      .flat()
      .join();
    const limit: FallbackLimit = stored?.limit ?? { setting, open: open ?? "" };
    const holds = open !== undefined && limit.setting === setting;
    this.#state = { ...this.#state, limit: holds ? limit : undefined };
  }

  async #read(stateDir: string): Promise<void> {
    const { resolvers: given, isInPod } = this.#options;
    await this.#attempt("cannot find the ports of sshd; keeping the last known", () =>
      this.#followSshd(),
    );
    this.#links.refresh();
    const host = await readHostResolvers(given, this.#links, this.resolvers);
    this.#hasUnknownUpstreams = host.hasUnknownUpstreams || isInPod;
    this.#state = { ...this.#state, resolvers: host.addresses };
    const { seenResolvers: seen } = this;
    if (seen !== undefined && seen.size > MAX_SEEN_RESOLVERS) seen.clear();
    for (const address of host.addresses) seen?.add(address);
    this.#checkLimit();
    await this.#attempt(NOT_STORED, async () => {
      if (JSON.stringify(this.#state) === JSON.stringify(this.#written)) return;
      await writeStoredExemptions(stateDir, this.#state);
      this.#written = this.#state;
    });
  }

  /** Sessions stay on a port that sshd has left, until another program listens there. */
  async #followSshd(): Promise<void> {
    const { sshPorts: known, formerSshPorts: former } = this.#state;
    if (!this.#fallback.hasSsh) {
      this.#state = { ...this.#state, formerSshPorts: [] };
      return;
    }
    const listeners = await listTcpListeners();
    const found = await this.#readSshPorts(listeners);
    const sshPorts = found.length > 0 ? found : known;
    const { open } = this.#fallbackPorts();
    const formerSshPorts = [...former, ...known.filter((port) => covers(open, Protocol.TCP, port))]
      .filter((port) => !sshPorts.includes(port) && !listeners.some((each) => each.port === port))
      .slice(-MAX_FORMER_SSH_PORTS);
    this.#state = { ...this.#state, sshPorts, formerSshPorts };
  }

  /** Drops the limit once it withholds nothing, so that the fallback follows later changes of sshd. */
  #checkLimit(): void {
    const withheld = format(this.#fallbackPorts().withheld).join();
    const knowsSsh = !this.#fallback.hasSsh || this.#state.sshPorts.length > 0;
    if (withheld === "" && knowsSsh) this.#state = { ...this.#state, limit: undefined };
    this.#report(
      "fallback ports stay closed, because they were closed before the upgrade; to open them, change --fallback-ports",
      withheld,
    );
  }

  /** Returns the fallback, with one entry for each protocol, and what the limit takes from it. */
  #fallbackPorts(): Record<"open" | "withheld", ProtocolPorts[]> {
    const { sshPorts, limit } = this.#state;
    const ssh = tcpPorts(sshPorts.length > 0 ? sshPorts : [DEFAULT_SSH_PORT]);
    const wanted = [...(this.#fallback.hasSsh ? ssh : []), ...this.#fallback.listed];
    const permitted = parseAlwaysAccept(limit?.open ?? "any").map(trafficOf);
    const select = (isPermitted: boolean) =>
      [...new Set(wanted.map(({ protocol }) => protocol))].flatMap((protocol) => {
        const ports = distinctPortRanges([...wanted, ...permitted], protocol).filter(
          ({ start }) =>
            covers(wanted, protocol, start) && covers(permitted, protocol, start) === isPermitted,
        );
        return ports.length === 0 ? [] : { protocol, ports };
      });
    return { open: select(true), withheld: select(false) };
  }

  async #attempt(message: string, work: () => Promise<void>): Promise<void> {
    this.#report(message, await work().then(() => "", messageOf));
  }

  /** Logs a problem when it begins or changes. */
  #report(message: string, reason: string): void {
    if (reason === (this.#problems.get(message) ?? "")) return;
    if (reason !== "") this.#options.log("warn", message, { reason });
    this.#problems.set(message, reason);
    for (const changed of this.#problemWatchers) changed();
  }
}

function covers(entries: readonly ProtocolPorts[], protocol: Protocol, port: number): boolean {
  return entries.some((entry) => coversPort(entry, protocol, port));
}

function tcpPorts(ports: readonly number[]): ProtocolPorts[] {
  return ports.map((port) => ({ protocol: Protocol.TCP, ports: [{ start: port, end: port }] }));
}

function format(entries: readonly ProtocolPorts[]): string[] {
  return entries.flatMap(formatExemptTraffic);
}
