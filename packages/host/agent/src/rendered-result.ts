import { failure, type Result } from "@ringwall/basics";
import { RenderedError } from "@ringwall/rendered";

/** Runs `build`, and turns a policy that `@ringwall/rendered` rejects into a failure. */
export function catchRendered<T>(build: () => Result<T>): Result<T> {
  try {
    return build();
  } catch (thrown) {
    if (thrown instanceof RenderedError) return failure(thrown.message);
    throw thrown;
  }
}
