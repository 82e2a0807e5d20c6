import { selectorTerms } from "@ringwall/labels";
import type { SelectorSpec, WorkloadRole } from "@ringwall/policy";
import { exemptionsKey, type HostExemptions } from "./exemption-rules.ts";

type Labels = Readonly<Record<string, string>>;

/** An equivalence class of workloads: their selector-relevant labels before and after a change. */
export interface Profile {
  readonly before: Labels;
  readonly after: Labels;
  /** True on a side where no document admits these container guests, so that they count as expired. */
  readonly isWithdrawn: { readonly before: boolean; readonly after: boolean };
  readonly isChanged: boolean;
  /** True for guests, if the rules tell them from hosts. */
  readonly isGuest: boolean;
  /** What their hosts pass without a rule, if the analysis considers that. */
  readonly exemptions: HostExemptions | undefined;
}

/** A fleet's profiles (`list`) and the profile index of each workload (`of`). */
export interface Profiles {
  readonly list: readonly Profile[];
  readonly of: readonly number[];
}

/**
 * Groups workloads into profiles, ignoring labels whose keys occur in none of the selectors. With
 * `byEnforcement`, the workloads of a profile are also all enforced or all not, on each side.
 */
export function profilesOf(
  selectors: readonly SelectorSpec[],
  before: readonly WorkloadRole[],
  after: readonly WorkloadRole[],
  byEnforcement: boolean,
  isGuest: (at: number) => boolean,
  exemptionsOf: (at: number) => HostExemptions | undefined,
): Profiles {
  const keys = [...new Set(selectors.flatMap(selectorTerms).map(({ key }) => key))].sort();
  const positions = new Map<string, number>();
  const list: Profile[] = [];
  const of = after.map(({ labels, mode }, at) => {
    const [older, newer] = [pickLabels(before[at]?.labels ?? {}, keys), pickLabels(labels, keys)];
    const isWithdrawn = {
      before: before[at]?.isWithdrawn === true,
      after: after[at]?.isWithdrawn === true,
    };
    const olderText = `${JSON.stringify(older)}${isWithdrawn.before}`;
    const newerText = `${JSON.stringify(newer)}${isWithdrawn.after}`;
    const modes = byEnforcement ? `${before[at]?.mode === "enforced"}${mode === "enforced"}` : "";
    const exemptions = exemptionsOf(at);
    const exempt = exemptions
      ? `${exemptionsKey(exemptions.inbound)}|${exemptionsKey(exemptions.outbound)}`
      : "|";
    const key = `${olderText}${newerText}${modes}${isGuest(at)}${exempt}`;
    const known = positions.get(key);
    if (known !== undefined) return known;
    positions.set(key, list.length);
    list.push({
      before: older,
      after: newer,
      isWithdrawn,
      isChanged: olderText !== newerText,
      isGuest: isGuest(at),
      exemptions,
    });
    return list.length - 1;
  });
  return { list, of };
}

function pickLabels(labels: Labels, keys: readonly string[]): Labels {
  const present = keys.filter((key) => Object.hasOwn(labels, key));
  return Object.fromEntries(present.map((key) => [key, labels[key] ?? ""]));
}
