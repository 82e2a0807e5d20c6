import { listServices } from "../health/services.ts";
import type { Operator } from "../operator.ts";

/** A busy renderer may miss the first, short wait. */
const WAITS_MS = [undefined, 3000];

/** True if a renderer answers. Without one, a quarantine reaches no agent. */
export async function hasRenderer(operator: Operator): Promise<boolean> {
  for (const waitMs of WAITS_MS) {
    const services = await listServices(operator, waitMs);
    if (services.some(({ service }) => service === "renderer")) return true;
  }
  return false;
}
