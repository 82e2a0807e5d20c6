import type { ServiceMain } from "@ringwall/bus";
import { OWN_OPTIONS, type RendererFlags } from "./options.ts";
import { createRenderer } from "./renderer.ts";

/** The renderer's service definition, used by its standalone process and by `ringwall serve`. */
export const rendererService: ServiceMain<RendererFlags> = {
  service: "renderer",
  description: "Renders the configuration and the registry into workload policies",
  own: OWN_OPTIONS,
  create: createRenderer,
};
