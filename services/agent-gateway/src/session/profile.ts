import { GenerationalCache } from "@ringwall/streams";
import type { Hello } from "@ringwall/wire";
import { FACTS_LIMIT } from "../limits.ts";

/** The build and host information from an agent's Hello. */
export interface Profile {
  readonly schemaLevel: number;
  readonly version: string;
  /** Host facts, for display only. Empty if they exceed `FACTS_LIMIT`. */
  readonly facts: Readonly<Record<string, string>>;
}

const profiles = new GenerationalCache<Profile>(1024, () => 1);

/** Extracts the profile from a Hello. Profiles are interned, so equal ones share one object. */
export function profileOf({ schemaLevel, agentVersion, facts: said }: Hello): Profile {
  const facts = JSON.stringify(said).length > FACTS_LIMIT ? {} : said;
  const profile = { schemaLevel, version: agentVersion.slice(0, 64), facts };
  const text = JSON.stringify(profile);
  const known = profiles.get(text);
  if (known === undefined) profiles.set(text, profile);
  return known ?? profile;
}
