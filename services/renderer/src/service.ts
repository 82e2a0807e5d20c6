import type { ServiceMain } from "@ringwall/bus";
import { OWN_OPTIONS, type RendererFlags } from "./options.ts";
import { createRenderer } from "./renderer.ts";

/** The renderer as a service: what its own process and `ringwall serve` run. */
export const rendererService: ServiceMain<RendererFlags> = {
  service: "renderer",
  description: "Renders the configuration and the registry into bodies",
  own: OWN_OPTIONS,
  create: createRenderer,
};
