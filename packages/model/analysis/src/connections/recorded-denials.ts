/** Finds the recorded calls of masqueraded guests that their own hosts drop for a receiver. */
import { isIpv6, packetCidr } from "@ringwall/addresses";
import {
  type Configuration,
  listeningAddresses,
  type PolicyRule,
  type WorkloadSpec,
} from "@ringwall/policy";
import { RuleTier } from "@ringwall/wire";
import { type Calls, NamedDenials } from "./named-denials.ts";
import type { RecordedCaller } from "./recorded-callers.ts";

export class RecordedDenials {
  readonly #denials: NamedDenials;
  readonly #guests: ReadonlyMap<string | undefined, readonly WorkloadSpec[]>;

  constructor(configuration: Configuration, workloads: readonly WorkloadSpec[]) {
    const hasGuests = workloads.some(({ local, privateSubnets }) => local ?? privateSubnets);
    this.#denials = new NamedDenials(configuration, hasGuests ? workloads : []);
    const publishers = workloads.filter(({ local }) => local?.publishedPorts.length);
    this.#guests = Map.groupBy(publishers, ({ host }) => host);
  }

  /** Returns the deny that covers every port that the calls may have used. */
  of(
    sender: string,
    { source, holders }: RecordedCaller,
    traffic: Omit<Calls, "version">,
  ): PolicyRule | undefined {
    if (this.#denials.sender(sender) === undefined) return undefined;
    const calls: Calls = { ...traffic, version: isIpv6(source) ? 6 : 4 };
    return holders
      .map(({ id }) => this.#at(sender, id, source, calls))
      .find((rule) => rule !== undefined);
  }

  /** At a port that leads to an enforced container, that decides after the host's admin tier. */
  #at(sender: string, id: string, address: string, calls: Calls): PolicyRule | undefined {
    const denial = (to: string, { span } = calls) => {
      const found = this.#denials.of(sender, to, { ...calls, span });
      return found.includes(undefined) ? undefined : found[0];
    };
    const own = denial(id);
    if (own?.tier === RuleTier.ADMIN) return own;
    const host = this.#denials.get(id)?.workload;
    for (const guest of this.#guests.get(id) ?? []) {
      const port = guest.local?.publishedPorts.find(
        (each) =>
          each.protocol === calls.protocol &&
          each.hostPort === calls.span.start &&
          listeningAddresses(each, host).map(packetCidr).includes(address),
      )?.port;
      if (port !== undefined && this.#denials.get(guest.id)?.mode === "enforced")
        return denial(guest.id, { ...calls, span: { start: port, end: port } });
    }
    return own;
  }
}
