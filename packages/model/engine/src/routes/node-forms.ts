/** The two forms in which a followed route is rendered if a node's policy has it for its pods. */
import { NODE_ROUTE_PREFIX } from "@ringwall/rendered";
import { type Decision, NO_CONTENT } from "./decision.ts";

/** Returns the form for the node's policy. It shares the decision's content. */
export function keptByNode(decision: Decision): Decision {
  const outbound = NODE_ROUTE_PREFIX + decision.outbound;
  decision.onNode ??= { ...decision, outbound, encoded: undefined };
  return decision.onNode;
}

/** Returns the form for a pod's policy, which never changes. */
export function namedByPod(decision: Decision): Decision {
  decision.inPod ??= {
    ...decision,
    provenance: NODE_ROUTE_PREFIX + decision.provenance,
    content: { before: NO_CONTENT, now: NO_CONTENT },
    encoded: undefined,
  };
  return decision.inPod;
}
