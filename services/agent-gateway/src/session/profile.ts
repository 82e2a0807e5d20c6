import { Recent } from "@ringwall/logs";
import type { Hello } from "@ringwall/wire";
import { FACTS_LIMIT } from "../limits.ts";

/** What an agent says of its build and its host. */
export interface Profile {
  readonly schemaLevel: number;
  readonly version: string;
  /** For people; none if they are more than the limit. */
  readonly facts: Readonly<Record<string, string>>;
}

const profiles = new Recent<Profile>(1024, () => 1);

/** Equal profiles of many agents are one object. */
export function profileOf({ schemaLevel, agentVersion, facts: said }: Hello): Profile {
  const facts = JSON.stringify(said).length > FACTS_LIMIT ? {} : said;
  const profile = { schemaLevel, version: agentVersion.slice(0, 64), facts };
  const text = JSON.stringify(profile);
  const known = profiles.get(text);
  if (known === undefined) profiles.set(text, profile);
  return known ?? profile;
}
