let loading: Promise<typeof import("./report-failure.ts")> | undefined;

/** Loads the module that prints errors, once. It is too large to load for `ringwall --help`. */
export function loadFailureReport(): NonNullable<typeof loading> {
  loading ??= import("./report-failure.ts");
  return loading;
}
