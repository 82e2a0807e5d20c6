/** Returns the name of a protobuf enum value, or its number if this build does not know it. */
export function enumName(names: Readonly<Record<string, number>>, value: number): string {
  const found = Object.entries(names).find(([, known]) => known === value);
  return found?.[0] ?? String(value);
}
