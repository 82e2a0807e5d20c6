import { fromBinary, toBinary } from "@bufbuild/protobuf";
import { DAY_S } from "@ringwall/analysis";
import { type Flow, type FlowPage, FlowPageSchema } from "@ringwall/wire";
import { joinParts } from "./page-assembler.ts";

/** A page with fewer flows is about 2 KB, so its host may as well send all of it. */
const MIN_FLOWS = 64;
/** Maximum size of one page. Without it, a host could grow its page without end. */
const MAX_PAGE_BYTES = 16 * 1024 ** 2;
/** Maximum size of all pages. Beyond it, the least recently stored are forgotten. */
const MAX_BYTES = 128 * 1024 ** 2;

/**
 * The latest large pages as their hosts have them, so that a host need send only changes. A record of
 * FLOWS cannot serve as the base, because its flows may have been merged or dropped to fit.
 */
export class BasePages {
  /** Encoded pages, least recently stored first. */
  readonly #pages = new Map<string, Uint8Array>();
  #bytes = 0;

  /** Returns the whole page for a transmission. Undefined if it has changes to a page that is not held. */
  complete(workload: string, page: FlowPage): FlowPage | undefined {
    if (page.baseId === 0n) return page;
    const held = this.#pages.get(pageKey(workload, page));
    const base = held && fromBinary(FlowPageSchema, held);
    if (base?.id !== page.baseId) return undefined;
    const flows = unchanged(base.flows, page.flows);
    const outboundFlows = unchanged(base.outboundFlows, page.outboundFlows);
    return { ...joinParts([page, { ...base, flows, outboundFlows }]), baseId: 0n };
  }

  /** Takes a whole page in place of the one before. Returns true if it is held. */
  keep(workload: string, page: FlowPage): boolean {
    const key = pageKey(workload, page);
    this.#forget(key);
    const isFinal = page.untilUnixS >= (page.day + 1) * DAY_S || Boolean(page.run?.endUnixS);
    if (isFinal || page.flows.length + page.outboundFlows.length < MIN_FLOWS) return false;
    const encoded = toBinary(FlowPageSchema, page);
    if (encoded.length > MAX_PAGE_BYTES) return false;
    this.#pages.set(key, encoded);
    this.#bytes += encoded.length;
    for (const oldest of this.#pages.keys()) {
      if (this.#bytes <= MAX_BYTES) break;
      this.#forget(oldest);
    }
    return true;
  }

  #forget(key: string): void {
    this.#bytes -= this.#pages.get(key)?.length ?? 0;
    this.#pages.delete(key);
  }
}

function pageKey(workload: string, { day, run }: FlowPage): string {
  return `${workload} ${day} ${run?.sinceUnixS}`;
}

function unchanged(flows: readonly Flow[], changes: readonly Flow[]): Flow[] {
  const keyOf = ({ source, prefixLength, protocol, port }: Flow) =>
    `${source.join()}/${prefixLength} ${protocol}/${port}`;
  const changed = new Set(changes.map(keyOf));
  return flows.filter((flow) => !changed.has(keyOf(flow)));
}
