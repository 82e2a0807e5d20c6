// Runs the agent as one that supports only schema level 1, as the protocol allows.
import { patchSources } from "../../model/simulation/patch-sources.ts";

patchSources([
  {
    file: "session/encode-up.ts",
    find: "schemaLevel: DEADLINES_LEVEL,",
    replace: "schemaLevel: 1,",
  },
]);
await import("../../../services/agent/src/main.ts");
