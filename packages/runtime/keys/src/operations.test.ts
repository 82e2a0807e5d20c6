import { CALLS, type CallName } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { hasFlag, matches, OPERATIONS, PERSON_ROLES, requiresSignature } from "./operations.ts";
import { roles } from "./roles.ts";

const ROLES = roles("rw");
const NAMES = Object.keys(CALLS) as CallName[]; // The keys of CALLS define that type.

function permits(patterns: readonly string[], subject: string): boolean {
  return patterns.some((pattern) => matches(pattern, subject));
}

function subjectOf(name: CallName): string {
  return hasFlag(name, "partitioned") ? `${name}.0` : name;
}

describe("the table of operations", () => {
  it("agrees with CALLS and the NATS permissions on who may call each operation", () => {
    for (const name of NAMES) {
      const subject = `rw.api.${subjectOf(name)}`;
      const least = CALLS[name].places.includes("api")
        ? PERSON_ROLES.find((role) => permits(ROLES[role].publish, subject))
        : "internal";
      expect(least, name).toBe(OPERATIONS[name].role);
    }
  });

  it("names a service that may subscribe to each operation", () => {
    for (const name of NAMES) {
      const { service } = OPERATIONS[name];
      const { subscribe } = ROLES[service === "all" ? "renderer" : service];
      for (const place of CALLS[name].places) {
        expect(permits(subscribe, `rw.${place}.${subjectOf(name)}`), name).toBe(true);
      }
    }
  });

  it("opens only reads to the console, and signs and audits people's writes", () => {
    for (const name of NAMES) {
      const { role, effect } = OPERATIONS[name];
      if (role === "internal" || effect !== "read") {
        expect(hasFlag(name, "console"), name).toBe(false);
      }
      if (role === "internal") continue;
      if (effect !== "read") expect(requiresSignature(subjectOf(name)), name).toBe(true);
      expect(hasFlag(name, "audited"), name).toBe(effect === "write");
    }
  });

  it("requires a signature for privileged reads and unknown subjects", () => {
    expect(["config.tree", "status.list", "watch.credit.x"].some(requiresSignature)).toBe(false);
    expect(["audit.list", "token.list", "config", ""].every(requiresSignature)).toBe(true);
  });

  it("keeps join tokens, revocations and previews from the console, although they are reads", () => {
    const reads = ["token.list", "agent.revocations", "workload.translate"];
    expect(reads.filter((name) => hasFlag(name, "console"))).toEqual([]);
  });

  it("gives an unknown name no flag", () => {
    expect(["", "constructor", "flow.*"].some((name) => hasFlag(name, "console"))).toBe(false);
  });
});
