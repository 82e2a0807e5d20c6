/** Finds when the verdict on a connection changes because a rule ends. */
import type { Configuration } from "@ringwall/policy";
import { memoize } from "@ringwall/wire";
import type { ConnectionQuery } from "../explain/connection-paths.ts";
import { connectionVerdict } from "../fleet/connection-verdict.ts";
import type { FleetModel } from "../fleet/fleet-model.ts";
import { type ConnectionVerdict, decidingDeadline } from "../fleet/verdict.ts";
import { afterDeadline, temporaryRules } from "./later-rules.ts";

/** A verdict that starts at a deadline. */
export interface LaterVerdict {
  readonly from: string;
  readonly verdict: ConnectionVerdict;
}

/** A question about two groups asks for the same few times again and again. */
const laterConfigurations = memoize((_: Configuration) => new Map<string, Configuration>());

/**
 * Yields the verdict after each deadline that can change it, in order. Only the end of a rule that has
 * decided can, so the deadlines of all other rules cost nothing. Throws ExplainError.
 */
export function* laterVerdicts(
  configuration: Configuration,
  fleet: FleetModel,
  asked: ConnectionQuery,
  now: ConnectionVerdict,
): Generator<LaterVerdict, void, void> {
  if (temporaryRules(configuration).length === 0) return;
  const query = { ...asked, isVerdictOnly: true };
  const known = laterConfigurations(configuration);
  for (let from = nextDeadline(now, ""); from !== undefined;) {
    const later = known.get(from) ?? afterDeadline(configuration, Date.parse(from) / 1000);
    known.set(from, later);
    const verdict = connectionVerdict(later, fleet, query);
    yield { from, verdict };
    from = nextDeadline(verdict, from);
  }
}

/** Deadlines have one format, so they sort as texts. */
function nextDeadline(verdict: ConnectionVerdict, after: string): string | undefined {
  const ofEndpoints = verdict.endpoints?.flatMap(({ expires }) => expires ?? []) ?? [];
  return [decidingDeadline(verdict) ?? "", ...ofEndpoints].sort().find((each) => each > after);
}
