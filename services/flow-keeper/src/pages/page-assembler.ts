import { create } from "@bufbuild/protobuf";
import { type Flow, type FlowPage, FlowPageSchema } from "@ringwall/wire";

/**
 * Maximum buffered parts: 48 MiB at 192 KiB each. Beyond it, the oldest partial page is dropped.
 */
const MAX_BUFFERED_PARTS = 256;

/** Maximum parts per page: 16 MiB at 192 KiB each. */
const MAX_PARTS = 85;

interface PartialPage {
  readonly id: bigint;
  readonly parts: (FlowPage | undefined)[];
  /** Number of parts received. */
  count: number;
}

/** Reassembles flow pages that were sent in several parts. */
export class PageAssembler {
  /** Partial pages, least recently updated first. */
  readonly #partialPages = new Map<string, PartialPage>();
  #waiting = 0;

  /** Adds a part. Returns the whole page once all of its parts have arrived. */
  add(workload: string, page: FlowPage): FlowPage | undefined {
    if (page.parts <= 1) return page;
    if (page.parts > MAX_PARTS || page.part >= page.parts) return undefined;
    const key = `${workload} ${page.day}`;
    const known = this.#drop(key);
    const sending =
      known?.id === page.id && known.parts.length === page.parts
        ? known
        : { id: page.id, parts: new Array(page.parts).fill(undefined), count: 0 };
    sending.count += sending.parts[page.part] === undefined ? 1 : 0;
    sending.parts[page.part] = page;
    if (sending.count === page.parts) {
      return joinParts(sending.parts.filter((each) => each !== undefined));
    }
    this.#partialPages.set(key, sending);
    this.#waiting += sending.count;
    while (this.#waiting > MAX_BUFFERED_PARTS) {
      const [oldest = key] = this.#partialPages.keys();
      this.#drop(oldest);
    }
    return undefined;
  }

  /** Discards all partial pages. */
  clear(): void {
    this.#partialPages.clear();
    this.#waiting = 0;
  }

  #drop(key: string): PartialPage | undefined {
    const sending = this.#partialPages.get(key);
    this.#partialPages.delete(key);
    this.#waiting -= sending?.count ?? 0;
    return sending;
  }
}

/** Concatenates the flows of pages under the first one's header. Each has its own `ruleIds`, so rules are renumbered. */
export function joinParts(parts: readonly FlowPage[]): FlowPage {
  const rules = new Map<string, number>();
  const join = (field: "flows" | "outboundFlows"): Flow[] =>
    parts.flatMap((part) => {
      const renumber = (index: number) => {
        const id = part.ruleIds[index - 1];
        return id === undefined ? 0 : rules.getOrInsert(id, rules.size + 1);
      };
      return part[field].map((flow) => ({
        ...flow,
        rule: renumber(flow.rule),
        deniedBy: renumber(flow.deniedBy),
      }));
    });
  const [flows, outboundFlows] = [join("flows"), join("outboundFlows")];
  const [first = create(FlowPageSchema)] = parts;
  return { ...first, part: 0, parts: 1, flows, outboundFlows, ruleIds: [...rules.keys()] };
}
