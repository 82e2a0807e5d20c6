// Runs the agent as one that takes neither wide sets nor a node's routes, as the protocol allows.
import { patchSources } from "../../model/simulation/patch-sources.ts";

patchSources(
  ["takesNodeRoutes", "takesWideSets"].map((part) => ({
    file: "session/encode-guests.ts",
    find: `${part}: true,`,
    replace: `${part}: false,`,
  })),
);
await import("../../../services/agent/src/main.ts");
