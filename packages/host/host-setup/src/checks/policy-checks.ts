/** Checks this host's stored policy: its backend, other firewalls in its way, and what its routes and its rules by interface and name need. */

import { matchesInterface } from "@ringwall/addresses";
import { ANY_WORKLOAD, FileStore } from "@ringwall/agent";
import { count, OperatorError } from "@ringwall/basics";
import type { HostNetwork } from "@ringwall/host-network";
import { ownRoutes } from "@ringwall/rendered";
import { EnforcementMode } from "@ringwall/wire";
import type { Variables } from "../agent-settings.ts";
import { readNamesView } from "../running-agent.ts";
import { isOnlyInFile, patternsIn } from "../stored-policy.ts";
import { type Check, fail, listed, ok, warn } from "./check.ts";
import { readInputChecks } from "./input-check.ts";
import { readResolverChecks } from "./resolver-check.ts";
import { timestampChecks } from "./timestamp-check.ts";

const NAMES = "domain names";

/** Rates a policy that the agent has only written to a file, as the catalogue of problems does. */
export type FileBackendChecks = (isEnforced: boolean) => readonly Check[];

/** Returns no check for an enforcing host that uses neither kind of rule. */
export async function policyChecks(
  environment: Variables,
  stateDir: string,
  network: HostNetwork,
  fileBackendChecks: FileBackendChecks,
): Promise<Check[]> {
  // Another check reports a state directory that cannot be used.
  const stored = await new FileStore(ANY_WORKLOAD, stateDir).load().catch(() => undefined);
  const record = stored?.record;
  const { interfaces, domains } = patternsIn(record?.policy);
  const isInFile = record !== undefined && (await isOnlyInFile({ stateDir }, record));
  const isEnforced = record?.policy.mode === EnforcementMode.ENFORCED;
  return [
    ...(isInFile ? fileBackendChecks(isEnforced) : []),
    ...interfaceChecks(interfaces, network.names),
    ...(record ? await readResolverChecks(environment, record.policy, network) : []),
    ...(record ? await readInputChecks(record.policy, network) : []),
    ...(await timestampChecks(record ? ownRoutes(record.policy) : [])),
    ...(await nameChecks(environment, domains.length > 0)),
  ];
}

function interfaceChecks(patterns: readonly string[], present: readonly string[]): Check[] {
  if (patterns.length === 0) return [];
  const missing = patterns.filter((each) => !present.some((name) => matchesInterface(each, name)));
  if (missing.length === 0) return [ok("interfaces", listed(patterns))];
  const todo = "rules admit nothing through a missing interface; create it, or correct the rule";
  return [warn("interfaces", `this host has no ${listed(missing)}`, todo)];
}

async function nameChecks(environment: Variables, hasDomains: boolean): Promise<Check[]> {
  const view = await readNamesView(environment, "summary");
  if (view instanceof OperatorError) {
    return hasDomains ? [warn(NAMES, view.message, view.details.hint ?? "")] : [];
  }
  const { problem, observes, counts, resolvers } = view;
  if (problem !== "") {
    const todo =
      "new addresses stay closed, and the agent retries; see docs/policies/domain-names.md";
    return [fail(NAMES, `not learned: ${problem}`, todo)];
  }
  if (view.resolverProblem)
    return [warn(NAMES, view.resolverProblem, "name the servers in --dns-resolvers, without auto")];
  if (counts.answers > 0) {
    return [ok(NAMES, `${count(counts.answers, "answer")} from ${listed(resolvers)}`)];
  }
  if (!hasDomains && !observes) return [];
  const todo =
    "if programs ask another resolver, add it to --dns-resolvers; encrypted DNS opens nothing";
  return [warn(NAMES, `no answer from ${listed(resolvers)} since the agent started`, todo)];
}
