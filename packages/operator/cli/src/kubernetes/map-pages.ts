import type { V1ListMeta } from "@kubernetes/client-node";
import { throwApiError } from "./api-errors.ts";

const PAGE_SIZE = 200;

/** Lists objects page by page, and keeps only what `summarize` returns for each. */
export async function mapPages<Item, Summary>(
  list: (page: {
    limit: number;
    _continue: string;
  }) => Promise<{ items: Item[]; metadata?: V1ListMeta }>,
  summarize: (item: Item) => Summary,
): Promise<Summary[]> {
  const summaries: Summary[] = [];
  let next = "";
  do {
    const page = await list({ limit: PAGE_SIZE, _continue: next }).catch(throwApiError);
    summaries.push(...page.items.map(summarize));
    next = page.metadata?._continue ?? "";
  } while (next !== "");
  return summaries;
}
