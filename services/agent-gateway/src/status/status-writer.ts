import type { GatewayContext } from "../context.ts";
import type { Member } from "../session/session.ts";
import { GuestLog } from "./guest-log.ts";
import type { HeadLookup } from "./head-view.ts";
import { OldReaders } from "./old-readers.ts";
import { StatusPageWriter } from "./page-writer.ts";
import type { Listing } from "./session-status.ts";

interface StatusWriterDeps {
  readonly context: GatewayContext;
  readonly heads: HeadLookup;
  /** Returns a guest that this gateway lists. */
  readonly guest: (workload: string) => Member | undefined;
  /** Called when a member was added, changed or removed. */
  readonly changed: (workload: string) => void;
}

/** Lists this gateway's members in STATUS: hosts on pages that are refreshed, and guests in a log. */
export class StatusWriter {
  readonly oldReaders: OldReaders;
  readonly guestLog: GuestLog;
  readonly #hosts: StatusPageWriter;
  readonly #guestListing: Listing;

  constructor({ context, heads, guest, changed }: StatusWriterDeps) {
    this.oldReaders = new OldReaders(context);
    const needsRefresh = () => this.oldReaders.arePresent;
    const guestLog = new GuestLog({ context, heads, guest, needsRefresh });
    this.guestLog = guestLog;
    this.#hosts = new StatusPageWriter({ context, heads, changed, guestLog });
    this.#guestListing = {
      touch: (workload) => {
        guestLog.touch(workload);
        changed(workload);
      },
    };
  }

  start(): void {
    this.oldReaders.start();
    this.guestLog.start();
    this.#hosts.start();
  }

  add(member: Member): void {
    if (member.link === undefined) this.#hosts.add(member);
    else member.status.list(this.#guestListing, member.agent.workload);
  }

  remove(member: Member): void {
    if (member.link === undefined) this.#hosts.remove(member);
    else member.status.unlist();
  }

  /** Writes every member again, after STATUS was lost. */
  rewrite(): void {
    this.#hosts.touchAll();
    this.guestLog.rewrite();
  }
}
