/** What a command hands to `runChange`, and what it gets back. */

import type { FindingLine, OperatorError } from "@ringwall/basics";
import type { SourceLocator } from "@ringwall/changes";
import type { Change, ModeEffect, NamedDocuments } from "@ringwall/client";
import type { CommitAccepted } from "@ringwall/wire";
import type { Line } from "../../output/out.ts";
import type { WaitOptions } from "../shared/options.ts";

/** The options that the commands which commit have in common. */
export interface ChangeOptions extends WaitOptions {
  readonly message?: string;
  readonly dryRun?: boolean;
  readonly author?: string;
  readonly owner?: readonly string[];
  readonly confirmWithin?: number;
  readonly expectClosed?: number;
  readonly expectFrozen?: number;
  readonly override?: string;
  /** Window of observed flows in milliseconds; default seven days. */
  readonly since?: number;
  /** List all connection changes, not only the first. */
  readonly all?: boolean;
}

/** A change that a command has made from the live tree. */
export interface Draft {
  /** Puts that the base has already are left out of the commit, but the wait covers them. */
  readonly change: Omit<Change, "environment" | "dryRun" | "checkModes">;
  /** The documents that the command names. Default: those of `change`. */
  readonly named?: NamedDocuments;
  /**
   * Returns the paths that the named documents refer to. A concurrent commit to either ends the
   * command. Without this, it runs again after any commit, which suits an edit that sets values.
   */
  readonly uses?: () => readonly string[];
  /** Replaces the check that the change writes no document of another owner. */
  readonly findOwnerRefusal?: () => OperatorError | undefined;
  /** Runs after the owners were checked, and throws to stop the command. */
  readonly check?: (change: Change) => Promise<void>;
  /** Returns the hosts that the author explicitly takes out of enforced mode. */
  readonly weakens?: (effect: ModeEffect) => readonly string[];
  /** Throws to refuse an effect on modes. A dry run skips it. */
  readonly confirmModes?: (effect: ModeEffect) => void;
  /** True for a quarantine, which closes hosts completely on purpose, and cuts their open connections. */
  readonly isolates?: boolean;
  /** True if the change is checked against observed flows even without `--dry-run`. */
  readonly asksSeen?: boolean;
  readonly locate?: SourceLocator;
  /** Returns the command's own warnings, once the control plane has accepted the change. */
  readonly findWarnings?: () => Promise<readonly FindingLine[]>;
  /** If set, there is nothing to commit, and this is reported instead. */
  readonly settled?: Report | undefined;
  readonly report: (outcome: Outcome) => Report | Promise<Report>;
}

/** A change that was committed, or would be. */
export interface Outcome {
  readonly change: Change;
  readonly commit: CommitAccepted;
  readonly modes: ModeEffect;
  /** In a dry run, the result of `weakens`. */
  readonly weakened: readonly string[];
  readonly warnings: readonly FindingLine[];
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
