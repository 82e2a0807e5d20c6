import { messageOf } from "@ringwall/basics";
import { interfaceAddresses, NetworkReader } from "@ringwall/host-network";
import { formatExemptTraffic } from "@ringwall/rendered";
import type { WorkloadPolicy } from "@ringwall/wire";
import { readGeneration } from "../netlink/requests.ts";
import {
  describeChain,
  findBlockedTraffic,
  INBOUND_HOOKS,
  mayDropInput,
} from "./blocked-traffic.ts";
import type { FirewallHook } from "./firewall-rules.ts";
import { findLegacyTables, listFirewalls } from "./read-firewalls.ts";
import { surveyTables } from "./survey-tables.ts";

export interface OtherFirewallWatcherOptions {
  /** The nft binary. */
  readonly nft: string;
  /** Returns the policy in force. */
  readonly policy: () => WorkloadPolicy | undefined;
  /** Gets the fact `other_firewall` whenever it changes. It starts empty. */
  readonly changed: (fact: string) => void;
  readonly warn: (message: string) => void;
}

const POLL_MS = 30_000;
/** Nothing shows that legacy rules, a route or a failed listing have changed, so those are read at this interval. */
const REFRESH_MS = 600_000;
const LISTING_MS = 5000;
/** Enough for about 10,000 chains on the host, and 2,000 rules or 40,000 elements in a table. */
const MAX_DUMP_BYTES = 1 << 20;
/** About 50 ms, in which the agent does nothing else. */
const MAX_STEPS = 150_000;
const MAX_FACT_LENGTH = 1024;

/**
 * Reports the traffic that the policy allows and another firewall of this network namespace drops.
 *
 * It polls the kernel's count of transactions, because a listener for events would slow down every large load.
 * After a transaction it reads the other tables over netlink, and only if they differ does it start a program.
 */
export class OtherFirewallWatcher {
  readonly #options: OtherFirewallWatcherOptions;
  #timer: NodeJS.Timeout | undefined;
  #isStopped = false;
  #generation: number | undefined;
  #version: string | undefined;
  #hooks: readonly FirewallHook[] = [];
  #hasTooManyChains = false;
  #refreshAtMs = 0;
  /** The policy for which `#fact` is current. */
  #evaluated: WorkloadPolicy | undefined;
  #fact = "";
  #failures = 0;

  constructor(options: OtherFirewallWatcherOptions) {
    this.#options = options;
    void this.#poll();
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
  }

  async #poll(): Promise<void> {
    try {
      await this.#update();
      this.#failures = 0;
    } catch (thrown) {
      // Another program may have deleted a table between two dumps, so only a second failure counts.
      this.#failures += 1;
      if (this.#failures === 2) {
        this.#options.warn(`cannot read the host's other firewalls: ${messageOf(thrown)}`);
        this.#report("");
      }
      this.#evaluated = undefined;
      this.#generation = undefined;
    }
    if (this.#isStopped) return;
    this.#timer = setTimeout(() => void this.#poll(), POLL_MS).unref();
  }

  async #update(): Promise<void> {
    const policy = this.#options.policy();
    if (policy === undefined) return;
    await this.#readHooks();
    if (policy === this.#evaluated) return;
    const entries = this.#hooks.some(mayDropInput) ? await this.#findEntries(policy) : [];
    this.#evaluated = policy;
    let length = 0;
    const fitting = entries.filter((entry) => {
      length += entry.length + 1;
      return length <= MAX_FACT_LENGTH;
    });
    this.#report(fitting.join());
  }

  async #findEntries(policy: WorkloadPolicy): Promise<string[]> {
    const { routes } = await new NetworkReader().read();
    const host = { routes, addresses: interfaceAddresses() };
    return findBlockedTraffic(policy, this.#hooks, host, MAX_STEPS).flatMap(({ hook, traffic }) =>
      formatExemptTraffic(traffic).map((text) => `${text} ${describeChain(hook)}`),
    );
  }

  async #readHooks(): Promise<void> {
    const { nft } = this.#options;
    const isDue = performance.now() >= this.#refreshAtMs;
    if (!isDue && this.#hasTooManyChains) return;
    const generation = await readGeneration([nft]);
    if (!isDue && generation !== undefined && generation === this.#generation) return;
    const survey = await surveyTables(undefined, INBOUND_HOOKS, MAX_DUMP_BYTES);
    this.#hasTooManyChains = survey === undefined;
    const legacy = await findLegacyTables(INBOUND_HOOKS);
    const isUncertain = legacy.length > 0 || this.#hooks.some(({ isUnread }) => isUnread);
    if (survey?.version !== this.#version || (isDue && isUncertain)) {
      const { tables = [] } = survey ?? {};
      const hasInput =
        legacy.some(({ name }) => name === "filter") ||
        tables.some(({ hooks }) => hooks.values().some((hook) => hook === "input"));
      // Behind NAT rules that are too large to read, any port may be translated.
      const hasUnknownNat = tables.some(
        ({ hooks, excess }) => excess === "rules" && hooks.values().some((hook) => hook === "dnat"),
      );
      const isUseful = survey !== undefined && hasInput && !hasUnknownNat;
      const options = { nft, timeoutMs: LISTING_MS };
      this.#hooks = isUseful ? await listFirewalls(tables, legacy, options) : [];
      this.#version = survey?.version;
      this.#evaluated = undefined;
    }
    this.#generation = generation;
    if (!isDue) return;
    this.#refreshAtMs = performance.now() + REFRESH_MS;
    this.#evaluated = undefined;
  }

  #report(fact: string): void {
    if (fact === this.#fact || this.#isStopped) return;
    this.#fact = fact;
    this.#options.changed(fact);
  }
}
