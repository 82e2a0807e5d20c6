import { placeholder } from "@ringwall/analysis";
import { ApiFailure } from "@ringwall/bus";
import { compareBytes } from "@ringwall/byte-order";
import { LabelsError, matches, parseBoundedSelector } from "@ringwall/labels";
import { type Configuration, type WorkloadSpec, workloadRoles } from "@ringwall/policy";
import type { WorkloadFilter } from "@ringwall/wire";

/** A workload with its effective labels. */
export interface SelectedWorkload {
  readonly id: string;
  readonly labels: Readonly<Record<string, string>>;
}

/** Returns the workloads and deleted guests that match a filter, sorted by id. Throws ApiFailure `invalid`. */
export function selectWorkloads(
  configuration: Configuration,
  workloads: readonly WorkloadSpec[],
  filter: WorkloadFilter | undefined,
  deleted: readonly SelectedWorkload[] = [],
): readonly SelectedWorkload[] {
  const { ids = [], selector = "", services = [] } = filter ?? {};
  const wanted = selector === "" ? undefined : readSelector(selector);
  const known = new Set(ids);
  // The inventory applies to deleted guests too, as it does when their flows are evaluated.
  const all = [...workloads, ...deleted.map(placeholder)];
  const roles = workloadRoles(configuration, all);
  return all
    .flatMap(({ id, rows }, at): SelectedWorkload[] => {
      const labels = roles[at]?.labels ?? {};
      const isOne =
        (known.size === 0 || known.has(id)) &&
        (wanted === undefined || matches(wanted, labels)) &&
        (services.length === 0 || rows.some(({ service }) => services.includes(service)));
      return isOne ? [{ id, labels }] : [];
    })
    .sort((a, b) => compareBytes(a.id, b.id));
}

function readSelector(text: string): ReturnType<typeof parseBoundedSelector> {
  try {
    return parseBoundedSelector(text);
  } catch (error) {
    if (error instanceof LabelsError) {
      throw new ApiFailure("invalid", `selector "${text.slice(0, 200)}": ${error.message}`);
    }
    throw error;
  }
}
