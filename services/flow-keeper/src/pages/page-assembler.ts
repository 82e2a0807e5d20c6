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

/** Concatenates parts, renumbering rule indexes because each part has its own `ruleIds`. */
function joinParts(parts: readonly FlowPage[]): FlowPage {
  const [ruleIds, flows, outboundFlows]: [string[], Flow[], Flow[]] = [[], [], []];
  for (const part of parts) {
    const offset = ruleIds.length;
    const shift = (index: number) => (index === 0 ? 0 : index + offset);
    const renumber = (flow: Flow) => ({
      ...flow,
      rule: shift(flow.rule),
      deniedBy: shift(flow.deniedBy),
    });
    for (const id of part.ruleIds) ruleIds.push(id);
    for (const flow of part.flows) flows.push(renumber(flow));
    for (const flow of part.outboundFlows) outboundFlows.push(renumber(flow));
  }
  const [first = create(FlowPageSchema)] = parts;
  return { ...first, part: 0, parts: 1, flows, outboundFlows, ruleIds };
}
