/** The denials that a masqueraded guest's host applies on behalf of the workloads that the guest calls. */
import { matches } from "@ringwall/labels";
import {
  type Configuration,
  denialAt,
  type EffectiveWorkload,
  effectiveWorkloads,
  isMachineGuest,
  type MaskedSender,
  mayBeMasqueraded,
  namesWorkloads,
  type PolicyRule,
  type PortSpan,
  type RulesetSpec,
  rulesetCompiler,
  rulesForSender,
  rulesUpToDenials,
  siteOf,
  type WorkloadSpec,
} from "@ringwall/policy";
import { distinctPortRanges, distinctProtocols } from "@ringwall/rendered/decide";
import { memoize, type Protocol, RuleTier } from "@ringwall/wire";

/** Calls to one address. The port is one of `span`. */
export interface Calls {
  readonly version: 4 | 6;
  readonly protocol: Protocol;
  readonly span: PortSpan;
}

const compiled = memoize((configuration: Configuration) => {
  const compiler = rulesetCompiler(configuration);
  const tiered = configuration.rulesets.filter(({ tier }) => tier !== undefined);
  return { ...compiler, tiered, denials: tiered.flatMap(compiler.compile).filter(namesWorkloads) };
});

/** True if any deny of a configuration has a selector among its sources. */
export function hasNamedDenials(configuration: Configuration): boolean {
  return compiled(configuration).denials.length > 0;
}

/** Returns the masqueraded guests whose hosts drop some call after a change that they did not drop before. */
export function newlyDeniedGuests(
  before: Configuration,
  after: Configuration,
  workloads: readonly WorkloadSpec[],
): string[] {
  const guests = hasNamedDenials(after) ? workloads.filter(isMachineGuest) : [];
  if (guests.length === 0) return [];
  const [then, now] = [new NamedDenials(before, workloads), new NamedDenials(after, workloads)];
  const senders = guests.filter(({ id }) => now.sender(id));
  const alike = Map.groupBy(
    senders.length === 0 ? [] : workloads,
    ({ id }) => `${then.keyOf(id)} ${now.keyOf(id)}`,
  );
  const isNewlyDenied = (from: string, to: string, version: 4 | 6) => {
    const [older, newer] = [then.between(from, to, version), now.between(from, to, version)];
    const both = newer.some(namesWorkloads) ? [...older, ...newer] : [];
    return distinctProtocols(both).some((protocol) =>
      distinctPortRanges(both, protocol).some(
        ({ start }) => denialAt(newer, protocol, start) && !denialAt(older, protocol, start),
      ),
    );
  };
  return senders.flatMap(({ id, host }) => {
    const receivers = [...alike.values()].flatMap(
      (some) => some.find((each) => siteOf(each) !== host) ?? [],
    );
    return receivers.some((to) => isNewlyDenied(id, to.id, 4) || isNewlyDenied(id, to.id, 6))
      ? id
      : [];
  });
}

/** Answers for the workloads that it is given. They must include the hosts of their guests. */
export class NamedDenials {
  readonly #configuration: Configuration;
  readonly #members: ReadonlyMap<string, EffectiveWorkload>;
  readonly #rulesOf = memoize(({ labels }: EffectiveWorkload) => {
    const { compile, tiered } = compiled(this.#configuration);
    const selects = ({ scope }: RulesetSpec) => matches(scope, labels);
    const rules = tiered.filter(selects).flatMap(compile);
    const last = rulesUpToDenials(rules).at(-1);
    // Ordinary rulesets are many, and matter only in that they hide the later tiers.
    const all =
      last && last.tier !== RuleTier.ADMIN
        ? this.#configuration.rulesets.filter(selects).flatMap(compile)
        : rules;
    return rulesUpToDenials(all);
  });

  constructor(configuration: Configuration, workloads: readonly WorkloadSpec[]) {
    this.#configuration = configuration;
    const members = hasNamedDenials(configuration)
      ? effectiveWorkloads(configuration, workloads)
      : [];
    this.#members = new Map(members.map((member) => [member.workload.id, member]));
  }

  get(id: string): EffectiveWorkload | undefined {
    return this.#members.get(id);
  }

  /** Returns a guest that may be masqueraded, if some deny names it. */
  sender(id: string): MaskedSender | undefined {
    const guest = this.#members.get(id);
    const host = this.#members.get(guest?.workload.host ?? "");
    if (guest === undefined || !mayBeMasqueraded(guest.workload, host?.workload)) return undefined;
    const { labels, workload } = guest;
    const sender = { labels, hostLabels: host?.labels, addresses: workload.addresses };
    const { denials, addressGroups } = compiled(this.#configuration);
    return rulesForSender(denials, sender, 4, addressGroups).length > 0 ? sender : undefined;
  }

  /** Returns the receivers' rules from which a guest's rules of the receiver tier are made. */
  rulesConcerning(id: string): PolicyRule[] {
    if (this.sender(id) === undefined) return [];
    const lists = Array.from(this.#members.keys(), (to) => this.between(id, to, 4));
    return lists.flatMap((rules) => rules.slice(0, rules.findLastIndex(namesWorkloads) + 1));
  }

  /** Returns the deny, or undefined, for each range of the ports that the rules tell apart. */
  of(from: string, to: string, { version, protocol, span }: Calls): (PolicyRule | undefined)[] {
    const rules = this.between(from, to, version);
    return distinctPortRanges(rules, protocol)
      .filter(({ start, end }) => start <= span.end && end >= span.start)
      .map(({ start }) => denialAt(rules, protocol, start));
  }

  /** Returns a text that is equal for receivers that deny the same. */
  keyOf(id: string): string {
    const receiver = this.#members.get(id);
    return receiver?.mode === "enforced"
      ? this.#rulesOf(receiver)
          .map((rule) => rule.id)
          .join()
      : "";
  }

  /** Returns a receiver's `rulesForSender`, if the guest's host applies them. */
  between(from: string, to: string, version: 4 | 6): PolicyRule[] {
    const [sender, receiver] = [this.sender(from), this.#members.get(to)];
    if (sender === undefined || receiver?.mode !== "enforced") return [];
    if (siteOf(receiver.workload) === this.#members.get(from)?.workload.host) return [];
    const { addressGroups } = compiled(this.#configuration);
    return rulesForSender(this.#rulesOf(receiver), sender, version, addressGroups);
  }
}
