import { join } from "node:path";
import type { FindingLine } from "@ringwall/basics";
import { findUnusedOverlays } from "@ringwall/declared/fs";
import { asOperatorError } from "./failure.ts";

/** Warns about each overlay of a gateway that is never applied, because no target uses it. */
export async function overlayWarnings(root: string, gateway: string): Promise<FindingLine[]> {
  const names = await asOperatorError("", () => findUnusedOverlays(root, gateway));
  return names.map((name) => ({
    file: join(root, "gateways", gateway, "modes", name),
    line: 0,
    path: "",
    rule: "overlay-unused",
    message: `no target uses this overlay; rename it, or add targets/${name}.yaml for gateway ${gateway}`,
    warning: true,
  }));
}
