/** The part of a connection test that a failure concerns. */
export type TestPart =
  /** That side of the test matches nothing. */
  | { readonly kind: "from" | "to" }
  /** One entry of that list. */
  | { readonly kind: "allowed" | "denied"; readonly index: number }
  /** `allowed: []`, which asserts that no traffic passes. */
  | { readonly kind: "nothing-allowed" };

/** Returns the path of a part within its test, such as `from` or `denied[1]`. */
export function partPath(part: TestPart): string {
  if ("index" in part) return `${part.kind}[${part.index}]`;
  return part.kind === "nothing-allowed" ? "allowed" : part.kind;
}
