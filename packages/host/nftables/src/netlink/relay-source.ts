import { readFileSync } from "node:fs";

/** The text of relay.pl. A bundle contains it as a string: see scripts/release/bundles.ts. */
export const RELAY_SOURCE: string = readFileSync(new URL("./relay.pl", import.meta.url), "utf8");
