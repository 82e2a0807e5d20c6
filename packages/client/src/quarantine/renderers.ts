import type { Operator } from "../operator.ts";
import { listServices } from "../services.ts";

/** Agents cut open and forwarded connections only if the renderers are `current`. */
export type RendererSupport = "current" | "old" | "unknown";

/** A busy renderer may miss the first, short wait. */
const WAITS_MS = [500, 3000];

/** Asks whether all renderers mark a quarantine's rules. */
export async function readRendererSupport(operator: Operator): Promise<RendererSupport> {
  for (const waitMs of WAITS_MS) {
    const services = await listServices(operator, waitMs);
    const renderers = services.filter(({ service }) => service === "renderer");
    if (renderers.length === 0) continue;
    return renderers.every(({ marksQuarantines }) => marksQuarantines) ? "current" : "old";
  }
  return "unknown";
}
