import { create, type UnknownField } from "@bufbuild/protobuf";
import { firstAfter } from "@ringwall/basics";
import {
  encodedField,
  type ListWorkloadsRequest,
  type ListWorkloadsResponse,
  ListWorkloadsResponseSchema,
  type RefusedRow,
} from "@ringwall/wire";
import type { Registry } from "../registry/registry.ts";
import type { StoredWorkload } from "../registry/stored-workload.ts";
import { candidates } from "./candidates.ts";
import { PAGE_BYTES, pageLimit } from "./page.ts";
import { type CompiledFilter, compileFilter, inFilter } from "./workload-filter.ts";

/**
 * Returns one page of workloads in byte order of id. Refused rows are omitted from the records, and
 * listed separately with `include_refused`. The response holds pre-encoded records, so it can only
 * be serialized, not inspected.
 *
 * Throws LabelsError `selector-syntax`.
 */
export function listWorkloads(
  registry: Registry,
  request: ListWorkloadsRequest,
): ListWorkloadsResponse {
  const filter = compileFilter(request.filter);
  const limit = pageLimit(request.limit);
  const workloads: UnknownField[] = [];
  const refused: RefusedRow[] = [];
  let bytes = 0;
  let more = false;
  for (const stored of workloadsAfter(registry, filter, request)) {
    if (!inFilter(filter, stored.record)) continue;
    bytes += stored.bytes.length;
    more = workloads.length === limit || (workloads.length > 0 && bytes > PAGE_BYTES);
    if (more) break;
    workloads.push(encodedField(ListWorkloadsResponseSchema.field.workloads, stored.bytes));
    if (request.includeRefused || request.onlyRefused) refused.push(...stored.refused);
  }
  const revision = BigInt(registry.revision);
  const page = create(ListWorkloadsResponseSchema, { revision, refused, more });
  return { ...page, $unknown: workloads };
}

/** Yields the candidate workloads after `after` in id order, using the most selective index. */
function* workloadsAfter(
  registry: Registry,
  filter: CompiledFilter,
  { after, onlyRefused }: ListWorkloadsRequest,
): IterableIterator<StoredWorkload> {
  const { indexes } = registry;
  const named = onlyRefused ? [...indexes.withRefused].sort() : candidates(registry, filter);
  const ids = named?.filter((id) => id > after) ?? indexes.ids.all();
  const start = named === undefined ? firstAfter(ids, after) : 0;
  for (let index = start; index < ids.length; index += 1) {
    const stored = registry.get(ids[index] ?? "");
    if (stored !== undefined) yield stored;
  }
}
