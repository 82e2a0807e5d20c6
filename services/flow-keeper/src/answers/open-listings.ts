import { toBinary } from "@bufbuild/protobuf";
import { pause, type Task } from "@ringwall/actor";
import type { Configuration } from "@ringwall/policy";
import { type ListFlowsRequest, ListFlowsRequestSchema, toHex } from "@ringwall/wire";
import type { PreparedListing } from "./list-flows.ts";
import type { OperationDeps } from "./query-deps.ts";

/** Far less than the time that a flow takes to be reported. */
const KEPT_MS = 10_000;

/** Each has the verdicts of up to a whole fleet. */
const MAX_OPEN = 2;

interface OpenListing {
  readonly head: Configuration;
  readonly prepared: PreparedListing;
}

/**
 * Keeps what a listing has prepared for its next pages, because preparing costs the whole fleet. A
 * first page never reuses that work, and neither does the first page after a commit.
 */
export class OpenListings {
  readonly #deps: OperationDeps;
  readonly #open = new Map<string, OpenListing>();

  constructor(deps: OperationDeps) {
    this.#deps = deps;
  }

  /** Returns the listing that a request continues, or a new one from `prepare`. */
  *find(request: ListFlowsRequest, prepare: () => Task<PreparedListing>): Task<PreparedListing> {
    const { context, drafts, estate } = this.#deps;
    const head = yield* drafts.head();
    estate.checkCurrent();
    const key = keyOf(request);
    const open = this.#open.get(key);
    if (request.after !== "" && open?.head === head) return open.prepared;
    const prepared = yield* prepare();
    this.#open.delete(key);
    const [oldest = ""] = this.#open.keys();
    if (this.#open.size >= MAX_OPEN) this.#open.delete(oldest);
    this.#open.set(key, { head, prepared });
    context.tasks.start(pause(KEPT_MS), this.#closer(key));
    return prepared;
  }

  /** Call after the last page. */
  close(request: ListFlowsRequest): void {
    this.#open.delete(keyOf(request));
  }

  /** A closure in `find` would keep a closed listing in memory. */
  #closer(key: string): () => void {
    return () => this.#open.delete(key);
  }
}

function keyOf(request: ListFlowsRequest): string {
  return toHex(toBinary(ListFlowsRequestSchema, { ...request, after: "" }));
}
