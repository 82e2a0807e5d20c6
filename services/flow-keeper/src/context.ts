import type { ServiceContext } from "@ringwall/bus";
import type { FlowOptions } from "./options.ts";

/** What every part of the flow-keeper works with. */
export type FlowContext = ServiceContext<FlowOptions>;
