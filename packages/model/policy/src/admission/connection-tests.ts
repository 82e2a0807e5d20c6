import { LIMITS } from "../limits.ts";
import type { ConnectionTestsSpec, PartySpec } from "../model.ts";
import { parseTestTarget } from "../ports.ts";
import type { AddFinding } from "./add-finding.ts";
import { checkName, checkSelector } from "./grammar.ts";
import { checkCidr } from "./ruleset.ts";

/** Validates the structure of connection tests without running them. */
export function checkConnectionTests(
  documents: readonly ConnectionTestsSpec[],
  note: AddFinding,
): void {
  const count = countTests(documents);
  if (count > LIMITS.connectionTests) {
    const message = `there are ${count} tests in all documents, but the limit is ${LIMITS.connectionTests}`;
    note("connectionTests[0].tests", "limit", message);
  }
  documents.forEach(({ name, tests }, index) => {
    const prefix = `connectionTests[${index}]`;
    checkName(name, `${prefix}.name`, note);
    tests.forEach(({ from, to, allowed, denied }, position) => {
      const at = `${prefix}.tests[${position}]`;
      checkParty(from, `${at}.from`, note);
      if (from.domain !== undefined)
        note(`${at}.from`, "test-party", "only the destination can be a domain name");
      checkParty(to, `${at}.to`, note);
      if (allowed === undefined && (denied ?? []).length === 0) {
        const message =
          "the test checks nothing; list allowed or denied ports, or use `allowed: []`";
        note(at, "test-empty", message);
      }
      checkTargets(allowed, `${at}.allowed`, note);
      checkTargets(denied, `${at}.denied`, note);
    });
  });
}

export function countTests(documents: readonly ConnectionTestsSpec[]): number {
  return documents.reduce((sum, { tests }) => sum + tests.length, 0);
}

function checkParty({ workloads, cidr }: PartySpec, path: string, note: AddFinding): void {
  if (workloads !== undefined) checkSelector(workloads, path, note);
  if (cidr?.includes("/")) checkCidr(cidr, path, note);
}

function checkTargets(texts: readonly string[] = [], path: string, note: AddFinding): void {
  texts.forEach((text, index) => {
    if (parseTestTarget(text) !== undefined) return;
    const message = `"${text}" is not a port and protocol, such as 8444/tcp, 6000-6010/udp or icmp`;
    note(`${path}[${index}]`, "test-ports", message);
  });
}
