import type { Operator } from "../operator.ts";
import { listServicesWithRenderer } from "../services.ts";

/** Agents cut open and forwarded connections only if the renderers are `current`. */
export type RendererSupport = "current" | "old" | "unknown";

/** Asks whether all renderers mark a quarantine's rules. */
export async function readRendererSupport(operator: Operator): Promise<RendererSupport> {
  const services = await listServicesWithRenderer(operator);
  if (services === undefined) return "unknown";
  const renderers = services.filter(({ service }) => service === "renderer");
  return renderers.every(({ marksQuarantines }) => marksQuarantines) ? "current" : "old";
}
