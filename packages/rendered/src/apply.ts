import type {
  DeltaChange,
  EndpointChange,
  EnforcementMode,
  OrderedRule,
  OutboundRoute,
  PeerChange,
  PolicyDelta,
  ResolvedRule,
  WorkloadPolicy,
} from "@ringwall/wire";
import type { Canonical } from "./brand.ts";
import {
  canonical,
  canonicalOrderedRule,
  canonicalRoute,
  canonicalRule,
  type PolicyInput,
  policyOf,
  withEndpoints,
  withPeers,
} from "./canonical.ts";
import { RenderedError } from "./errors.ts";
import { matchOf, orderedRuleId } from "./ordered-rule.ts";
import { Overlay } from "./overlay.ts";
import { noteDifference } from "./set-difference.ts";
import { endpointSet, peerSet, union, without } from "./sets.ts";
import { wellFormed } from "./well-formed.ts";

/** Set size from which recording a delta's changes is far cheaper than diffing the sets later. */
const MANY_PEERS = 2000;

/** The working state of a policy while a delta is applied. */
interface Edit {
  mode: EnforcementMode;
  readonly rules: Overlay<Canonical<ResolvedRule>>;
  readonly orderedRules: Overlay<Canonical<OrderedRule>>;
  readonly routes: Overlay<Canonical<OutboundRoute>>;
  /** The large peer set changed last, and the peers that consecutive changes to it have named. */
  changed: Readonly<Record<"from" | "to" | "named", Canonical<string[]>>> | undefined;
}

type Combine = typeof union;

/**
 * Applies a delta to a base policy and returns the canonical result. The result has the delta's
 * target version, which need not be higher. Changes are normalised and applied in order. Removing
 * something that does not exist is not an error. The base is never modified, even on failure.
 *
 * @throws RenderedError `base-mismatch` (checked first); otherwise `unknown-rule`, `unknown-route`
 * or `malformed-change`, with the index of the first change that fails.
 */
export function apply(
  base: PolicyInput | undefined,
  delta: PolicyDelta,
): Canonical<WorkloadPolicy> {
  const start = canonical(base);
  if (start.version !== delta.fromVersion) {
    throw new RenderedError(
      "base-mismatch",
      `delta starts at version ${delta.fromVersion}, the base is version ${start.version}: ` +
        "ask for a snapshot",
    );
  }
  const edit: Edit = {
    mode: start.mode,
    changed: undefined,
    // The rules and routes of a canonical policy are canonical.
    rules: new Overlay(start.inboundRules as Canonical<ResolvedRule>[], (rule) => rule.ruleId),
    orderedRules: new Overlay(start.orderedRules as Canonical<OrderedRule>[], orderedRuleId),
    routes: new Overlay(
      start.outboundRoutes as Canonical<OutboundRoute>[],
      (route) => route.outbound,
    ),
  };
  delta.changes.forEach((change, index) => {
    applyChange(edit, change, index);
  });
  return policyOf({
    version: delta.toVersion,
    mode: edit.mode,
    rules: edit.rules.result(),
    orderedRules: edit.orderedRules.result(),
    routes: edit.routes.result(),
  });
}

function applyChange(edit: Edit, { change }: DeltaChange, index: number): void {
  switch (change.case) {
    case "setMode":
      edit.mode = change.value;
      return;
    case "upsertRule":
      edit.rules.put(canonicalRule(change.value));
      edit.orderedRules.remove(wellFormed(change.value.ruleId));
      return;
    case "upsertOrderedRule":
      upsertOrderedRule(edit, change.value, index);
      return;
    case "removeRuleId":
      edit.rules.remove(wellFormed(change.value));
      edit.orderedRules.remove(wellFormed(change.value));
      return;
    case "addPeers":
      changePeers(edit, change.value, index, union);
      return;
    case "removePeers":
      changePeers(edit, change.value, index, without);
      return;
    case "upsertRoute":
      edit.routes.put(canonicalRoute(change.value));
      return;
    case "removeOutbound":
      edit.routes.remove(wellFormed(change.value));
      return;
    case "addEndpoints":
      changeEndpoints(edit, change.value, index, union);
      return;
    case "removeEndpoints":
      changeEndpoints(edit, change.value, index, without);
      return;
    default:
      // Also reached for a variant from a newer schema, which the decoder leaves unset.
      throw new RenderedError(
        "malformed-change",
        `change ${index} has no variant that this build knows: ask for a snapshot`,
      );
  }
}

function upsertOrderedRule(edit: Edit, rule: OrderedRule, index: number): void {
  try {
    edit.orderedRules.put(canonicalOrderedRule(rule));
  } catch (cause) {
    if (!(cause instanceof RenderedError)) throw cause;
    throw new RenderedError("malformed-change", `change ${index}: ${cause.message}`, { cause });
  }
  edit.rules.remove(wellFormed(orderedRuleId(rule)));
}

function changePeers(edit: Edit, change: PeerChange, index: number, combine: Combine): void {
  const id = wellFormed(change.ruleId);
  const ordered = edit.orderedRules.get(id);
  const rule = ordered === undefined ? edit.rules.get(id) : canonicalRule(matchOf(ordered));
  if (rule === undefined) {
    throw new RenderedError(
      "unknown-rule",
      `change ${index} names rule "${id}", which the policy does not have: ask for a snapshot`,
    );
  }
  const before = peerSet(rule.peerCidrs);
  const peers = peerSet(change.peerCidrs);
  const after = combine(before, peers, "peers");
  if (after === before) return;
  const match = withPeers(rule, after);
  if (ordered === undefined) edit.rules.put(match);
  else edit.orderedRules.put(canonicalOrderedRule({ ...ordered, match }));
  if (before.length < MANY_PEERS) return;
  const { from, named } =
    edit.changed?.to === before ? edit.changed : { from: before, named: peers };
  edit.changed = { from, to: after, named: union(named, peers, "peers") };
  noteDifference(from, after, edit.changed.named);
}

function changeEndpoints(
  edit: Edit,
  change: EndpointChange,
  index: number,
  combine: Combine,
): void {
  const outbound = wellFormed(change.outbound);
  const key = wellFormed(change.splitKey);
  const route = edit.routes.get(outbound);
  const split = route?.splits.find((candidate) => candidate.key === key);
  if (route === undefined || split === undefined) {
    throw new RenderedError(
      "unknown-route",
      `change ${index} names split "${key}" of the route to "${outbound}", ` +
        "which the policy does not have: ask for a snapshot",
    );
  }
  const before = endpointSet(split.endpoints);
  const after = combine(before, endpointSet(change.endpoints), "endpoints");
  if (after !== before) edit.routes.put(withEndpoints(route, key, after));
}
