/** What a command hands to `runChange`, and what it gets back. */

import type { FindingLine } from "@ringwall/basics";
import type { ChangeDraft, CommitOptions, Outcome } from "@ringwall/changes";
import type { Comparison } from "@ringwall/client";
import type { Line } from "../../output/out.ts";
import type { WaitOptions } from "../shared/options.ts";

/** The options that the commands which commit have in common. */
export interface ChangeOptions extends CommitOptions, WaitOptions {
  readonly message?: string;
  /** Window of observed flows in milliseconds; default seven days. */
  readonly since?: number;
  /** List all connection changes, not only the first. */
  readonly all?: boolean;
}

/** A drafted change, and how to report it. */
export interface Draft extends ChangeDraft {
  /** True for a quarantine, which closes hosts completely on purpose, and cuts their open connections. */
  readonly isolates?: boolean;
  /** True if the change is checked against observed flows even without `--dry-run`. */
  readonly asksSeen?: boolean;
  /** Returns the command's own warnings, once the control plane has accepted the change. */
  readonly findWarnings?: (comparison: Comparison) => Promise<readonly FindingLine[]>;
  /** If set, there is nothing to commit, and this is reported instead. */
  readonly settled?: Report | undefined;
  readonly report: (outcome: Outcome) => Report | Promise<Report>;
}

/** A command's own part of the output. */
export interface Report {
  /** Fields of the JSON document. They replace the common ones. */
  readonly data: Readonly<Record<string, unknown>>;
  /** What comes first. */
  readonly lines: readonly Line[];
  /** What follows the changes of modes. */
  readonly details?: readonly string[];
  /** What follows the connections. */
  readonly closing?: readonly string[];
}
