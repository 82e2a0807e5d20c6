import { IGNITION, inScope, plan, pull, unitsOf } from "@ringwall/declared";
import { describe, expect, it } from "vitest";
import { shapedGateways } from "./gateway-shapes.ts";
import { SECRET } from "./json-texts.ts";

/** Minimum share that a pull must keep of the units that have no secret and an allowed type. */
const LEAST_KEPT = 0.95;

describe("synthetic gateways modelled on real resource types", () => {
  it("are pulled almost completely, without secrets, and give an empty plan afterwards", () => {
    let kept = 0;
    let eligible = 0;
    const wrongly = new Set<string>();
    const reasons = new Set<string>();
    for (const { live, withSecret } of shapedGateways()) {
      const input = {
        profile: IGNITION,
        gateway: "gw1",
        environment: "prod",
        os: "linux",
      } as const;
      const pulled = pull({ ...input, live });
      const scope = inScope(live, { ...input, manifest: pulled.manifest });
      const desired = pulled.rendered.layers;
      expect(plan({ ...input, desired, live: scope.live }).hasChanges).toBe(false);
      const skipped = new Set(pulled.skipped.map(({ path }) => path));
      for (const { reason } of pulled.skipped) reasons.add(reason);
      const isDenied = (key: string) => IGNITION.denied.has(key.split("/", 2).join("/"));
      for (const key of [...unitsOf(live.core).keys()].filter((each) => !isDenied(each))) {
        const isKept = !skipped.has(key) && !skipped.has(key.split("/", 2).join("/"));
        if (withSecret.has(key)) {
          expect(isKept, key).toBe(false);
          continue;
        }
        eligible += 1;
        if (isKept) kept += 1;
        else wrongly.add(key);
      }
      for (const [path, content] of pulled.tree) expect(content.text(), path).not.toMatch(SECRET);
    }
    expect(eligible).toBeGreaterThan(17_000);
    expect(kept / eligible, [...wrongly].join("\n")).toBeGreaterThanOrEqual(LEAST_KEPT);
    expect([...reasons].sort()).toEqual(["denied_type", "embedded_secret", "not_round_trippable"]);
    // Only the two hand-made units that have no id may be skipped.
    expect(wrongly.size).toBeLessThanOrEqual(2);
  });
});
