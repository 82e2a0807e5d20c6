import type { GatewayContext } from "../context.ts";
import type { Logs } from "../logs/logs.ts";
import type { Member } from "../session/session.ts";
import { GuestLog } from "./guest-log.ts";
import { GuestMarkWriter } from "./guest-mark-writer.ts";
import type { HeadLookup } from "./head-view.ts";
import { StatusPageWriter } from "./page-writer.ts";

interface StatusWriterDeps {
  readonly context: GatewayContext;
  readonly logs: Logs;
  readonly heads: HeadLookup;
  /** Returns a guest that this gateway lists. */
  readonly guest: (workload: string) => Member | undefined;
  /** Called when a member was added, changed or removed. */
  readonly changed: (workload: string) => void;
  /** Called instead of `changed` when a guest with a ticket has acknowledged a version. */
  readonly acked: (workload: string) => void;
}

/**
 * Lists this gateway's members in STATUS: hosts on pages that are refreshed, guests in a log, and the
 * guests' versions in their hosts' marks.
 */
export class StatusWriter {
  readonly guestLog: GuestLog;
  readonly guestMarks: GuestMarkWriter;
  readonly #hosts: StatusPageWriter;

  constructor({ context, logs, heads, guest, changed, acked }: StatusWriterDeps) {
    const guestMarks: GuestMarkWriter = new GuestMarkWriter({
      context,
      logs,
      heads,
      acked,
      touched: (workload) => {
        guestLog.touch(workload);
        changed(workload);
      },
    });
    const rowOf = (member: Member) => guestMarks.rowOf(member);
    const guestLog: GuestLog = new GuestLog({ context, rowOf, guest });
    this.guestLog = guestLog;
    this.guestMarks = guestMarks;
    this.#hosts = new StatusPageWriter({ context, rowOf, changed, guestLog });
  }

  start(): void {
    this.guestLog.start();
    this.#hosts.start();
  }

  add(member: Member): void {
    if (member.link === undefined) this.#hosts.add(member);
    else member.status.list(this.guestMarks.of(member.link), member.agent.workload);
  }

  remove(member: Member): void {
    if (member.link === undefined) {
      this.#hosts.remove(member);
      this.guestMarks.forget(member);
    } else {
      member.status.unlist();
    }
  }

  /** Writes every member again, after STATUS was lost. */
  rewrite(): void {
    this.#hosts.touchAll();
    this.guestLog.rewrite();
  }
}
