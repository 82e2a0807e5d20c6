import { create, toBinary } from "@bufbuild/protobuf";
import type { Clock, Sender } from "@ringwall/actor";
import type { Telemetry } from "@ringwall/telemetry";
import { type AuditRecord, AuditRecordSchema } from "@ringwall/wire";
import { sanitizeAuthor } from "../api/claimed-author.ts";
import type { Bus } from "../connection/connect.ts";
import { append } from "../driver/append.ts";
import type { WriteGate } from "../reserve/write-gate.ts";
import { type AuditData, extractAuditData, KEY_PREFIX_LENGTH } from "./audited.ts";

/** Maximum time that a response waits for its audit record. The write is retried for longer. */
const RESPONSE_WAIT_MS = 1000;
/**
 * Rate limit for refusal records, per instance. Without it, an attacker could flood AUDIT with
 * refused requests to hide earlier actions.
 */
const REFUSALS_PER_MINUTE = 100;
const MINUTE_MS = 60_000;
/** Maximum lengths of a record's text fields, in bytes. Together they fit AUDIT_RECORD_BYTES. */
const WHO_BYTES = 128;
const TARGET_BYTES = 256;
const DETAIL_BYTES = 320;

/** A request that has been answered and may need an audit record. */
export interface AuditedRequest {
  /** Operation without prefix and partition, for example `config.commit`. */
  readonly operation: string;
  readonly payload: Uint8Array;
  /** The request's signer, for operations that require a signature. */
  readonly sender?: Sender;
}

interface AuditLogDeps {
  readonly bus: Bus;
  readonly clock: Clock;
  readonly telemetry: Pick<Telemetry, "perform">;
  readonly gate?: WriteGate;
}

/**
 * Writes changes and refused requests to AUDIT. Auditing fails open: a change takes effect even if
 * its record cannot be stored, because a stolen host must be revocable while AUDIT is full. Such a
 * record is written in full to the service's log, and increments a counter that an alert watches.
 */
export class AuditLog {
  readonly #deps: AuditLogDeps;
  #minute = 0;
  #refusals = 0;

  constructor(deps: AuditLogDeps) {
    this.#deps = deps;
    // Create the counter at zero, so that an alert can see its first increase.
    deps.telemetry.perform({ kind: "count", name: "ringwall_audit_failed_total", by: 0 });
  }

  /**
   * Writes a request's record, if it needs one. Resolves once it is stored, or after one second.
   */
  async write(request: AuditedRequest, answer: Uint8Array): Promise<void> {
    const record = this.#buildRecord(request, answer);
    if (record === undefined || (record.outcome !== "done" && !this.#countRefusal())) return;
    const late = Promise.withResolvers<void>();
    const timer = setTimeout(late.resolve, RESPONSE_WAIT_MS);
    await Promise.race([this.#store(record), late.promise]);
    clearTimeout(timer);
  }

  #buildRecord({ operation, sender, payload }: AuditedRequest, answer: Uint8Array) {
    const error = sender?.refused;
    const refused = error === undefined ? undefined : { target: "", error };
    const done: AuditData | undefined = extractAuditData(operation, payload, answer) ?? refused;
    const asked = done?.asked;
    const who =
      asked === undefined ? sender?.name : `${asked.by} ${asked.key.slice(0, KEY_PREFIX_LENGTH)}`;
    // The `--author` name is recorded only if a verified key signed the request. It uses part of
    // the space reserved for the detail.
    const claim = sender?.name ? (done?.claimedAuthor ?? "") : "";
    const claimedAuthor = truncate(sanitizeAuthor(claim), WHO_BYTES);
    return (
      done &&
      create(AuditRecordSchema, {
        timeUnixMs: BigInt(Math.trunc(this.#deps.clock.wallMs())),
        who: truncate(who ?? "", WHO_BYTES),
        role: sender?.role ?? "",
        key: truncate(asked?.key ?? sender?.key ?? "", WHO_BYTES),
        verb: operation,
        target: truncate(done.target, TARGET_BYTES),
        outcome: done.error?.code ?? "done",
        detail: truncate(done.error?.message ?? "", DETAIL_BYTES - (claim ? WHO_BYTES + 3 : 0)),
        claimedAuthor,
      })
    );
  }

  /**
   * Counts a refusal. Returns false if it exceeds this minute's limit; it then goes only to a
   * metric.
   */
  #countRefusal(): boolean {
    const minute = Math.floor(this.#deps.clock.monotonicMs() / MINUTE_MS);
    this.#refusals = minute === this.#minute ? this.#refusals + 1 : 1;
    this.#minute = minute;
    const hasRoom = this.#refusals <= REFUSALS_PER_MINUTE;
    if (!hasRoom) {
      this.#deps.telemetry.perform({ kind: "count", name: "ringwall_audit_skipped_total" });
    }
    return hasRoom;
  }

  async #store(record: AuditRecord): Promise<void> {
    const { bus, clock, telemetry, gate } = this.#deps;
    const effect = {
      kind: "append",
      tag: "",
      stream: "AUDIT",
      subject: bus.names.audit,
      payload: toBinary(AuditRecordSchema, record),
    } as const;
    const write = () => append(bus, effect, () => clock.monotonicMs());
    // A change that a full store has accepted is recorded if it fits. Refusals must not use the room.
    const outcome = await (gate === undefined || record.outcome === "done"
      ? write()
      : gate.pass(effect, write));
    if (!outcome.ok) {
      const { who, role, key, verb, target, outcome: result, detail, claimedAuthor } = record;
      telemetry.perform({ kind: "count", name: "ringwall_audit_failed_total" });
      telemetry.perform({
        kind: "log",
        level: "error",
        message: `cannot write the audit record: ${outcome.detail}`,
        fields: {
          who,
          role,
          key,
          verb,
          target,
          outcome: result,
          detail,
          ...(claimedAuthor && { claimed_author: claimedAuthor }),
        },
      });
    }
  }
}

function truncate(text: string, bytes: number): string {
  const whole = Buffer.from(text);
  // Drop a multi-byte character that the cut has split.
  return whole.length <= bytes
    ? text
    : `${whole
        .subarray(0, bytes - 3)
        .toString()
        .replace(/\uFFFD+$/, "")}…`;
}
