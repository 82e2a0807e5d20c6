import { formatSelector } from "@ringwall/labels";
import type { Configuration, Finding, PartySpec, WorkloadSpec } from "@ringwall/policy";
import {
  type AssembledConfiguration,
  hasPorts,
  locateFindings,
  protocolText,
} from "@ringwall/policy";
import type { Callers } from "../connections/address-classes.ts";
import { explainConnection } from "../explain/explain-connection.ts";
import { type AlwaysAcceptPorts, type FailedTest, failedTests } from "./failed-tests.ts";

/** Maximum number of findings that name the responsible rule, which is slow on a large fleet. */
const MAX_EXPLAINED = 20;

/**
 * Runs the connection tests and returns failures as findings with file and line. Failures that the
 * change did not cause are warnings: those that also occur with `before`, and tests that matched no
 * workload from the start. Ports in `alwaysAccept` are open to every address.
 */
export function testFindings(
  { configuration, sources }: AssembledConfiguration,
  workloads: readonly WorkloadSpec[],
  before?: Configuration,
  alwaysAccept: AlwaysAcceptPorts = new Map(),
): Finding[] {
  const enforced = workloads.map((each) => ({ ...each, enforced: true }));
  const failures = failedTests(configuration, workloads, before, alwaysAccept);
  const findings = failures.map((failed, at): Finding => {
    const path = `connectionTests[${failed.document}].tests[${failed.test}].${failed.path}`;
    const why =
      alwaysAcceptReason(alwaysAccept, failed) ??
      (at < MAX_EXPLAINED ? reasonOf(configuration, enforced, failed) : "");
    const message = `${describeFailure(configuration, workloads, failed)}${why}`;
    return { path, rule: "test-failed", message, ...(failed.isNew ? {} : { warning: true }) };
  });
  return locateFindings(findings, sources);
}

function describeFailure(
  configuration: Configuration,
  workloads: readonly WorkloadSpec[],
  { document, test, path, connection }: FailedTest,
): string {
  const spec = configuration.connectionTests?.[document]?.tests[test];
  if (connection === undefined) {
    const party = partyText((path === "from" ? spec?.from : spec?.to) ?? {});
    return `no workload matches ${party}, so nothing is tested`;
  }
  const { callers, called, protocol, port } = connection;
  const names = new Map(
    workloads.flatMap(({ id, addresses }) => addresses.map((each) => [each, id] as const)),
  );
  const from = [
    ...callers.addresses.map((each) => names.get(each) ?? each),
    ...callers.prefixes.map(({ prefix }) => prefix),
  ];
  const target = hasPorts(protocol) ? `${port}/${protocolText(protocol)}` : protocolText(protocol);
  const verb = path.startsWith("allowed[") ? "does not pass" : "passes";
  return `${target} ${verb} from ${summarizeNames(from)} to ${summarizeNames(called)}`;
}

/** Names the agent's setting as the cause, if the port that passes is an always-accept port. */
function alwaysAcceptReason(
  alwaysAccept: AlwaysAcceptPorts,
  { connection }: FailedTest,
): string | undefined {
  if (connection === undefined) return undefined;
  const { called, protocol, port } = connection;
  const [to = ""] = called;
  const isOpen = alwaysAccept
    .get(to)
    ?.some((each) => each.protocol === protocol && each.start <= port && port <= each.end);
  return isOpen === true ? `: it is an always-accept port of ${to}` : undefined;
}

/** Names the rule that allows the connection, or the closest rule if the connection is denied. */
function reasonOf(
  configuration: Configuration,
  workloads: readonly WorkloadSpec[],
  { path, connection }: FailedTest,
): string {
  const from = connection && sampleOf(connection.callers);
  const to = connection?.called[0];
  if (from === undefined || to === undefined) return "";
  const { port, protocol } = connection ?? { port: 0, protocol: 0 };
  const explained = explainConnection(configuration, workloads, from, to, port, protocol);
  const isMeant = explained.allowed === !path.startsWith("allowed[");
  return isMeant ? `: ${explained.reason.replace(/^denied: /, "")}` : "";
}

/**
 * Picks a sample source address. For a prefix this is its first address, which may lie in an
 * excluded part, so `reasonOf` checks the verdict.
 */
function sampleOf({ addresses, prefixes }: Callers): string | undefined {
  return addresses[0] ?? prefixes[0]?.prefix.replace(/\/\d+$/, "");
}

function partyText({ workloads, workload, cidr, outside }: PartySpec): string {
  if (workloads !== undefined) return formatSelector(workloads);
  return workload ?? cidr ?? (outside === true ? "outside" : "named");
}

function summarizeNames(names: readonly string[]): string {
  const [first = "nobody"] = names;
  return names.length > 1 ? `${first} and ${names.length - 1} more` : first;
}
