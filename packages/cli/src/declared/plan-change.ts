import type { Change } from "@ringwall/client";
import type { Plan } from "@ringwall/declared";

/** Converts a plan to a commit's puts and removals. `deletes` are `<layer>/<path>` names. */
export function planChange({
  puts,
  deletes,
}: Pick<Plan, "puts" | "deletes">): Pick<Change, "puts" | "removals"> {
  return {
    puts: puts.map(({ layer, path, content }) => ({ layer, path, bytes: content.bytes })),
    removals: deletes.map((name) => {
      const slash = name.indexOf("/");
      const layer = name.slice(0, slash) === "core" ? "core" : "environment";
      return { layer, path: name.slice(slash + 1) };
    }),
  };
}
