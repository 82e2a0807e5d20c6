/** A name with the description that its author gave it, if any. */
export type Described = readonly [name: string, description: string | undefined];

/** Formats descriptions as `name: text`. Further lines of a text are indented. */
export function descriptionLines(items: readonly Described[]): string[] {
  return items.flatMap(([name, description]) => {
    if (description === undefined) return [];
    const [first, ...rest] = description.trim().split(/\r?\n/);
    return [`${name}: ${first}`, ...rest.map((line) => `  ${line}`.trimEnd())];
  });
}
