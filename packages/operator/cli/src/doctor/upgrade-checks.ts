/** Names the traffic that an upgrade from 0.8.0 changes. The checks also work with that release's services. */
import { OperatorError } from "@ringwall/basics";
import {
  findUpgradeChanges,
  type Operator,
  readFleet,
  type UpgradeChanges,
} from "@ringwall/client";
import { type Check, fail, warn } from "@ringwall/host-setup/check";
import { type Configuration, findVoidAllows } from "@ringwall/policy";
import type { WorkloadStatus } from "@ringwall/wire";

/** Text output names this many hosts in a check. JSON has all. */
const HOSTS_SHOWN = 20;

/** Returns no check if nothing changes. */
export async function upgradeChecks(
  operator: Operator,
  statuses: readonly WorkloadStatus[],
): Promise<Check[]> {
  const checks: Check[] = [];
  try {
    const fleet = await readFleet(operator);
    checks.push(...emptyListChecks(fleet.configuration));
    const changes = findUpgradeChanges(fleet, statuses);
    checks.push(...changes.closing.map(closingCheck), ...dnsChecks(changes));
  } catch (error) {
    if (!(error instanceof OperatorError) || error.code === "interrupted") throw error;
    checks.push(
      warn("upgrade", `not checked: ${error.message}`, "run doctor again before you upgrade"),
    );
  }
  return checks;
}

function emptyListChecks(configuration: Configuration): Check[] {
  const { rulesets, services } = findVoidAllows(configuration);
  const names = [
    ...rulesets.map((name) => `ruleset ${name}`),
    ...services.map((name) => `service ${name}`),
  ];
  if (names.length === 0) return [];
  return [
    fail(
      "empty port lists",
      `\`ports: []\` or \`types: []\` allowed everything up to 0.8.0, and allows nothing after that: ${names.join(", ")}`,
      "list the ports, or omit the key for all; do that with the old CLI, before you replace the services",
    ),
  ];
}

function closingCheck({ ports, workloads }: UpgradeChanges["closing"][number]): Check {
  return withHosts(
    "SSH after upgrade",
    `the rules will close ${ports} to some sources on`,
    workloads,
    "check that a rule lets you in before you upgrade these agents",
  );
}

function dnsChecks({ dns }: UpgradeChanges): Check[] {
  if (dns.length === 0) return [];
  return [
    withHosts(
      "DNS after upgrade",
      "DNS to anything but the host's resolvers will need an outbound rule on",
      dns,
      "if they ask other servers, allow that before you upgrade these agents",
    ),
  ];
}

function withHosts(subject: string, text: string, hosts: readonly string[], todo: string): Check {
  const check = warn(subject, `${text} ${hosts.join(", ")}`, todo);
  if (hosts.length <= HOSTS_SHOWN) return check;
  const more = `and ${hosts.length - HOSTS_SHOWN} more, which --json lists`;
  return { ...check, brief: `${text} ${hosts.slice(0, HOSTS_SHOWN).join(", ")} ${more}` };
}
