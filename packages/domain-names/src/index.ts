export type {
  LearnedAddress,
  NameCounts,
  NameDemand,
  NameLearner,
  NameLearnerOptions,
} from "./contract.ts";
export { learningChains, nameSetName, nameSets } from "./kernel/name-sets.ts";
export { MAX_RESOLVERS } from "./limits.ts";
