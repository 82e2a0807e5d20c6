import type { ModeName } from "../../model.ts";
import type { RouteList } from "../routes/decisions.ts";
import type { RuleList } from "../rules/rule-lists.ts";
import type { KnownHead } from "./known-head.ts";

/** Workloads that share one body: same rules, same mode, same routes. */
export interface PolicyClass {
  readonly index: number;
  readonly list: RuleList;
  readonly mode: ModeName;
  readonly routes: RouteList;
  /** Undefined until it was rendered. */
  head: KnownHead | undefined;
  /** Number of the flush in which it was rendered last. */
  renderedIn: number;
  /** Ids of its workloads, once they were asked for and until one comes or goes. */
  names: readonly string[] | undefined;
}
