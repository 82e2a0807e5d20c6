import { create, toBinary } from "@bufbuild/protobuf";
import { attempt, EffectFailed, type Task, TaskQueue, yieldToMailbox } from "@ringwall/actor";
import { callService } from "@ringwall/bus";
import { partitionOf } from "@ringwall/streams";
import { type FlowPage, FlowsStoredSchema } from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import type { DownSender } from "./down-sender.ts";
import type { Session } from "./session.ts";

const TIMEOUT_MS = 10_000;
/** Maximum number of concurrent requests to the flow-keeper. */
const WINDOW = 8;
/** Maximum number of queued pages. Further ones are dropped, and their hosts resend them. */
const WAITING_LIMIT = 256;

/**
 * Forwards agents' pages of observed flows to the flow-keeper, at low priority: pushes and
 * acknowledgements never wait for them. Pages are dropped if no flow-keeper answers.
 */
export class FlowForwarder {
  readonly #context: GatewayContext;
  readonly #downs: DownSender;
  readonly #queue: TaskQueue;
  #waiting = 0;

  constructor(context: GatewayContext, downs: DownSender) {
    this.#context = context;
    this.#downs = downs;
    this.#queue = new TaskQueue(context.tasks, WINDOW);
  }

  /**
   * Queues one part of a page. Drops it if the workload is unregistered, because a host could
   * otherwise invent ids and evict real data from FLOWS.
   */
  add(session: Session, page: FlowPage, isRegistered: boolean): void {
    this.#enqueue(session, "", page, isRegistered);
  }

  /**
   * Queues one part of a guest's page. A guest's last pages arrive after it has left its host, so
   * these pass too. The flow-keeper then checks that the sender was the host.
   */
  addForGuest(session: Session, guest: string, page: FlowPage, isGuestOfHost: boolean): void {
    const hasEnded = (page.run?.endUnixS ?? 0n) !== 0n;
    this.#enqueue(session, guest, page, isGuestOfHost || hasEnded);
  }

  #enqueue(session: Session, guest: string, page: FlowPage, isAccepted: boolean): void {
    if (!isAccepted || this.#waiting >= WAITING_LIMIT) {
      this.#count("dropped");
      return;
    }
    this.#waiting += 1;
    this.#queue.add(() => this.#forward(session, guest, page));
  }

  *#forward(session: Session, guest: string, page: FlowPage): Task<void> {
    const { workload } = session.agent;
    const partition = partitionOf(guest || session.agent.workload);
    const request =
      guest === "" ? { workload, page } : { workload: guest, host: workload, guestPage: page };
    yield* yieldToMailbox();
    this.#waiting -= 1;
    const options = { partition, timeoutMs: TIMEOUT_MS };
    const answer = yield* attempt(callService(this.#context.names, "flow.store", request, options));
    if (answer instanceof EffectFailed) {
      this.#count("dropped");
      return;
    }
    const { error, stored, isBase } = answer;
    this.#count(error === undefined ? "passed" : "refused");
    if (stored) {
      const { day, id } = page;
      this.#downs.sendFlowsStored(
        session,
        toBinary(FlowsStoredSchema, create(FlowsStoredSchema, { day, id, guest, isBase })),
      );
    }
  }

  #count(result: "passed" | "refused" | "dropped"): void {
    this.#context.outbox.count("ringwall_flow_parts_total", { result });
  }
}
