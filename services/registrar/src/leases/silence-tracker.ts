import { lastHeardMs } from "@ringwall/policy";
import { Silence, type WorkloadRecord, WorkloadSource } from "@ringwall/wire";

/** A serving host is silent after this long without a heartbeat, which it sends every 3 s. */
export const SILENT_AFTER_MS = 10_000;
/** An agent that has said that it stops has this long to return, as from an upgrade on a busy host. */
export const RESTART_MS = 120_000;

/**
 * Notices within seconds that a serving host is not heard, so that routes can avoid it. A wrong
 * verdict costs little, because it changes no rule and the panic rule limits its effect on routes.
 */
export class SilenceTracker {
  /** When each serving host that is not silent was last heard, longest ago first. */
  readonly #heardMs = new Map<string, number>();
  /** The same for the hosts whose agent is expected to restart. */
  readonly #restartingMs = new Map<string, number>();
  readonly #silences = new Map<string, Silence>();

  of(id: string): Silence | undefined {
    return this.#silences.get(id);
  }

  /** Continues from a stored record, as if its host had just been heard unless it is silent. */
  resume({ id, silence, source, rows }: WorkloadRecord, nowMs: number): void {
    this.drop(id);
    if (silence !== undefined) this.#silences.set(id, silence);
    const isServing = source === WorkloadSource.AGENT && rows.length > 0;
    if (silence === Silence.STOPPED) this.#restartingMs.set(id, nowMs);
    else if (silence === undefined && isServing) this.#heardMs.set(id, nowMs);
  }

  /** Records a heartbeat. Only a serving host is expected to send the next one soon. */
  hear(id: string, isServing: boolean, nowMs: number): void {
    this.drop(id);
    if (isServing) this.#heardMs.set(id, nowMs);
  }

  /** Records that the agent of a host that was just heard stops. */
  stop(id: string, isShutdown: boolean): void {
    const heardMs = this.#heardMs.get(id);
    if (heardMs === undefined) return;
    this.#silences.set(id, Silence.STOPPED);
    if (isShutdown) return;
    this.#heardMs.delete(id);
    this.#restartingMs.set(id, heardMs);
  }

  /** Marks as silent and returns the hosts last heard before `sinceMs`, or longer ago if they restart. */
  lapse(sinceMs: number): string[] {
    return [
      ...this.#lapse(this.#heardMs, sinceMs),
      ...this.#lapse(this.#restartingMs, sinceMs + SILENT_AFTER_MS - RESTART_MS),
    ];
  }

  drop(id: string): void {
    this.#heardMs.delete(id);
    this.#restartingMs.delete(id);
    this.#silences.delete(id);
  }

  clear(): void {
    this.#heardMs.clear();
    this.#restartingMs.clear();
    this.#silences.clear();
  }

  #lapse(hosts: Map<string, number>, sinceMs: number): string[] {
    const lapsed: string[] = [];
    for (const [id, heardMs] of hosts) {
      if (heardMs >= sinceMs) break;
      hosts.delete(id);
      this.#silences.set(id, Silence.SILENT);
      lapsed.push(id);
    }
    return lapsed;
  }
}

/** Returns a record's `unheardUnixMs` once it has this silence. */
export function unheardSince(
  record: WorkloadRecord,
  silence: Silence | undefined,
  wallMs: number,
): number | undefined {
  if (silence === undefined) return record.unheardUnixMs;
  if (record.silence !== undefined) return lastHeardMs(record);
  return silence === Silence.SILENT ? wallMs - SILENT_AFTER_MS : wallMs;
}
