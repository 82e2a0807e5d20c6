import type { ModeName } from "@ringwall/policy";
import { EnforcementMode } from "@ringwall/wire";

/** Maps each mode name to its protobuf enum value. */
export const MODES: Readonly<Record<ModeName, EnforcementMode>> = {
  visibility: EnforcementMode.VISIBILITY,
  simulation: EnforcementMode.SIMULATION,
  enforced: EnforcementMode.ENFORCED,
};
