export { readAddress, readPacket } from "./answers/ip-packet.ts";
export type {
  LearnedAddress,
  NameCounts,
  NameDemand,
  NameLearner,
  NameLearnerOptions,
  UsedName,
  UsedNameStore,
} from "./contract.ts";
export { DNS_TABLE } from "./kernel/dns-table.ts";
export { formatElement } from "./kernel/elements.ts";
export { learningChains, nameSetName, nameSets } from "./kernel/name-sets.ts";
export { readElement } from "./learner/adoption.ts";
export { removeDnsTable } from "./learner/dns-path.ts";
export { createNameLearner } from "./learner/name-learner.ts";
export { MAX_RESOLVERS } from "./limits.ts";
