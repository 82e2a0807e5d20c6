/** Returns the relay's file. In a bundle it returns the code: see scripts/release/bundles.ts. */
export function workerSource(): URL | string {
  return new URL("./main.ts", import.meta.url);
}
