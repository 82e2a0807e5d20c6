import { fileURLToPath } from "node:url";

/** Root of the checkout. */
export const ROOT: string = fileURLToPath(new URL("../../../", import.meta.url));
