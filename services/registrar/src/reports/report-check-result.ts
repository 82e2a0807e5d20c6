/** Combines the reported result of a health check with the stored one. */
import { create } from "@bufbuild/protobuf";
import { MAX_CHECKED_ADDRESSES } from "@ringwall/endpointmeta";
import { type CheckResult, CheckResultSchema, Silence, type WorkloadRecord } from "@ringwall/wire";

/** What a reported result is read against. */
export interface CheckContext {
  /** The workload's addresses after this report. */
  readonly addresses: readonly string[];
  readonly existing: WorkloadRecord | undefined;
  readonly wallMs: number;
}

/**
 * Returns the result to store for a service, without its `failure`. An address that a restarted agent has
 * not decided keeps its stored result, so that one late answer resets no connection.
 */
export function nextCheckResult(
  reported: CheckResult,
  service: string | undefined,
  { addresses, existing, wallMs }: CheckContext,
): CheckResult {
  const former = storedCheck(existing, service);
  const kept = (list: "passing" | "flapping") =>
    addresses
      .filter(
        (each) =>
          reported[list].includes(each) ||
          (reported.undecided.includes(each) && former?.[list].includes(each)),
      )
      .slice(0, MAX_CHECKED_ADDRESSES);
  const passing = kept("passing");
  const flapping = passing.length === 0 ? kept("flapping") : [];
  const next = create(CheckResultSchema, { passing, flapping });
  const isConfirmed = passes(reported) || reported.hasSucceeded === true;
  if (passes(next) && (reported.isDoubted || (former?.isDoubted && !passes(reported))))
    next.isDoubted = true;
  if (existing === undefined || former === undefined) return next;

  const unheardUnixMs = former.unheardUnixMs ?? existing.unheardUnixMs;
  if (passes(next) && !isConfirmed && unheardUnixMs !== undefined) {
    const isSilent = [former.silence, existing.silence].includes(Silence.SILENT);
    next.silence = isSilent ? Silence.SILENT : Silence.STOPPED;
    next.unheardUnixMs = unheardUnixMs;
  }
  const [was, is] = [isSure(former), isSure(next)];
  const beganUnixMs = is && !was ? wallMs : former.beganUnixMs;
  const endedUnixMs = was && !is ? (unheardUnixMs ?? wallMs) : former.endedUnixMs;
  if (beganUnixMs !== undefined) next.beganUnixMs = beganUnixMs;
  if (endedUnixMs !== undefined) next.endedUnixMs = endedUnixMs;
  return next;
}

function storedCheck(
  record: WorkloadRecord | undefined,
  service: string | undefined,
): CheckResult | undefined {
  if (!record?.hasRowChecks) return record?.check;
  return record.rows.find((row) => row.service === service)?.check;
}

function passes({ passing, flapping }: CheckResult): boolean {
  return passing.length + flapping.length > 0;
}

function isSure(check: CheckResult): boolean {
  return passes(check) && check.isDoubted !== true;
}
