import { cidrOf } from "@ringwall/analysis";
import {
  type AddressHistory,
  type Observer,
  REGISTRATION_GRACE_S,
} from "../estate/address-history.ts";
import type { AttributedPage } from "./encode-record.ts";
import type { AttributedFlow } from "./fit-flows.ts";

/** Bounds the work for a host that talks to many new addresses. Its next page corrects the rest. */
const MAX_SOURCES_PER_DIRECTION = 64;

/** A remote address that belonged to no workload when its page was stored. */
interface UnknownSource {
  readonly cidr: string;
  readonly firstS: number;
  readonly observer: Observer;
}

/**
 * The newest unknown sources of each stored page. A workload can call before it is registered, and
 * a host does not send the page again for an hour while its flows are steady.
 */
export class UnknownSources {
  readonly #bySubject = new Map<string, readonly UnknownSource[]>();

  /** Notes the page that was stored on `subject`, in place of the one before. */
  note(subject: string, page: AttributedPage, nowS: number): void {
    const site = page.host || page.workload;
    this.#keep(subject, [
      ...newestUnknown(page.inbound, { site, isOutbound: false }, nowS),
      ...newestUnknown(page.outbound, { site, isOutbound: true }, nowS),
    ]);
  }

  /** Returns the subjects of the pages with a source that has been registered since, and forgets them. */
  takeRegistered(history: AddressHistory, nowS: number): string[] {
    const subjects: string[] = [];
    const isRegistered = ({ cidr, firstS, observer }: UnknownSource) =>
      history.holders(cidr, firstS, firstS, observer).ids.length > 0;
    for (const [subject, sources] of this.#bySubject) {
      const isDue = sources.some(isRegistered);
      if (isDue) subjects.push(subject);
      this.#keep(subject, isDue ? [] : sources.filter(({ firstS }) => isRecent(firstS, nowS)));
    }
    return subjects;
  }

  #keep(subject: string, sources: readonly UnknownSource[]): void {
    if (sources.length === 0) this.#bySubject.delete(subject);
    else this.#bySubject.set(subject, sources);
  }
}

/** The limit holds in both directions, because a host's clock may be ahead. */
function isRecent(firstS: number, nowS: number): boolean {
  return Math.abs(nowS - firstS) <= REGISTRATION_GRACE_S;
}

function newestUnknown(
  flows: readonly AttributedFlow[],
  observer: Observer,
  nowS: number,
): UnknownSource[] {
  return flows
    .filter(({ party }) => party.workload === "" && party.others.length === 0)
    .filter(({ flow }) => flow.prefixLength === flow.source.length * 8)
    .filter(({ flow }) => isRecent(Number(flow.firstUnixS), nowS))
    .sort((a, b) => Number(b.flow.firstUnixS - a.flow.firstUnixS))
    .slice(0, MAX_SOURCES_PER_DIRECTION)
    .map(({ flow }) => ({
      cidr: cidrOf(flow.source, flow.prefixLength),
      firstS: Number(flow.firstUnixS),
      observer,
    }));
}
