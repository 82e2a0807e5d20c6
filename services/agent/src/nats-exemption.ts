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
  #resolvers: readonly string[] = [];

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

  /**
   * Applies the exemption to a backend, now and on every change. Rules that an earlier process left
   * in force may name another user or other ports.
   */
  async attach(backend: EnforcementBackend): Promise<void> {
    this.#backends.push(backend);
    await this.#apply(backend);
  }

  /** Exempts the ports of comma-separated server URLs. Invalid URLs are reported on connecting. */
  async allow(urls: string): Promise<void> {
    const known = this.#ports.size;
    for (const port of serverPorts(urls)) this.#ports.add(port);
    if (this.#ports.size === known) return;
    await Promise.all(this.#backends.map((backend) => this.#apply(backend)));
  }

  /** Exempts the agent's lookups at these resolvers instead of the former ones. */
  async useResolvers(resolvers: readonly string[]): Promise<void> {
    if (resolvers.join() === this.#resolvers.join()) return;
    this.#resolvers = resolvers;
    await Promise.all(this.#backends.map((backend) => this.#apply(backend)));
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

  async #apply(backend: EnforcementBackend): Promise<void> {
    try {
      await backend.exemptAgent?.(this.traffic);
    } catch (error) {
      const reason = messageOf(error);
      this.#log.warn({ reason }, "cannot exempt the NATS ports from the outbound rules");
    }
  }
}
