import { describe, expect, it } from "vitest";
import { admit } from "../admission/admit.ts";
import type { Configuration } from "../model.ts";
import { QUARANTINE_LABEL } from "./labels.ts";
import { findQuarantines, quarantineKey, quarantineRulesets } from "./rulesets.ts";

const EMPTY: Configuration = {
  rulesets: [],
  services: [],
  addressGroups: [],
  routes: [],
  inventory: [],
};

describe("quarantine documents", () => {
  it.each(["web-1", "_odd-", "___", "x".repeat(42), "x".repeat(64)])(
    "are admitted and read back for the workload %s",
    (workload) => {
      const quarantine = {
        workload,
        addresses: ["10.0.0.1/32", "fd00::1/128"],
        allowedPrefixes: ["10.9.0.0/24"],
        allowedWorkloads: ["lab-1"],
      };
      const labels = { [QUARANTINE_LABEL]: quarantineKey(workload) };
      const configuration = {
        ...EMPTY,
        rulesets: quarantineRulesets(quarantine),
        inventory: [{ name: "own", workload, labels }],
      };
      expect(admit(configuration)).toEqual([]);
      expect(findQuarantines(configuration)).toMatchObject([quarantine]);
    },
  );

  it("do not include an ordinary ruleset with a similar name", () => {
    const ruleset = { name: "quarantine.web-1", scope: { app: ["a"] }, rules: [] };
    expect(findQuarantines({ ...EMPTY, rulesets: [ruleset] })).toEqual([]);
  });
});
