import {
  type Advance,
  type AgentLink,
  type LoggedHead,
  MarkedTickets,
  type StatusRow,
  type StatusView,
} from "@ringwall/streams";
import {
  AgentState,
  fromHex,
  type GuestMark,
  type Inputs,
  toHex,
  type WorkloadStatus,
} from "@ringwall/wire";
import type { Logs } from "../logs/logs.ts";

/** Maximum number of heads that are kept for a guest until a mark covers them. */
const HEADS_KEPT = 16;

/** What is known of a guest whose head has moved past the version in its row. */
interface Progress {
  readonly workload: string;
  readonly row: StatusRow;
  /** The acknowledged version. It is only a lower bound if `digest` is empty. */
  version: number;
  digest: string;
  /** From the mark that covered the version; undefined while it is the row's. */
  acked: { readonly unixMs: number; readonly inputs: Inputs | undefined } | undefined;
  /** Later heads, oldest first. */
  later: LoggedHead[];
}

/** A mark for a record that this gateway has read too. */
interface TrustedGuestMark {
  readonly mark: GuestMark;
  /** `GuestMark.wideSets`, in hex. */
  readonly wideSets: string;
  /** Decoded when a guest first needs it. */
  tickets?: MarkedTickets;
}

/** What the marks show. */
export interface GuestMarkEvents {
  /** Called when a mark has shown that a guest has acknowledged a version. */
  readonly onAck: (guest: string, epoch: bigint, version: number) => void;
  /** Called when a mark has shown that the guests of a host may have other wide sets. */
  readonly onWideSets: (host: string) => void;
}

/**
 * Works out the versions of other gateways' guests from their rows, their hosts' marks and this gateway's
 * heads. A mark covers a head if it lists the ticket of the guest's row, names a record that this gateway
 * has read, and the head was set at or before that record in the row's epoch.
 */
export class GuestMarkReader {
  readonly #logs: Logs;
  readonly #view: StatusView;
  readonly #events: GuestMarkEvents;
  readonly #progress = new Map<string, Progress>();
  /** The guests with later heads, by their host's session. */
  readonly #behind = new Map<AgentLink, Set<Progress>>();
  /** Marks for records that this gateway has yet to read. */
  readonly #early = new Map<AgentLink, GuestMark>();
  #trusted = new WeakMap<AgentLink, TrustedGuestMark>();
  /** While `resuming`, what the marks show is not news. */
  #phase: "suspended" | "resuming" | "active" = "suspended";

  constructor(logs: Logs, view: StatusView, events: GuestMarkEvents) {
    this.#logs = logs;
    this.#view = view;
    this.#events = events;
  }

  /** Forgets everything while the logs are being read. */
  suspend(): void {
    if (this.#phase === "suspended") return;
    this.#phase = "suspended";
    for (const part of [this.#progress, this.#behind, this.#early]) part.clear();
    this.#trusted = new WeakMap();
  }

  /** Starts again from the stored rows and marks, once the logs are read. Idempotent. */
  resume(): void {
    if (this.#phase === "active") return;
    this.#phase = "resuming";
    for (const link of this.#view.links) this.onGuestMark(link);
    for (const workload of this.#view.workloads) this.onRow(workload);
    this.#phase = "active";
  }

  /** Returns the state and the acknowledged version that a row stands for. A guest needs its head to be SYNCED. */
  resolve(workload: string, row: StatusRow): Pick<StatusRow, "state" | "ackedVersion"> {
    if (row.host === "" || (row.ticket === 0 && row.state !== AgentState.SYNCED)) return row;
    const { epoch, heads, blocked } = this.#logs.versions;
    const ackedVersion = this.#progressOf(workload, row)?.version ?? row.ackedVersion;
    const hasHead = ackedVersion >= (heads.get(workload)?.version ?? 0);
    const isSynced = hasHead && (row.ticket === 0 || (epoch === row.epoch && blocked === ""));
    return { state: isSynced ? AgentState.SYNCED : AgentState.PENDING, ackedVersion };
  }

  /** Returns `WorkloadStatus.wideSets` in hex, for the version that `resolve` returns. Undefined if it is not known. */
  wideSetsOf(workload: string, row: StatusRow): string | undefined {
    const trusted = row.ticket === 0 ? undefined : this.#trusted.get(row.link);
    if (trusted !== undefined && ticketsOf(trusted).ackedUnixMs(row.ticket) !== undefined)
      return trusted.wideSets;
    return this.#progressOf(workload, row)?.acked === undefined ? row.wideSets : undefined;
  }

  /** Returns the fields in which a workload's status differs from its stored row. */
  expand(workload: string, row: StatusRow): Partial<WorkloadStatus> {
    const { state, ackedVersion } = this.resolve(workload, row);
    if (row.ticket === 0) return { state };
    const { digest = "", acked } = this.#progressOf(workload, row) ?? {};
    const isStored = state === AgentState.SYNCED && acked === undefined;
    return {
      state,
      ticket: 0,
      ackedVersion: BigInt(ackedVersion),
      ...(!isStored && { ackedDigest: fromHex(digest) }),
      ...(acked && { ackedUnixMs: BigInt(acked.unixMs) }),
      ...(acked?.inputs && { inputs: acked.inputs }),
    };
  }

  /** Call when a workload's row may have changed. */
  onRow(workload: string): void {
    const row = this.#view.get(workload);
    const progress = this.#progress.get(workload);
    if (progress !== undefined && progress.row !== row) {
      this.#progress.delete(workload);
      this.#stopWaiting(progress);
    }
    if (row !== undefined && row.ticket > 0) this.#takeHead(workload, row, "");
  }

  /** Call when a workload has a new head. Returns true if its row has a ticket. */
  onAdvance({ workload, fromVersion, fromDigest }: Advance): boolean {
    const row = this.#view.get(workload);
    if (row === undefined || row.ticket === 0) return false;
    this.#takeHead(workload, row, fromVersion === row.ackedVersion ? fromDigest : "");
    return true;
  }

  /** Call when a session has a new mark. */
  onGuestMark(link: AgentLink): void {
    const { mark } = link;
    if (mark === undefined || this.#phase === "suspended") return;
    if (mark.sequence <= this.#logs.records.last.sequence) this.#trust(link, mark);
    // Keep the earliest, or a gateway that always lags would never reach one.
    else if (mark.sequence <= (this.#early.get(link)?.sequence ?? mark.sequence))
      this.#early.set(link, mark);
  }

  /** Call after a VERSIONS record and its advances. */
  onRecord(): void {
    for (const [link, mark] of this.#early) {
      if (mark.sequence > this.#logs.records.last.sequence) continue;
      this.#early.delete(link);
      this.#trust(link, mark);
      if (link.mark !== mark) this.onGuestMark(link);
    }
  }

  #progressOf(workload: string, row: StatusRow): Progress | undefined {
    const progress = this.#progress.get(workload);
    return progress?.row === row ? progress : undefined;
  }

  /** `digest` is that of the row's version, or empty if the guest may have had others since. */
  #takeHead(workload: string, row: StatusRow, digest: string): void {
    const { epoch, heads, blocked } = this.#logs.versions;
    const head = heads.get(workload);
    if (this.#phase === "suspended" || epoch !== row.epoch || blocked !== "" || !head?.digest)
      return;
    const known = this.#progressOf(workload, row);
    if (head.version <= (known?.later.at(-1)?.version ?? known?.version ?? row.ackedVersion))
      return;
    const version = row.ackedVersion;
    const progress = known ?? { workload, row, version, digest, acked: undefined, later: [] };
    if (known === undefined) this.#progress.set(workload, progress);
    // The oldest heads stay, because the next mark covers them first.
    progress.later[Math.min(progress.later.length, HEADS_KEPT - 1)] = head;
    this.#behind.set(row.link, (this.#behind.get(row.link) ?? new Set<Progress>()).add(progress));
    const trusted = this.#trusted.get(row.link);
    if (trusted !== undefined) this.#cover(progress, trusted);
  }

  #trust(link: AgentLink, mark: GuestMark): void {
    const record = { sequence: Number(mark.sequence), timeUnixMs: Number(mark.recordUnixMs) };
    if (!this.#logs.records.has(record)) return;
    const before = this.#trusted.get(link);
    const trusted = { mark, wideSets: mark.wideSets === undefined ? "" : toHex(mark.wideSets) };
    this.#trusted.set(link, trusted);
    // A host's row repeats its mark every ten seconds.
    const hasWideSets = trusted.wideSets !== "" || Boolean(before?.wideSets);
    if (hasWideSets && describeGuests(before) !== describeGuests(trusted))
      this.#events.onWideSets(link.workload);
    for (const progress of this.#behind.get(link) ?? []) this.#cover(progress, trusted);
  }

  /** Moves a guest to the last of its heads that a mark covers. */
  #cover(progress: Progress, trusted: TrustedGuestMark): void {
    const { workload, row, later } = progress;
    const { mark } = trusted;
    const at = later.findLastIndex(({ sequence }) => sequence <= mark.sequence);
    const head = later[at];
    if (head === undefined) return;
    const unixMs = ticketsOf(trusted).ackedUnixMs(row.ticket);
    if (unixMs === undefined) return;
    progress.version = head.version;
    // If heads were left out after this one, the guest may have one of those.
    const next = later[at + 1]?.version ?? head.version + 1;
    progress.digest = next === head.version + 1 ? head.digest : "";
    progress.acked = { unixMs, inputs: mark.inputs[0] };
    progress.later = later.slice(at + 1);
    if (progress.later.length === 0) this.#stopWaiting(progress);
    if (this.#phase === "active") this.#events.onAck(workload, row.epoch, head.version);
  }

  #stopWaiting(progress: Progress): void {
    const { link } = progress.row;
    const behind = this.#behind.get(link);
    if (behind?.delete(progress) && behind.size === 0) this.#behind.delete(link);
  }
}

function ticketsOf(trusted: TrustedGuestMark): MarkedTickets {
  trusted.tickets ??= new MarkedTickets(trusted.mark);
  return trusted.tickets;
}

/** Returns a text that changes with the guests that a mark lists, and with their wide sets. */
function describeGuests(trusted: TrustedGuestMark | undefined): string {
  return `${trusted?.wideSets} ${trusted?.mark.guests.map(({ tickets }) => tickets.join()).join(" ")}`;
}
