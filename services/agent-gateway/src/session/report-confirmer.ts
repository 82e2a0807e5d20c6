import { pause, type Task } from "@ringwall/actor";
import type { GatewayContext } from "../context.ts";
import type { Logs } from "../logs/logs.ts";
import type { DeliveryStates } from "../status/delivery-states.ts";
import type { StatusIndex } from "../status/status-index.ts";
import type { DownSender } from "./down-sender.ts";
import type { Session } from "./session.ts";

const POLL_INTERVAL_MS = 100;

interface ConfirmerDeps {
  readonly context: GatewayContext;
  readonly logs: Logs;
  readonly states: DeliveryStates;
  readonly index: StatusIndex;
  readonly downs: DownSender;
}

/** A stored report that asks for confirmation. */
interface Request {
  readonly id: number;
  /** The REGISTRY revision that contains the report. */
  readonly revision: bigint;
  /** Once the revision is rendered: the hosts that were behind then, with their versions. */
  awaited?: Map<string, number>;
}

/**
 * Tells an agent when every connected host has the routes that follow from its report, which is what
 * `ringwall agent drain --wait` waits for. Hosts that are offline or refuse their policy don't count.
 */
export class ReportConfirmer {
  readonly #deps: ConfirmerDeps;
  readonly #requests = new Map<Session, Request>();
  #isPolling = false;

  constructor(deps: ConfirmerDeps) {
    this.#deps = deps;
  }

  /** Replaces the session's earlier request. */
  add(session: Session, id: bigint, revision: bigint): void {
    if (id > Number.MAX_SAFE_INTEGER) return;
    this.#requests.set(session, { id: Number(id), revision });
    if (!this.#isPolling) this.#deps.context.tasks.start(this.#poll());
  }

  *#poll(): Task<void> {
    this.#isPolling = true;
    while (this.#requests.size > 0) {
      yield* pause(POLL_INTERVAL_MS);
      for (const [session, request] of this.#requests) {
        const { isOpen } = session.presence;
        if (isOpen && !this.#hasArrived(request)) continue;
        this.#requests.delete(session);
        if (!isOpen) continue;
        session.presence.confirm(request.id);
        this.#deps.downs.sendPulse(session);
      }
    }
    this.#isPolling = false;
  }

  #hasArrived(request: Request): boolean {
    const { logs, states, index } = this.#deps;
    if (logs.loading !== "" || logs.held !== "") return false;
    const { reached, heads } = logs.versions;
    const isRendered =
      reached?.generation === logs.config.generation &&
      reached.registryRevision >= request.revision;
    if (!isRendered) return false;
    const behind = index.hostsBehind();
    request.awaited ??= new Map(Array.from(behind, (id) => [id, heads.get(id)?.version ?? 0]));
    for (const [id, version] of request.awaited) {
      if (!behind.has(id) || states.of(id).ackedVersion >= version) request.awaited.delete(id);
    }
    return request.awaited.size === 0;
  }
}
