import {
  type AgentTraffic,
  agentExemptions,
  type EnforcementBackend,
  formatAlwaysAccept,
} from "@ringwall/agent";
import { messageOf } from "@ringwall/basics";
import { type Bus, type BusLog, serverPorts } from "@ringwall/bus";

/**
 * Keeps the NATS servers reachable for this process under any outbound rules. The set of ports only
 * grows while the process runs, because the client may return to any server that it has known.
 */
export class NatsExemption {
  readonly #uid = process.geteuid?.() ?? 0;
  readonly #ports = new Set<number>();
  readonly #backends: EnforcementBackend[] = [];
  readonly #log: BusLog;
  readonly #watchers: (() => void)[] = [];
  #resolvers: readonly string[] = [];
  #problem: string | undefined;

  constructor(log: BusLog) {
    this.#log = log;
  }

  get traffic(): AgentTraffic {
    return { uid: this.#uid, ports: [...this.#ports], resolvers: this.#resolvers };
  }

  /** The exempt traffic as the status shows it, such as `tcp/4222,udp/53@10.0.0.53/32`. */
  get fact(): string {
    return formatAlwaysAccept(agentExemptions(this.traffic));
  }

  /** Why the rules in force lack the latest change. */
  get problem(): string | undefined {
    return this.#problem;
  }

  /** Calls `changed` when `problem` changes. */
  watchProblem(changed: () => void): void {
    this.#watchers.push(changed);
  }

  /** Applies the latest change again if it has failed. */
  async retry(): Promise<void> {
    if (this.#problem !== undefined) await this.#apply();
  }

  /**
   * Applies the exemption to a backend, now and on every change. Rules that an earlier process left
   * in force may name another user or other ports.
   */
  async attach(backend: EnforcementBackend): Promise<void> {
    this.#backends.push(backend);
    await this.#apply([backend]);
  }

  /** Exempts the ports of comma-separated server URLs. Invalid URLs are reported on connecting. */
  async allow(urls: string): Promise<void> {
    const known = this.#ports.size;
    for (const port of serverPorts(urls)) this.#ports.add(port);
    if (this.#ports.size === known) return;
    await this.#apply();
  }

  /** Exempts the agent's lookups at these resolvers instead of the former ones. */
  async useResolvers(resolvers: readonly string[]): Promise<void> {
    if (resolvers.join() === this.#resolvers.join()) return;
    this.#resolvers = resolvers;
    await this.#apply();
  }

  /** Exempts the servers that a connection's cluster announces, now and until it closes. */
  async follow({ nc }: Bus): Promise<void> {
    const watch = async () => {
      for await (const status of nc.status()) {
        if (status.type === "update") await this.allow(status.added?.join(",") ?? "");
      }
    };
    void watch();
    await this.allow(nc.info?.connect_urls?.join(",") ?? "");
  }

  async #apply(backends = this.#backends): Promise<void> {
    const problem = await Promise.all(
      backends.map((each) => each.exemptAgent?.(this.traffic)),
    ).then(
      () => undefined,
      (error: unknown) => `cannot exempt the agent's own traffic: ${messageOf(error)}`,
    );
    if (problem === this.#problem) return;
    this.#problem = problem;
    if (problem !== undefined) this.#log.warn({}, problem);
    for (const changed of this.#watchers) changed();
  }
}
