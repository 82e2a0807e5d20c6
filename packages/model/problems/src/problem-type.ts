import type { AlertEvent } from "@ringwall/wire";
import type { Facts } from "./facts.ts";

/** A row of the catalogue. */
export interface ProblemType {
  /** Its heading in the console and in the runbook's index. */
  readonly title: string;
  /** Its line in `ringwall status`. */
  readonly topic: string;
  /** Its subject in `ringwall doctor`, if that is not `topic`. */
  readonly component?: string;
  /** `doctor` and `status --check` exit with 6 for a critical problem. `doctor` shows no notice. */
  readonly severity: "critical" | "warning" | "notice";
  /** What its subjects are, if the console has a screen for them. */
  readonly about?: "workload" | "service";
  readonly find: (facts: Facts) => readonly Finding[];
  readonly remedy: string;
  /** The arguments of the command that shows more. For a workload, it is `get workloads ID`. */
  readonly command?: string;
  readonly alert?: AlertEvent;
  /** Stands for all findings in an alert that has a single subject. */
  readonly summarize?: (findings: number) => string;
  /** Its heading or alert name in the runbook, if that is not its own alert's. */
  readonly runbook?: string;
  /** Set if a hold of the control plane causes it. */
  readonly followsHold?: true;
  /** Set if only this reader has the facts, apart from the alert sender and `status --check`. */
  readonly shownBy?: "doctor" | "console";
}

/** One occurrence of a problem. */
export interface Finding {
  /** The workload, service, sink or Kubernetes object concerned. Empty if `text` names it. */
  readonly subject: string;
  readonly text: string;
  /** Further lines, such as the cause. */
  readonly details?: readonly string[];
  /** Replaces the row's remedy with one that fits this case. */
  readonly remedy?: string;
  /** Replaces the row's command. */
  readonly command?: string;
  /** Replaces the row's component. */
  readonly component?: string;
  /** Its id in an alert, if that is not `subject`. */
  readonly alertId?: string;
}

/** Returns the one finding of a problem without a subject, or none if `text` is empty. */
export function single(text: string | undefined, rest?: Partial<Finding>): Finding[] {
  return text ? [{ subject: "", text, ...rest }] : [];
}

/** Returns a finding that counts what a service has left out of a list, or none. */
export function unlisted(listed: readonly unknown[], total: number): Finding[] {
  return single(total > listed.length ? `and ${total - listed.length} more` : "");
}
