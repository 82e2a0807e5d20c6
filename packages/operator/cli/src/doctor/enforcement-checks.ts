import {
  fileBackendText,
  NOT_ENFORCING_FIX,
  NOT_ENFORCING_REASONS,
  type NotEnforcing,
} from "@ringwall/client";
import { type Check, ok, warn } from "./check.ts";

const SUBJECT = "not enforcing";

/** Warns of agents that filter no packets. The example's agents are meant not to. */
export function enforcementChecks(agents: readonly NotEnforcing[]): Check[] {
  const hosts = fileBackendText(agents);
  const hasExample = agents.some(({ cause }) => cause === "example");
  return [
    ...(hosts === undefined ? [] : [warn(SUBJECT, hosts, NOT_ENFORCING_FIX)]),
    ...(hasExample ? [ok(SUBJECT, NOT_ENFORCING_REASONS.example)] : []),
  ];
}
