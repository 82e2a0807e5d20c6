export { DEFAULT_OPTIONS, type RendererOptions } from "./options.ts";
export { createRenderer } from "./renderer.ts";
export { rendererService } from "./service.ts";
