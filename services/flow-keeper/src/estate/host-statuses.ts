import type { HostFlowStatus } from "@ringwall/analysis";
import { readStatusPage } from "@ringwall/streams";
import { AgentState } from "@ringwall/wire";
import type { FlowContext } from "../context.ts";

/** Each host's latest flow reporting status, as gateways publish it in STATUS. */
export class HostStatuses {
  readonly #context: FlowContext;
  /** STATUS pages, kept encoded because they arrive every ten seconds and are rarely read. */
  readonly #pages = new Map<string, Uint8Array>();

  constructor(context: FlowContext) {
    this.#context = context;
  }

  /** Starts reading STATUS. */
  start(): void {
    const { names, tasks } = this.#context;
    tasks.keepFollowing(
      { stream: "STATUS", filters: [names.statusAll], from: "last-per-subject" },
      {
        record: ({ subject, payload }) => {
          if (payload.length === 0) this.#pages.delete(subject);
          else this.#pages.set(subject, new Uint8Array(payload));
        },
        lost: () => this.#pages.clear(),
      },
    );
  }

  /** Returns the status of every host that has or had a session. The latest session wins. */
  read(): ReadonlyMap<string, HostFlowStatus> {
    const reports = new Map<string, HostFlowStatus>();
    const sessions = new Map<string, bigint>();
    for (const payload of this.#pages.values()) {
      for (const status of readStatusPage({ payload })?.workloads ?? []) {
        const { workload, session, state, flowsId, flowsUntilUnixS, seenUnixMs } = status;
        if (session < (sessions.get(workload) ?? 0n)) continue;
        sessions.set(workload, session);
        reports.set(workload, {
          isOnline: state !== AgentState.OFFLINE,
          pageId: Number(flowsId),
          untilS: Number(flowsUntilUnixS),
          heardS: Math.floor(Number(seenUnixMs) / 1000),
        });
      }
    }
    return reports;
  }
}
