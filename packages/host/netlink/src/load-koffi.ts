import { createRequire } from "node:module";
import type * as Koffi from "koffi";

/** Loads koffi's native module. A bundle loads the copy that it ships: see scripts/release/bundles.ts. */
export function loadKoffi(): typeof Koffi {
  return createRequire(import.meta.url)("koffi");
}
