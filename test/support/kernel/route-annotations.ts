/** The annotations of a test's hosts and guests. */

/** The tag by which a test knows that the registry has a workload's latest annotations. */
export const EDITION_TAG = "edition";
const EDITION_KEY = `metadata.endpoint.aether.io/${EDITION_TAG}`;

export type Annotations = Readonly<Record<string, string>>;
/** The annotations of all of a workload's services, or a map from each service to its own. */
export type Description = Annotations | Readonly<Record<string, Annotations>>;

/** Adds the edition's tag to the annotations of each service. */
export function withEdition(description: Description, edition: string): object {
  const entries = Object.entries(description);
  const tag = { [EDITION_KEY]: edition };
  if (entries.every(([, value]) => typeof value === "string")) return { ...description, ...tag };
  return Object.fromEntries(entries.map(([service, own]) => [service, { ...own, ...tag }]));
}

/** Returns the text of an annotations file with the edition's tag. */
export function annotationsFile(description: Description | string, edition: string): string {
  if (typeof description !== "string") return JSON.stringify(withEdition(description, edition));
  return description.replaceAll(/^\[.*\]$/gm, `$&\n${EDITION_KEY}="${edition}"`);
}
