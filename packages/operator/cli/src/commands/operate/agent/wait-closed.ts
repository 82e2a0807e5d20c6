import { setTimeout as delay } from "node:timers/promises";
import { OperatorError } from "@ringwall/basics";
import { count, type Operator } from "@ringwall/client";
import { type OpenHost, OpenHosts } from "./open-hosts.ts";

const POLL_INTERVAL_MS = 300;

/** Whether other hosts have removed a revoked workload from their rules. */
export interface RevocationProgress {
  /** True if every host is known to have removed the workload. */
  readonly closed: boolean;
  readonly open: readonly OpenHost[];
  /** Why the hosts could not be checked; empty if they were. */
  readonly problem: string;
}

/**
 * Polls until no host lists the revoked workload as a peer, `seconds` have passed, or the command is
 * interrupted. The revocation is already stored, so a failed check is reported and not thrown.
 */
export async function waitClosed(
  operator: Operator,
  id: string,
  seconds: number,
  interrupted: AbortSignal,
): Promise<RevocationProgress> {
  const deadlineMs = performance.now() + seconds * 1_000;
  let hosts: OpenHosts | undefined;
  let open: readonly OpenHost[] = [];
  for (;;) {
    let problem = "";
    try {
      hosts ??= await OpenHosts.of(operator, id);
      open = await hosts.list();
      if (open.length === 0) return { closed: true, open, problem };
    } catch (error) {
      if (!(error instanceof OperatorError)) throw error;
      problem = error.message;
      if (error.code !== "transport") return { closed: false, open, problem };
    }
    if (interrupted.aborted || performance.now() >= deadlineMs) {
      return { closed: false, open, problem };
    }
    await delay(POLL_INTERVAL_MS, undefined, { signal: interrupted }).catch(() => undefined);
  }
}

/** Formats a summary and one line for each host that may still allow the workload. */
export function revocationLines(
  id: string,
  { closed, open, problem }: RevocationProgress,
): string[] {
  if (closed) return [`no host lists ${id} as a peer`];
  const hosts = open.map(({ workload, state, detail }) => `  ${workload}: ${state} (${detail})`);
  return [
    ...(problem === "" ? [] : [`could not check which hosts still allow ${id}: ${problem}`]),
    ...(open.length === 0 ? [] : [`${count(open.length, "host")} may still allow ${id}:`]),
    ...hosts,
  ];
}
