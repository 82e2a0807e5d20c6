/** Replaces the quarantines in a body. It works on manifests, so no set has to be read. */
import { resemblesForensicsRule } from "@ringwall/policy";
import { authoredIdOf, compareText, quarantineRole } from "@ringwall/rendered";
import { type BodyManifest, type OrderedRuleManifest, toHex } from "@ringwall/wire";

/** The quarantines that currently apply to a workload. */
export class QuarantineRules {
  readonly #mode: BodyManifest["mode"];
  readonly #rules: readonly OrderedRuleManifest[];
  /** Without a role's prefix, which a stored body may lack. */
  readonly #authoredIds: ReadonlySet<string>;
  /** Ids of the guardrails that resemble a forensics rule. */
  readonly #guardrails: ReadonlySet<string>;

  /** The arguments are those of `Engine.quarantinePart`. */
  constructor(part: BodyManifest, ids: readonly string[]) {
    const own = new Set(ids);
    this.#mode = part.mode;
    this.#rules = part.orderedRules.filter((rule) => own.has(idOf(rule)));
    this.#authoredIds = new Set(ids.map(authoredIdOf));
    this.#guardrails = new Set(part.orderedRules.map(idOf).filter((id) => !own.has(id)));
  }

  /** True if the workload itself is quarantined. */
  get isolates(): boolean {
    return isolates(this.#rules);
  }

  /** Returns a body without the rules of any quarantine, current or released. */
  removeFrom(body: BodyManifest): BodyManifest {
    const removed = new Set(this.#quarantinesOf(body));
    return { ...body, orderedRules: body.orderedRules.filter((rule) => !removed.has(rule)) };
  }

  /**
   * Adds the rules to `base`, which has none. It takes the current mode if the workload is
   * quarantined, or was in `last`.
   */
  addTo(base: BodyManifest, last: BodyManifest): BodyManifest {
    const orderedRules = [...base.orderedRules, ...this.#rules].sort((a, b) =>
      compareText(idOf(a), idOf(b)),
    );
    const mode = this.isolates || isolates(last.orderedRules) ? this.#mode : base.mode;
    return { ...base, mode, orderedRules };
  }

  /** True if a quarantine in `last` has been released or changed. */
  supersedes(last: BodyManifest): boolean {
    const describe = (rule: OrderedRuleManifest) =>
      `${idOf(rule)} ${toHex(rule.match?.peers ?? new Uint8Array())}`;
    const current = new Set(this.#rules.map(describe));
    return this.#quarantinesOf(last).some((rule) => !current.has(describe(rule)));
  }

  /** Taking a deleted guardrail for a forensics rule is safe: removing an allow rule opens nothing. */
  #quarantinesOf({ orderedRules }: BodyManifest): OrderedRuleManifest[] {
    const hasRole = (rule: OrderedRuleManifest) => quarantineRole({ id: idOf(rule) }) !== undefined;
    const hasDenials = orderedRules.some(hasRole);
    return orderedRules.filter((rule) => {
      if (hasRole(rule) || this.#authoredIds.has(authoredIdOf(idOf(rule)))) return true;
      const isForensics = hasDenials && resemblesForensicsRule(rule, rule.match?.protocol);
      return isForensics && !this.#guardrails.has(idOf(rule));
    });
  }
}

function isolates(rules: readonly OrderedRuleManifest[]): boolean {
  return rules.some((rule) => quarantineRole({ id: idOf(rule) }) === "self");
}

function idOf({ match }: OrderedRuleManifest): string {
  return match?.id ?? "";
}
