/** Chooses what the matrix and the map group by, so that containers never share one box for lack of a label. */
import {
  BY_ID,
  BY_SERVICE,
  dividedBy,
  groupingKeys,
  groupingSteps,
  groupKeyOf,
  labelsOfGroup,
  type MatrixSide,
} from "@ringwall/client";
import { PROJECT_LABEL } from "@ringwall/policy";
import { withoutLabelTerm } from "../../shared/flows.ts";
import type { MatrixAnswer } from "../../shared/matrix.ts";
import type { FleetMember } from "../fleet-view.ts";

/** A label key with more values than this identifies workloads and is not offered for grouping. */
const VALUES_MAX = 500;
/** Preferred default grouping keys, which describe a workload's purpose. */
const PREFERRED_KEYS = ["role", "app", "service", "tier"];

/** The labels that name an environment. */
const ENVIRONMENT_KEYS = ["env", "environment"];

type Member = Pick<FleetMember, "labels">;

/** Returns the choices for grouping, fewest groups first. */
export function keysOf(members: readonly Member[]): MatrixAnswer["keys"] {
  const values = new Map<string, Set<string>>();
  const add = (key: string, value: string): void => {
    values.set(key, (values.get(key) ?? new Set<string>()).add(value));
  };
  for (const { labels } of members) {
    for (const [key, value] of Object.entries(labels)) add(key, value);
    const service = groupKeyOf(BY_SERVICE, labels);
    if (service !== undefined) add(BY_SERVICE, service);
  }
  return Array.from(values, ([key, { size }]) => ({ key, values: size }))
    .filter((each) => each.values <= VALUES_MAX || each.key === BY_SERVICE)
    .sort((a, b) => a.values - b.values || (a.key < b.key ? -1 : 1));
}

/** Returns the choice for a user who has made none. */
export function defaultGroupKey(members: readonly Member[], keys = keysOf(members)): string {
  if (members.filter(isContainer).length * 2 > members.length) return BY_SERVICE;
  const known = PREFERRED_KEYS.find((name) => keys.some(({ key }) => key === name));
  return known ?? keys.find(({ values }) => values > 1)?.key ?? BY_ID;
}

/** Completes a choice with a grouping for the workloads that it would leave without a group. */
export function completeGrouping(members: readonly Member[], by: string): string {
  if (by === BY_ID || groupingSteps(by).length > 1) return by;
  const left = members.filter(({ labels }) => groupKeyOf(by, labels) === undefined);
  if (by !== BY_SERVICE) return left.some(isContainer) ? `${by},${BY_SERVICE}` : by;
  const other = defaultGroupKey(left);
  return other === BY_ID ? by : `${by},${other}`;
}

/** Divides a grouping by environment, if the members are in several. Staging is not production. */
export function byEnvironment(members: readonly Member[], by: string): string {
  if (by === BY_ID) return by;
  const key = ENVIRONMENT_KEYS.find(
    (each) => new Set(members.flatMap(({ labels }) => labels[each] ?? [])).size > 1,
  );
  return key === undefined || groupingKeys(by).includes(key) ? by : dividedBy(by, key);
}

/** Returns the filter terms that select a group of workloads. Empty for any other row or column. */
export function groupTerms(by: string, { key, kind }: Pick<MatrixSide, "key" | "kind">): string[] {
  if (kind !== "label" && kind !== "without") return [];
  return Array.from(labelsOfGroup(by, kind === "label" ? key : undefined), ([name, value]) =>
    value === undefined ? withoutLabelTerm(name) : `${name}=${value}`,
  );
}

/** True for a workload that stands for containers. */
export function isContainer({ labels }: Member): boolean {
  return Object.hasOwn(labels, PROJECT_LABEL);
}
