import { expect, it } from "vitest";
import { Estate } from "../../support/scale/estate.ts";
import { measure } from "../../support/scale/measure.ts";
import { readSettings } from "../../support/scale/settings.ts";

it.skipIf(process.getuid?.() !== 0)(
  "a restart with 10,000 pods and a twentieth of a core for each service loses no lease and no change",
  { timeout: 1_200_000 },
  async () => {
    const settings = { ...readSettings({}), steps: ["restart"] as const, cpuLimit: 0.05 };
    // `measure` throws for a lost lease, a node that is taken for silent, or a wrong rule.
    const figures = await measure(new Estate(10_000), settings);
    expect(figures.get("after a restart (s)")?.has("a second pod is replaced")).toBe(true);
  },
);
