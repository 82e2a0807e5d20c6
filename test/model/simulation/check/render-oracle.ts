import { isLaterCommit } from "@ringwall/streams";
import { renderByDefinition } from "../../../support/oracle/render.ts";
import type { TreeState } from "./config-oracle.ts";
import type { RegistryState } from "./registry-oracle.ts";

/** Body digest by workload. Undefined if the workload's policy exceeds a limit. */
export type Bodies = ReadonlyMap<string, string | undefined>;

/** Renders trees and registry states with the reference renderer and caches the results. */
export class RenderOracle {
  /** Cache keyed by tree, then by `RegistryState.content`. */
  readonly #known = new Map<TreeState, Map<string, Bodies>>();

  bodies(tree: TreeState, registry: RegistryState): Bodies {
    const ofTree = this.#known.get(tree) ?? new Map<string, Bodies>();
    this.#known.set(tree, ofTree);
    let bodies = ofTree.get(registry.content);
    if (bodies === undefined) {
      bodies = renderedBodies(tree, registry);
      ofTree.set(registry.content, bodies);
    }
    return bodies;
  }
}

function renderedBodies(tree: TreeState, registry: RegistryState): Bodies {
  const workloads = Array.from(registry.workloads.values(), (workload) => {
    const isEnded = isLaterCommit(tree.weakened.get(workload.id), registry.marks.get(workload.id));
    return isEnded ? { ...workload, enforced: false } : workload;
  });
  const { heads } = renderByDefinition(tree.configuration, workloads);
  return new Map(
    Array.from(heads, ([id, head]) => [id, head.kind === "body" ? head.digest : undefined]),
  );
}
