import type { Change } from "@ringwall/client";
import type { Plan } from "@ringwall/declared";
import { splitKey } from "../owners/file-keys.ts";

/** Converts a plan to a commit's puts and removals. `deletes` are `<layer>/<path>` names. */
export function planChange({
  puts,
  deletes,
}: Pick<Plan, "puts" | "deletes">): Pick<Change, "puts" | "removals"> {
  return {
    puts: puts.map(({ layer, path, content }) => ({ layer, path, bytes: content.bytes })),
    removals: deletes.map(splitKey),
  };
}
