import type { ClusterTranslation } from "@ringwall/kubernetes/policies";
import type { WantedEvent } from "./event-writer.ts";

/** Returns an Event for each problem of a policy. */
export function policyEvents({ problems, references }: ClusterTranslation): WantedEvent[] {
  return problems.flatMap(({ object: key, code, message }) => {
    const object = references.get(key);
    if (object === undefined) return [];
    const reason = code === "over-budget" ? "OverBudget" : "NotTranslatedExactly";
    const { kind, namespace, name } = object;
    const path = namespace === undefined ? name : `${namespace}/${name}`;
    return { object, type: "Warning", reason, message: `${kind} ${path}: ${message}` };
  });
}
