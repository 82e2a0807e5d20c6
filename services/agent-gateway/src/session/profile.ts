import { FOLLOWED_ROUTES_LEVEL } from "@ringwall/rendered";
import { GenerationalCache } from "@ringwall/streams";
import {
  type EnforcedQuarantine,
  type Hello,
  NODE_ATTRIBUTE,
  withoutListFacts,
} from "@ringwall/wire";
import { FACTS_LIMIT, QUARANTINES_LIMIT } from "../limits.ts";

/** The build and host information from an agent's Hello. */
export interface Profile {
  readonly schemaLevel: number;
  /** True if the agent takes guests, but the cluster's routes would freeze their policies. */
  readonly lacksClusterRoutes?: true;
  /** `GuestClaims.takesNodeRoutes`. */
  readonly takesNodeRoutes?: true;
  /** `GuestClaims.takesObjects`. */
  readonly takesObjects?: true;
  readonly version: string;
  /** True for the agent of a node that can join again by itself. */
  readonly rejoins: boolean;
  /** For `readHostFacts`. If they exceed `FACTS_LIMIT`, their lists are dropped. */
  readonly facts: Readonly<Record<string, string>>;
  /** The quarantines that the agent's policy had rules for. */
  readonly quarantines: readonly EnforcedQuarantine[];
}

/** The longest rule id or prefix of a quarantine, in characters. */
const TEXT_LIMIT = 64;

const profiles = new GenerationalCache<Profile>(
  1024,
  ({ quarantines }) => 1 + quarantines.length / 16,
);

/** Extracts the profile from a Hello. Profiles are interned, so equal ones share one object. */
export function profileOf(hello: Hello): Profile {
  const { schemaLevel, agentVersion, facts: said, inventory } = hello;
  const quarantines = hello.quarantines
    .filter(({ ruleId, prefix }) => ruleId.length <= TEXT_LIMIT && prefix.length <= TEXT_LIMIT)
    .slice(0, QUARANTINES_LIMIT)
    .map(({ $typeName, ruleId, prefix }) => ({ $typeName, ruleId, prefix }));
  const facts = JSON.stringify(said).length > FACTS_LIMIT ? withoutListFacts(said) : said;
  const rejoins = inventory?.attributes[NODE_ATTRIBUTE.rejoins] === "true";
  const lacksClusterRoutes = hello.guests !== undefined && schemaLevel < FOLLOWED_ROUTES_LEVEL;
  const profile = {
    schemaLevel,
    version: agentVersion.slice(0, 64),
    rejoins,
    facts,
    quarantines,
    ...(lacksClusterRoutes && { lacksClusterRoutes }),
    ...(hello.guests?.takesNodeRoutes && { takesNodeRoutes: true as const }),
    ...(hello.guests?.takesObjects && { takesObjects: true as const }),
  };
  const text = JSON.stringify(profile);
  const known = profiles.get(text);
  if (known === undefined) profiles.set(text, profile);
  return known ?? profile;
}
