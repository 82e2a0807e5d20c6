import { EnforcementMode } from "@ringwall/wire";
import type { ApplyOutcome } from "../apply.ts";
import type { BootState } from "../boot.ts";
import type { PolicyRecord } from "../record.ts";

/** What an agent knows about the rules in its host's kernel. */
export type HostRules =
  /** The agent could not read the rules that a previous process may have left. */
  | { readonly kind: "unread" }
  /** This process has installed nothing, and has found no rules that it must keep. */
  | { readonly kind: "none" }
  /** A previous process installed a policy and did not store it, so only its mode is known. */
  | { readonly kind: "inherited"; readonly mode: EnforcementMode }
  | { readonly kind: "installed"; readonly record: PolicyRecord }
  /** The kernel has `record`, or a later policy whose install failed. */
  | { readonly kind: "maybe-replaced"; readonly record: PolicyRecord }
  /** A drift check could not verify or repair `record`, so the kernel may have no rules at all. */
  | { readonly kind: "maybe-altered"; readonly record: PolicyRecord };

/** Returns the rules as they were before the boot's first install. */
export function rulesAtBoot({ record, latest = record, outcome, foundMode }: BootState): HostRules {
  if (foundMode !== undefined && foundMode !== EnforcementMode.UNSPECIFIED)
    return { kind: "inherited", mode: foundMode };
  const wasRead = latest === undefined ? foundMode !== undefined : outcome.kind !== "failed";
  return { kind: wasRead ? "none" : "unread" };
}

/**
 * Returns the rules after an apply of `record`. Only a successful install ends a doubt: a later failure
 * says nothing about an earlier one.
 */
export function rulesAfterApply(
  rules: HostRules,
  record: PolicyRecord,
  outcome: ApplyOutcome,
): HostRules {
  switch (outcome.kind) {
    case "applied":
    case "unstored":
      return { kind: "installed", record };
    case "overtaken":
      return { kind: "inherited", mode: outcome.mode };
    case "failed":
      return outcome.mayBeInForce && rules.kind === "installed"
        ? { kind: "maybe-replaced", record: rules.record }
        : rules;
    case "refused":
      return rules;
  }
}

/** Returns the rules after a drift check that could not read or repair them. */
export function rulesAfterFailedCheck(rules: HostRules): HostRules {
  const record = lastInstalled(rules);
  return record === undefined ? rules : { kind: "maybe-altered", record };
}

/** Returns the last policy that this process installed, whether or not it is still in force. */
export function lastInstalled(rules: HostRules): PolicyRecord | undefined {
  return "record" in rules ? rules.record : undefined;
}

/** True if the host may have no rules, which leaves it open to all traffic. */
export function mayBeBare({ kind }: HostRules): boolean {
  return kind === "unread" || kind === "none" || kind === "maybe-altered";
}
