import { isLaterCommit } from "@ringwall/streams";
import { renderByDefinition } from "../../../support/oracle/render.ts";
import type { TreeState } from "./config-oracle.ts";
import type { RegistryState } from "./registry-oracle.ts";

/** Body digest by workload. Undefined if the workload's policy exceeds a limit. */
export type Bodies = ReadonlyMap<string, string | undefined>;

interface Render {
  readonly bodies: Bodies;
  /** The workloads that have an enforced body, although their records lack the mark. */
  readonly unmarked: readonly string[];
}

/** Renders trees and registry states with the reference renderer and caches the results. */
export class RenderOracle {
  /** Cache keyed by tree, then by `RegistryState.content`. */
  readonly #known = new Map<TreeState, Map<string, Render>>();

  bodies(tree: TreeState, registry: RegistryState): Bodies {
    return this.render(tree, registry).bodies;
  }

  render(tree: TreeState, registry: RegistryState): Render {
    return this.#known
      .getOrInsertComputed(tree, () => new Map())
      .getOrInsertComputed(registry.content, () => renderAnew(tree, registry));
  }
}

function renderAnew(tree: TreeState, registry: RegistryState): Render {
  const workloads = Array.from(registry.workloads.values(), (workload) => {
    const isEnded = isLaterCommit(tree.weakened.get(workload.id), registry.marks.get(workload.id));
    return isEnded ? { ...workload, enforced: false } : workload;
  });
  const { heads } = renderByDefinition(tree.configuration, workloads, tree.timeMs);
  const bodies = new Map<string, string | undefined>();
  const unmarked: string[] = [];
  for (const [id, head] of heads) {
    bodies.set(id, head.kind === "body" ? head.digest : undefined);
    const isEnforced = head.kind === "body" && head.mode === "enforced";
    if (isEnforced && registry.workloads.get(id)?.enforced === false) unmarked.push(id);
  }
  return { bodies, unmarked };
}
