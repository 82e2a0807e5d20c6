import type { GuestSurvey } from "@ringwall/guest-tables";

/** Returns the survey of a host on which nothing falls short. */
export function idleSurvey(): GuestSurvey {
  return {
    findGaps: async () => new Map(),
    findMasquerades: async () => new Map(),
    findLocalities: async (addresses) => new Map(addresses.map((each) => [each, "visible"])),
    findForeignNetworks: async () => [],
    findDrops: async () => [],
    hasPort: async () => false,
    isPortOfNone: async () => false,
    hairpinProblem: undefined,
    learningBridges: [],
    unlistedNeighbours: [],
    unclosedBridges: [],
  };
}
