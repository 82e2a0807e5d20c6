import type { ServiceContext } from "@ringwall/bus";
import type { RendererOptions } from "./options.ts";

/** What every part of the renderer works with. */
export type RendererContext = ServiceContext<RendererOptions>;
