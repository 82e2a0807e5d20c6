// Runs the agent as one that does not take a node's routes, as the protocol allows.
import { patchSources } from "../../model/simulation/patch-sources.ts";

patchSources([
  {
    file: "session/encode-guests.ts",
    find: "takesNodeRoutes: true,",
    replace: "takesNodeRoutes: false,",
  },
]);
await import("../../../services/agent/src/main.ts");
