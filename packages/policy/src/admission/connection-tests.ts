import { LIMITS } from "../limits.ts";
import type { ConnectionTestsSpec, PartySpec } from "../model.ts";
import { parseTarget } from "../ports.ts";
import { checkName, checkSelector } from "./grammar.ts";
import type { Note } from "./note.ts";
import { checkCidr } from "./ruleset.ts";

/** Validates the structure of connection tests without running them. */
export function checkConnectionTests(documents: readonly ConnectionTestsSpec[], note: Note): void {
  const count = documents.reduce((sum, { tests }) => sum + tests.length, 0);
  if (count > LIMITS.connectionTests) {
    const message = `there are ${count} tests in all documents, allowed are ${LIMITS.connectionTests}`;
    note("connectionTests[0].tests", "limit", message);
  }
  documents.forEach(({ name, tests }, index) => {
    const prefix = `connectionTests[${index}]`;
    checkName(name, `${prefix}.name`, note);
    tests.forEach(({ from, to, allowed, denied }, position) => {
      const at = `${prefix}.tests[${position}]`;
      checkParty(from, `${at}.from`, note);
      if (to.cidr !== undefined || to.outside !== undefined) {
        const message = "rules guard workloads only; write a selector or an id";
        note(`${at}.to`, "test-party", message);
      } else checkParty(to, `${at}.to`, note);
      if (allowed === undefined && (denied ?? []).length === 0) {
        const message = "it tests nothing; write what must be allowed or denied, or `allowed: []`";
        note(at, "test-empty", message);
      }
      checkTargets(allowed, `${at}.allowed`, note);
      checkTargets(denied, `${at}.denied`, note);
    });
  });
}

function checkParty({ workloads, cidr }: PartySpec, path: string, note: Note): void {
  if (workloads !== undefined) checkSelector(workloads, path, note);
  if (cidr?.includes("/")) checkCidr(cidr, path, note);
}

function checkTargets(texts: readonly string[] = [], path: string, note: Note): void {
  texts.forEach((text, index) => {
    if (parseTarget(text) !== undefined) return;
    const message = `"${text}" is no port with its protocol; write 8444/tcp, 6000-6010/udp or icmp`;
    note(`${path}[${index}]`, "test-ports", message);
  });
}
