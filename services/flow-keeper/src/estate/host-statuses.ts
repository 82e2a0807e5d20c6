import type { HostFlowStatus } from "@ringwall/analysis";
import { flowsUntilS, StatusView } from "@ringwall/streams";
import { AgentState } from "@ringwall/wire";
import type { FlowContext } from "../context.ts";

/** Each host's latest flow reporting status, as gateways publish it in STATUS. */
export class HostStatuses {
  readonly #context: FlowContext;
  readonly #view = new StatusView();

  constructor(context: FlowContext) {
    this.#context = context;
  }

  /** Starts reading STATUS. */
  start(): void {
    const { names, tasks, moment } = this.#context;
    tasks.keepFollowing(
      { stream: "STATUS", filters: [names.statusAll], from: "last-per-subject" },
      {
        record: (record) => this.#view.add(record, moment()),
        lost: () => this.#view.clear(),
      },
    );
  }

  /** Returns the status of every workload that has or had a session. The latest session wins. */
  read(): ReadonlyMap<string, HostFlowStatus> {
    while (this.#view.queued > 0) this.#view.applyNext();
    const reports = new Map<string, HostFlowStatus>();
    for (const workload of this.#view.workloads) {
      const row = this.#view.get(workload);
      if (row === undefined) continue;
      reports.set(workload, {
        isOnline: row.state !== AgentState.OFFLINE,
        pageId: row.flowsId,
        untilS: flowsUntilS(row),
        heardS: Math.floor(row.link.seenUnixMs / 1000),
      });
    }
    return reports;
  }
}
