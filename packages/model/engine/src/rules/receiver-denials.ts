import { isIpv6, packetCidr } from "@ringwall/addresses";
import {
  CLOSED_IN,
  isMachineGuest,
  listeningAddresses,
  type MaskedSender,
  mayBeMasqueraded,
  type PolicyRule,
  rulesForSender,
  rulesUpToDenials,
  type WorkloadSpec,
} from "@ringwall/policy";
import { memoize, RuleAction, RuleTier } from "@ringwall/wire";
import type { LabelIndex } from "../labels/label-index.ts";
import type { PeerSources } from "../peers/peer-sources.ts";
import { getOrInsert } from "../store/get-or-insert.ts";
import type { StringInterner } from "../store/string-interner.ts";
import { YieldBudget } from "../store/yield-budget.ts";
import type { Fleet } from "../workloads/fleet.ts";
import type { Roles } from "../workloads/roles.ts";
import type { Site, Sites } from "../workloads/sites.ts";
import {
  ownSiteRule,
  type ReceiverRule,
  receiverRules,
  type Socket,
  type Target,
} from "./receiver-rules.ts";
import type { RuleList, RuleLists } from "./rule-lists.ts";
import { type CompiledRule, type Ruleset, renderedRuleId } from "./ruleset.ts";
import type { RulesetStore } from "./ruleset-store.ts";

/** Workloads between two yields. */
const PER_STEP = 2_000;

interface ReceiverDenialsDeps {
  readonly fleet: Fleet;
  readonly labels: LabelIndex;
  readonly lists: RuleLists;
  readonly roles: Roles;
  readonly rulesetStore: RulesetStore;
  readonly sites: Sites;
  readonly sources: PeerSources;
  readonly texts: StringInterner;
}

/** A masqueraded guest that some deny selects. */
interface Sender extends MaskedSender {
  readonly workload: number;
  readonly site: Site;
}

/** A list's `rulesUpToDenials`. The key is equal for equal rules. */
const denyingRules = memoize(({ rulesets }: RuleList) => {
  const tiered = rulesets.filter((each) => each.tiered.length > 0);
  const closing = rulesets.some(({ closesInbound }) => closesInbound) ? [CLOSED_IN] : [];
  return {
    rules: rulesUpToDenials([...tiered.flatMap((each) => each.tiered), ...closing]),
    key: `${tiered.map(({ index }) => index)} ${closing.length}`,
  };
});

/**
 * Gives each masqueraded guest a ruleset with what enforced workloads on other hosts deny it by name. All are
 * derived again after any change that may concern one. That costs nothing without such guests or denials.
 */
export class ReceiverDenials {
  readonly #deps: ReceiverDenialsDeps;
  #ofGuest = new Map<number, Ruleset>();
  #byContent = new Map<string, Ruleset>();
  #isStale = false;

  constructor(deps: ReceiverDenialsDeps) {
    this.#deps = deps;
  }

  of(workload: number): Ruleset | undefined {
    return this.#ofGuest.size === 0 ? undefined : this.#ofGuest.get(workload);
  }

  /** Takes a workload with its label set, before and after a change. */
  touch(spec: WorkloadSpec | undefined, set: number): void {
    if (this.#isStale || spec === undefined || set < 0) return;
    const { labels, rulesetStore, sites } = this.#deps;
    this.#isStale =
      isMachineGuest(spec) ||
      sites.has(spec.id) ||
      [...rulesetStore.denying].some(({ scope }) => labels.matches(scope, set));
  }

  touchAll(): void {
    this.#isStale = true;
  }

  /** Returns the guests whose ruleset has changed. The rule lists must be up to date. */
  *update(): Generator<void, readonly number[]> {
    if (!this.#isStale) return [];
    this.#isStale = false;
    const [before, former] = [this.#ofGuest, this.#byContent];
    this.#ofGuest = new Map();
    this.#byContent = new Map();
    const senders = this.#deps.rulesetStore.denying.size === 0 ? [] : yield* this.#senders();
    if (senders.length > 0) yield* this.#derive(senders, yield* this.#targets(), former);
    for (const [key, ruleset] of former) {
      if (!this.#byContent.has(key)) this.#deps.rulesetStore.retire(ruleset);
    }
    const guests = [...before.keys(), ...this.#ofGuest.keys()];
    return guests.filter((guest) => before.get(guest) !== this.#ofGuest.get(guest));
  }

  *#senders(): Generator<void, Sender[]> {
    const { fleet, labels, roles, rulesetStore, sites, sources } = this.#deps;
    const selectors = new Set<number>();
    for (const { rules } of rulesetStore.denying) {
      for (const { source, ordering } of rules) {
        if (ordering?.action !== RuleAction.DENY) continue;
        for (let at = sources.termCount(source) - 1; at >= 0; at--)
          selectors.add(sources.selectorAt(source, at));
      }
    }
    const isNamed = (set: number) => {
      for (let at = labels.selectorCount(set) - 1; at >= 0; at--)
        if (selectors.has(labels.selectorAt(set, at))) return true;
      return false;
    };
    const senders: Sender[] = [];
    const pause = new YieldBudget(PER_STEP);
    for (const site of sites.all()) {
      if (pause.isDue(site.guests.size)) yield;
      const host = fleet.findSpec(site.id);
      const hostLabels = host && roles.labelsOf(fleet.find(site.id));
      for (const workload of site.guests) {
        const spec = fleet.get(workload);
        if (!spec || !isNamed(roles.sets.of(workload)) || !mayBeMasqueraded(spec, host)) continue;
        const { addresses } = spec;
        senders.push({ workload, site, addresses, labels: roles.labelsOf(workload), hostLabels });
      }
    }
    return senders;
  }

  *#targets(): Generator<void, Target[]> {
    const { fleet, labels, lists, roles, rulesetStore, sites, texts } = this.#deps;
    const sets = new Set<number>();
    for (const { scope } of rulesetStore.denying) {
      for (let at = labels.setCount(scope) - 1; at >= 0; at--) sets.add(labels.setAt(scope, at));
    }
    const targets = new Map<string, Target>();
    const pause = new YieldBudget(PER_STEP);
    for (const set of sets) {
      if (roles.sets.count(set) === 0) continue;
      const { rules, key } = denyingRules(lists.of(set));
      const add = (address: string, through?: Socket, published: readonly Socket[] = []) => {
        const version = isIpv6(address) ? 6 : 4;
        const ports = through || published.length > 0 ? JSON.stringify([through, published]) : "";
        const create = (): Target => ({ rules, version, through, published, addresses: [] });
        getOrInsert(targets, `${key} ${version} ${ports}`, create).addresses.push(address);
      };
      const hasLaterTiers = rules.some(({ tier }) => tier !== RuleTier.ADMIN);
      for (let at = rules.length === 0 ? -1 : roles.sets.count(set) - 1; at >= 0; at--) {
        if (pause.isDue(1)) yield;
        const workload = roles.sets.at(set, at);
        if (roles.modeOf(workload) !== "enforced") continue;
        const inner = hasLaterTiers ? sites.guestsOf(fleet.name(workload)) : [];
        const published = inner.flatMap((guest) =>
          roles.modeOf(guest) === "enforced" ? this.#socketsOf(guest) : [],
        );
        for (let index = fleet.addressCount(workload) - 1; index >= 0; index--) {
          const text = fleet.addressAt(workload, index);
          if (sites.hides(workload, text, true)) continue;
          const address = texts.text(text);
          const here = published.flatMap(([each, socket]) => (each === address ? socket : []));
          add(address, undefined, here);
        }
        for (const [address, socket] of this.#socketsOf(workload)) add(address, socket);
      }
    }
    return [...targets.values()];
  }

  /** Returns a container's published ports, each with an address of its host. */
  #socketsOf(workload: number): (readonly [address: string, Socket])[] {
    const { fleet } = this.#deps;
    const { local, host = "" } = fleet.get(workload) ?? {};
    return (local?.publishedPorts ?? []).flatMap((published) => {
      const { protocol, hostPort, port } = published;
      return listeningAddresses(published, fleet.findSpec(host)).map(
        (address) => [packetCidr(address), { protocol, hostPort, port }] as const,
      );
    });
  }

  *#derive(
    senders: readonly Sender[],
    targets: readonly Target[],
    former: ReadonlyMap<string, Ruleset>,
  ): Generator<void, void> {
    const { rulesetStore, sources } = this.#deps;
    const groups = rulesetStore.addressGroups;
    const all = [...new Set(targets.flatMap(({ rules }) => rules))];
    const numbers = new Map<PolicyRule, number>(all.map((rule, at) => [rule, at]));
    const byMatches = new Map<string, readonly ReceiverRule[]>();
    const compiled = new Map<ReceiverRule, CompiledRule>();
    const compile = (each: ReceiverRule) =>
      getOrInsert(compiled, each, ({ rule, addresses }) => {
        const peers = Array.from(addresses, (cidr) => ({ cidr }));
        return { ...rule, source: sources.hold(peers, "plain") };
      });
    const ownAddresses = memoize((site: Site) => this.#addressesOn(site));
    const pause = new YieldBudget(PER_STEP);
    for (const sender of senders) {
      if (pause.isDue(1 + all.length)) yield;
      const [v4 = [], v6 = []] = ([4, 6] as const).map((version) =>
        rulesForSender(all, sender, version, groups),
      );
      const key = [v4, v6].map((rules) => rules.map((rule) => numbers.get(rule))).join(" ");
      const common = getOrInsert(byMatches, key, () =>
        receiverRules(targets, ({ rules, version }) =>
          rules.filter((rule) => (version === 4 ? v4 : v6).includes(rule)),
        ),
      );
      if (common.length === 0) continue;
      const rules = withoutOwnSite(common, ownAddresses(sender.site)).map(compile);
      if (rules.length === 0) continue;
      const content = rules
        .map((rule) => `${renderedRuleId(rule)} ${rule.source}`)
        .sort()
        .join();
      const create = () => former.get(content) ?? rulesetStore.adopt(rules);
      this.#ofGuest.set(sender.workload, getOrInsert(this.#byContent, content, create));
    }
    for (const { source } of compiled.values()) sources.release(source);
  }

  /** Returns the addresses that a guest calls without leaving its host. */
  #addressesOn(site: Site): Set<string> {
    const { fleet, sites, texts } = this.#deps;
    const own = [...sites.takenOn(site, true, false).keys(), ...site.visible.keys()];
    const ofHost = fleet.findSpec(site.id)?.addresses ?? [];
    return new Set([...own.map((text) => texts.text(text)), ...ofHost.map(packetCidr)]);
  }
}

/** Spares a site's addresses with a rule of their own, so that all sites share the large sets. */
function withoutOwnSite(rules: readonly ReceiverRule[], own: ReadonlySet<string>): ReceiverRule[] {
  const kept = rules.filter(
    ({ addresses }) => addresses.size > own.size || [...addresses].some((each) => !own.has(each)),
  );
  const denials = kept.filter(({ rule }) => rule.ordering?.action === RuleAction.DENY);
  if (denials.length === 0) return [];
  const spared = new Set(
    denials.flatMap(({ addresses }) => [...own].filter((each) => addresses.has(each))),
  );
  return spared.size === 0 ? kept : [ownSiteRule(spared), ...kept];
}
