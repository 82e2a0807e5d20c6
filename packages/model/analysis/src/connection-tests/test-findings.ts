import { EVERY_PREFIX } from "@ringwall/addresses";
import { abbreviateList, count } from "@ringwall/basics";
import { formatSelector } from "@ringwall/labels";
import type {
  Configuration,
  ConnectionTestSpec,
  Finding,
  PartySpec,
  RuleSpec,
  WorkloadSpec,
} from "@ringwall/policy";
import {
  type AssembledConfiguration,
  DOMAIN_PREFIX,
  expiringRules,
  isEnded,
  locateFindings,
  parseNamedDestination,
  visibleAddresses,
} from "@ringwall/policy";
import { deadlineText } from "@ringwall/rendered/decide";
import { icmpTypesOfPorts, Protocol, protocolHasPorts, protocolName } from "@ringwall/wire";
import { type Callers, hostRoute } from "../connections/address-classes.ts";
import { ANY_PATTERN } from "../connections/conditions.ts";
import { temporaryRules, withoutEnd } from "../deadlines/later-rules.ts";
import type { ConnectionQuery } from "../explain/connection-paths.ts";
import { ExplainError, explainConnection } from "../explain/explain-connection.ts";
import { ruleLabel } from "../explain/explanation.ts";
import { exemptionText } from "../explain/reasons.ts";
import { connectionVerdict } from "../fleet/connection-verdict.ts";
import { type FleetModel, RULES_ONLY } from "../fleet/fleet-model.ts";
import { unpublishedText } from "../fleet/published-ports.ts";
import { cutOffText } from "../fleet/quarantine-effects.ts";
import { askRules } from "../fleet/question.ts";
import { masqueradeText } from "../fleet/source-nat.ts";
import type { ConnectionVerdict } from "../fleet/verdict.ts";
import { type FailedTest, failedTests } from "./failed-tests.ts";
import { narrowToTests } from "./passes-tests.ts";
import { assertionKey, failsAtSomeDeadline, laterFailures } from "./test-deadlines.ts";
import type { TestPart } from "./test-part.ts";
import { isAddressParty } from "./test-parties.ts";

/** Maximum number of findings that name the responsible rule, which is slow on a large fleet. */
const MAX_EXPLAINED = 20;

/**
 * Runs the connection tests and returns failures as findings with file and line. Failures that the
 * change did not cause are warnings: those that also occur with `before`, and tests that matched no
 * workload from the start. `failedTests` describes the other parameters.
 */
export function testFindings(
  tree: AssembledConfiguration,
  workloads: readonly WorkloadSpec[],
  before?: Configuration,
  model: FleetModel = RULES_ONLY,
): Finding[] {
  return toFindings(
    tree,
    workloads,
    model,
    failedTests(tree.configuration, workloads, before, model),
  );
}

/**
 * Like `testFindings`, but a denial also fails if no end is known to enforce it. `unenforced` has the
 * workloads that cause such failures.
 */
export function liveTestFindings(
  tree: AssembledConfiguration,
  model: FleetModel,
): { readonly findings: Finding[]; readonly unenforced: string[] } {
  const { workloads } = model;
  const failures = failedTests(tree.configuration, workloads, undefined, model, true);
  const unenforced = new Set(failures.flatMap((each) => [...(each.unenforced?.keys() ?? [])]));
  return {
    findings: toFindings(tree, workloads, model, failures),
    unenforced: [...unenforced].sort(),
  };
}

/**
 * Like `testFindings` by the rules alone, but a test that fails only because a rule has ended is a warning.
 * Time alone must not make a repo invalid.
 */
export function lintTestFindings(
  tree: AssembledConfiguration,
  workloads: readonly WorkloadSpec[],
): Finding[] {
  const { configuration } = tree;
  const failures = failedTests(configuration, workloads);
  const revive = (rules: readonly RuleSpec[]) => rules.map(withoutEnd);
  const rulesets = configuration.rulesets.map((spec) => ({
    ...spec,
    ...(spec.rules && { rules: revive(spec.rules) }),
    ...(spec.outbound && { outbound: revive(spec.outbound) }),
  }));
  const isTimed =
    failures.length > 0 && expiringRules(configuration).some(({ rule }) => isEnded(rule));
  const always = isTimed ? failedTests({ ...configuration, rulesets }, workloads) : failures;
  const keys = new Set(always.map(assertionKey));
  const classified = failures.map((each) => ({ ...each, isNew: keys.has(assertionKey(each)) }));
  return toFindings(tree, workloads, RULES_ONLY, classified);
}

/**
 * Returns a warning for each assertion that holds now, but only until a deadline. `failedTests` describes
 * the parameters. Throws FleetTooLargeError.
 */
export function testDeadlineFindings(
  { configuration, sources }: AssembledConfiguration,
  workloads: readonly WorkloadSpec[],
  model: FleetModel = RULES_ONLY,
  needsEnforcement = false,
): Finding[] {
  if (!configuration.connectionTests?.length || temporaryRules(configuration).length === 0)
    return [];
  const runOn = (fleet: readonly WorkloadSpec[]) => (later: Configuration) =>
    failedTests(later, fleet, undefined, model, needsEnforcement);
  const narrowed = model === RULES_ONLY ? narrowToTests(configuration, workloads) : undefined;
  // What passes in the smaller fleet passes in the whole one, so that is asked only about a failure.
  if (narrowed !== undefined && !failsAtSomeDeadline(narrowed[0], runOn(narrowed[1]))) return [];
  const narrow = (some: Configuration) => (narrowed && narrowToTests(some, workloads)?.[0]) ?? some;
  const findings = laterFailures(configuration, runOn(workloads), narrow).map(
    (failed): Finding => ({
      path: assertionKey(failed),
      rule: "test-expires",
      message: `passes only until ${deadlineText(failed.fromUnixS)}; then ${describeFailure(configuration, workloads, failed)}`,
      warning: true,
    }),
  );
  return locateFindings(findings, sources);
}

function toFindings(
  { configuration, sources }: AssembledConfiguration,
  workloads: readonly WorkloadSpec[],
  model: FleetModel,
  failures: readonly FailedTest[],
): Finding[] {
  const enforced = workloads.map((each) => ({ ...each, enforced: true }));
  const findings = failures.map((failed, at): Finding => {
    const path = assertionKey(failed);
    const why =
      enforcementReason(failed) ??
      unpublishedReason(model, failed) ??
      guestReason(configuration, model, failed) ??
      ownHostReason(model, failed) ??
      (at < MAX_EXPLAINED ? reasonOf(configuration, enforced, failed, model) : "");
    const message = `${describeFailure(configuration, workloads, failed)}${why}`;
    return { path, rule: "test-failed", message, ...(failed.isNew ? {} : { warning: true }) };
  });
  return locateFindings(findings, sources);
}

function describeFailure(
  configuration: Configuration,
  workloads: readonly WorkloadSpec[],
  { document, test, part, connection, cause }: FailedTest,
): string {
  const spec = configuration.connectionTests?.[document]?.tests[test];
  if (connection === undefined) {
    const party = (part.kind === "from" ? spec?.from : spec?.to) ?? {};
    return part.kind === "to" && isAddressParty(party)
      ? `no source has the IP version of ${partyText(party)}, so nothing is tested`
      : `no workload matches ${partyText(party)}, so nothing is tested${part.kind === "to" ? domainHint(party) : ""}`;
  }
  const { callers, guests = [], called, destinations = [], name, protocol, port } = connection;
  const names = new Map(
    workloads.flatMap((spec) => visibleAddresses(spec).map((each) => [each, spec.id] as const)),
  );
  const named = new Set(guests);
  const local = new Set(
    workloads.flatMap(({ id, local }) => (named.has(id) && local?.addresses) || []),
  );
  const from = cause?.sources ?? [
    ...guests,
    ...callers.addresses.flatMap((each) => (local.has(each) ? [] : (names.get(each) ?? each))),
    ...callers.prefixes.map(({ prefix }) => prefix),
  ];
  const prefixes = destinations.map(({ prefix }) => prefix);
  const isAnywhere = prefixes.some((prefix) => EVERY_PREFIX.includes(prefix));
  const where = isAnywhere ? "" : ` if its address is in ${summarizeNames(prefixes)}`;
  const to = spec?.to.domain === undefined ? [...prefixes, ...called] : [`${name}${where}`];
  const target = targetText(protocol, port, assertionOf(spec, part));
  if (name === ANY_PATTERN)
    return `${target} may pass from ${summarizeNames(from)} to ${partyText(spec?.to ?? {})} by a domain name`;
  const passes =
    cause?.kind === "not-filtered" || cause?.kind === "not-enforced" ? "may pass" : "passes";
  const verb = part.kind === "allowed" ? "does not pass" : passes;
  return `${target} ${verb} from ${summarizeNames(from)} to ${summarizeNames(to)}`;
}

/** Returns the target that an assertion such as `denied[1]` names. */
function assertionOf(spec: ConnectionTestSpec | undefined, part: TestPart): string {
  return "index" in part ? (spec?.[part.kind]?.[part.index] ?? "") : "";
}

function targetText(protocol: Protocol, port: number, assertion: string): string {
  if (protocol === Protocol.ANY) return "a protocol that no rule names";
  if (protocol === Protocol.ICMP && assertion.includes("/")) return assertion.trim();
  return protocolHasPorts(protocol) ? `${port}/${protocolName(protocol)}` : protocolName(protocol);
}

/** Says why the first workload that should deny the connection does not, and how many there are. */
function enforcementReason({ unenforced }: FailedTest): string | undefined {
  if (unenforced === undefined) return undefined;
  const [reason] = unenforced.values();
  const verb = unenforced.size === 1 ? "enforces its" : "enforce their";
  return `: ${reason}; the test passes once ${count(unenforced.size, "workload")} ${verb} rules`;
}

/** Names the cause if the first caller is on another host than a container that lacks a published port. */
function unpublishedReason(
  fleet: FleetModel,
  { connection, cause, part }: FailedTest,
): string | undefined {
  const called = fleet.records.get(connection?.called[0] ?? "");
  if (connection === undefined || part.kind !== "allowed" || !called?.container) return undefined;
  const { callers, guests } = connection;
  const caller = fleet.recordOf((cause?.sources ?? guests ?? callers.addresses)[0] ?? "");
  const isNear = (caller?.host || caller?.id) === called.host;
  const isOpen =
    called.localAddresses.length === 0 ||
    fleet.socketsTo(called.host, called.id, connection).length > 0;
  return isNear || isOpen ? undefined : `: ${unpublishedText(called.host, called.id)}`;
}

/** Says what happens to the packets of the first guest, if that is why a test fails. */
function guestReason(
  configuration: Configuration,
  fleet: FleetModel,
  { connection, cause, part }: FailedTest,
): string | undefined {
  if (connection === undefined || cause === undefined) return undefined;
  const { callers, called, protocol, port } = connection;
  const [to = ""] = called;
  const guest = cause.sources?.[0] ?? to;
  const host = fleet.hosts.get(guest) ?? "";
  if (cause.kind === "not-filtered") return `: ${fleet.guests.get(guest)?.problem?.message}`;
  if (cause.kind === "host-quarantined") return `: ${cutOffText(host, guest)}`;
  const why = `: ${masqueradeText(host, guest, to)}`;
  if (part.kind === "allowed") {
    const { deniedBy, cause: text } = denialOf(configuration, fleet, {
      from: guest,
      to,
      protocol,
      port,
    });
    return deniedBy?.rule === undefined ? why : `: ${text}`;
  }
  const addresses = callers.addresses
    .filter((each) => fleet.find(each).some(({ id }) => id === host))
    .flatMap((each) => hostRoute(each) ?? []);
  const query = { from: guest, to, protocol, port, source: { addresses } };
  const [rule] = askRules({ configuration, fleet, ...query }).rules;
  return rule === undefined ? why : `${why}, which ${ruleLabel(rule)} lets in`;
}

function denialOf(
  configuration: Configuration,
  fleet: FleetModel,
  query: ConnectionQuery,
): Pick<ConnectionVerdict, "deniedBy" | "cause"> {
  try {
    return connectionVerdict(configuration, fleet, query);
  } catch (error) {
    if (error instanceof ExplainError) return {};
    throw error;
  }
}

/** Names the cause if the first caller is the host of the first destination. */
function ownHostReason(model: FleetModel, { connection, part }: FailedTest): string | undefined {
  if (connection === undefined || part.kind === "allowed") return undefined;
  const { callers, called } = connection;
  const [to = ""] = called;
  const isOwn = model.find(callers.addresses[0] ?? "").some(({ id }) => id === model.hosts.get(to));
  return isOwn ? ": a guest's own host always reaches it" : undefined;
}

/** Names the rule that decides the connection, or the closest rule if none does. */
function reasonOf(
  configuration: Configuration,
  workloads: readonly WorkloadSpec[],
  { part, connection }: FailedTest,
  { exemptions }: FleetModel,
): string {
  if (connection === undefined) return "";
  const { callers, called, destinations = [], name, port, protocol } = connection;
  const from = connection.guests?.[0] ?? sampleOf(callers);
  const isName = name !== undefined && name !== ANY_PATTERN;
  const to = isName ? `${DOMAIN_PREFIX}${name}` : (destinations[0]?.prefix ?? called[0]);
  if (from === undefined || to === undefined) return "";
  const icmpTypes = icmpTypesOfPorts([{ start: port, end: port }]);
  // Type 0 of IPv4 is the first port of a range, which may have been meant for an IPv6 source.
  const options = {
    exemptions,
    ...(port === 0 && from.includes(":") ? {} : { icmpTypes }),
    ...(name !== undefined && { names: [name] }),
    ...(isName && { destination: { addresses: destinations.map(({ prefix }) => prefix) } }),
  };
  try {
    const explained = explainConnection(
      configuration,
      workloads,
      from,
      to,
      port,
      protocol,
      options,
    );
    if (explained.allowed === (part.kind === "allowed")) return "";
    if (!explained.allowed) return `: ${explained.cause}`;
    // A rule that allows the connection too is the lesser cause, as removing it would not help.
    const exempted = explained.exempted?.at(-1);
    return `: ${exempted === undefined ? explained.reason : exemptionText(exempted)}`;
  } catch (error) {
    // The samples may not form a connection, such as two addresses outside the fleet.
    if (error instanceof ExplainError) return "";
    throw error;
  }
}

/**
 * Picks a sample source address. For a prefix this is its first address, which may lie in an
 * excluded part, so `reasonOf` checks the verdict.
 */
function sampleOf({ addresses, prefixes }: Callers): string | undefined {
  return addresses[0] ?? prefixes[0]?.prefix.replace(/\/\d+$/, "");
}

/** In a test, `{ domain: NAME }` selects by label, although it is a name among a rule's peers. */
function domainHint({ workloads }: PartySpec): string {
  const name = parseNamedDestination(workloads?.domain?.[0] ?? "");
  return name === undefined ? "" : `; for a domain name, write ${DOMAIN_PREFIX}${name}`;
}

function partyText({ workloads, workload, cidr, domain, outside }: PartySpec): string {
  if (workloads !== undefined) return formatSelector(workloads);
  return workload ?? cidr ?? domain ?? (outside === true ? "outside" : "named");
}

function summarizeNames(names: readonly string[]): string {
  return names.length === 0 ? "nobody" : abbreviateList(names, 1);
}
