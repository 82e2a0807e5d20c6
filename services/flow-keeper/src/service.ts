import type { ServiceMain } from "@ringwall/bus";
import { createFlowKeeper } from "./flow-keeper.ts";
import { type FlowOptions, OWN_OPTIONS } from "./options.ts";

/** The flow-keeper's service definition, used by its standalone process and by `ringwall serve`. */
export const flowKeeperService: ServiceMain<FlowOptions> = {
  service: "flow-keeper",
  description: "Stores observed traffic and checks proposed changes against it",
  own: OWN_OPTIONS,
  create: createFlowKeeper,
};
