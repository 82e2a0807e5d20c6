import { EffectFailed, readLast, type Task } from "@ringwall/actor";
import { DAY_S, type FlowDirection, type FlowTable } from "@ringwall/analysis";
import { ApiFailure } from "@ringwall/bus";
import { append, FLOW_DAYS, partitionOf, readFlowRecord } from "@ringwall/streams";
import type { Flow, FlowPage, FlowRecord } from "@ringwall/wire";
import type { FlowContext } from "../context.ts";
import { type Drafts, refreshHead } from "../estate/drafts.ts";
import type { RegistryView } from "../estate/registry-view.ts";
import { type AttributedPage, encodeRecord } from "./encode-record.ts";
import { SourceAttributor } from "./source-attributor.ts";
import { UnknownSources } from "./unknown-sources.ts";

const ATTEMPTS = 4;

/** A page as its host sent it. `host` is empty unless the workload is a guest. */
interface SentPage {
  readonly workload: string;
  readonly host: string;
  readonly page: FlowPage;
}

/**
 * Attributes a page's sources and stores it, replacing the workload's previous page for that day.
 */
export class PageWriter {
  readonly #context: FlowContext;
  readonly #registry: RegistryView;
  readonly #drafts: Drafts;
  /** The stored pages. They have the labels of guests that were deleted before this instance started. */
  readonly #table: FlowTable;
  readonly #unknown = new UnknownSources();

  constructor(context: FlowContext, estate: RegistryView, drafts: Drafts, table: FlowTable) {
    this.#table = table;
    this.#context = context;
    this.#registry = estate;
    this.#drafts = drafts;
  }

  /**
   * Stores a page unless it or a newer one is already stored. For a guest, `host` is the sender.
   * Throws EffectFailed and ApiFailure.
   */
  *store(workload: string, page: FlowPage, host = ""): Task<void> {
    this.#checkDay(page.day);
    // One such page labels all flows as made up, so a host must not decide that.
    if (page.sample && this.#context.options.sampleFlows === "refuse") {
      throw new ApiFailure("invalid", "this flow-keeper does not accept sample flows");
    }
    const { names, outbox } = this.#context;
    const subject = names.flow(
      partitionOf(workload),
      workload,
      page.day,
      Number(page.run?.sinceUnixS ?? 0n),
    );
    const isStored = yield* this.#replace(subject, (before) =>
      (before?.page?.id ?? -1n) >= page.id ? undefined : { workload, host, page },
    );
    outbox.count("ringwall_flow_pages_total", { result: isStored ? "stored" : "older" });
  }

  /** Stores again each page with an unknown source that has since been registered. */
  *attributeLateSources(): Task<void> {
    const nowS = this.#context.moment().wallMs / 1_000;
    for (const subject of this.#unknown.takeRegistered(this.#registry.addresses, nowS)) {
      try {
        yield* this.#replace(subject, (before) => before?.page && { ...before, page: before.page });
      } catch (error) {
        // The host's next page attributes the source as well.
        if (!(error instanceof EffectFailed || error instanceof ApiFailure)) throw error;
      }
    }
  }

  /** Replaces the record on `subject` with the page that `choose` returns. False if it returns none. */
  *#replace(
    subject: string,
    choose: (before: FlowRecord | undefined) => SentPage | undefined,
  ): Task<boolean> {
    const { nextWrite, moment } = this.#context;
    yield* refreshHead(this.#drafts);
    for (let attempt = 0; attempt < ATTEMPTS; attempt += 1) {
      const stored = yield* readLast("FLOWS", subject);
      const before = stored === undefined ? undefined : readFlowRecord(stored);
      const sent = choose(before);
      if (sent === undefined) return false;
      const page = this.#attribute(sent, before);
      const payload = yield* encodeRecord(page);
      const fence = { sequence: stored?.sequence ?? 0, write: nextWrite() };
      const headers = { "Rw-Type": "FlowRecord" };
      try {
        yield* append({ stream: "FLOWS", subject, payload, headers, fence });
        this.#unknown.note(subject, page, moment().wallMs / 1_000);
        return true;
      } catch (error) {
        // Another writer stored this day first. Retry, so that its attributions are kept.
        if (!(error instanceof EffectFailed && error.code === "fence-lost")) throw error;
      }
    }
    throw new ApiFailure("unavailable", `write to ${subject} conflicted ${ATTEMPTS} times`);
  }

  /**
   * Rejects days outside the retention window. Otherwise one host could fill FLOWS with useless
   * days, and trimming would evict the oldest pages of all other hosts.
   */
  #checkDay(day: number): void {
    const today = Math.floor(this.#context.moment().wallMs / 1_000 / DAY_S);
    if (day < today - FLOW_DAYS || day > today + 1) {
      const allowed = `${today - FLOW_DAYS} to ${today + 1}`;
      throw new ApiFailure("invalid", `the flow page is for day ${day}; expected ${allowed}`);
    }
  }

  #attribute({ workload, host, page }: SentPage, before: FlowRecord | undefined): AttributedPage {
    this.#registry.checkCurrent();
    const attributor = (direction: FlowDirection) =>
      new SourceAttributor(this.#registry, this.#drafts.known, before, direction, host || workload);
    const nowS = BigInt(Math.floor(this.#context.moment().wallMs / 1_000));
    const attribute = (names: SourceAttributor, flows: readonly Flow[]) => {
      // Sample flows predate the registry, so their addresses belong to the current holders.
      const dated = page.sample
        ? flows.map((flow) => ({ ...flow, firstUnixS: nowS, lastUnixS: nowS }))
        : flows;
      const parties = names.attribute(dated);
      return flows.flatMap((flow, at) => {
        const party = parties[at];
        return party === undefined ? [] : [{ flow, party }];
      });
    };
    const sources = attributor("inbound");
    const isKnown = host === "" || this.#registry.lastKnown(workload) !== undefined;
    return {
      workload,
      host,
      page,
      labels: isKnown
        ? sources.labelsOf(workload)
        : (this.#table.days(workload).at(-1)?.labels ?? {}),
      inbound: attribute(sources, page.flows),
      outbound: attribute(attributor("outbound"), page.outboundFlows),
    };
  }
}
