import { describe } from "vitest";
import { kernelObstacle } from "../../support/kernel/obstacle.ts";

const obstacle = kernelObstacle();

/**
 * Defines a suite that needs a real kernel. If it cannot run, skips it with the reason in its name.
 */
export function kernelSuite(name: string, body: () => void): void {
  if (obstacle === undefined) describe(name, body);
  else describe.skip(`${name} (skipped: ${obstacle})`, body);
}
