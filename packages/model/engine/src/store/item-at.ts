/** Returns `items[index]`, guarding against -1, which would cause a slow named-property lookup. */
export function itemAt<T>(items: readonly (T | undefined)[], index: number): T | undefined {
  return index < 0 ? undefined : items[index];
}
