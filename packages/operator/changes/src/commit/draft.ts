import type { OperatorError } from "@ringwall/basics";
import {
  type AlreadyRead,
  type Change,
  effectivePuts,
  type ModeEffect,
  type NamedDocuments,
} from "@ringwall/client";
import type { ChangeFacts, CheckOptions } from "../checks/facts.ts";
import type { ChangeContext } from "../context.ts";
import type { SourceLocator } from "./accepted.ts";

/** The options that the commands which commit have in common. */
export interface CommitOptions extends CheckOptions {
  readonly dryRun?: boolean;
  readonly author?: string;
  readonly owner?: readonly string[];
}

/** A change that a command has made from the live tree. */
export interface ChangeDraft {
  /** Puts that the base has already are left out of the commit, but the wait covers them. */
  readonly change: Omit<Change, "environment" | "dryRun">;
  readonly known?: AlreadyRead;
  /** What only the command knows. With the key `foreign` or `repo`, it has checked the owners itself. */
  readonly facts?: ChangeFacts;
  /** The documents that the command names. Default: those of `change`. */
  readonly named?: NamedDocuments;
  /**
   * Returns the paths that the named documents refer to. A concurrent commit to either ends the
   * command. Without this, it runs again after any commit, which suits an edit that sets values.
   */
  readonly uses?: () => readonly string[];
  /** Returns the hosts that the author explicitly takes out of enforced mode. */
  readonly weakens?: (effect: ModeEffect) => readonly string[];
  /** Runs once the change has passed the client's checks, before it is sent. */
  readonly beforeSending?: (change: Change) => Promise<void>;
  /** Adds details to the refusal that ends the command. */
  readonly explain?: (refusal: OperatorError) => Promise<OperatorError>;
  readonly locate?: SourceLocator;
  /** If set, there is nothing to commit. */
  readonly settled?: unknown;
}

/** Completes a drafted change with the options. */
export function toChange(
  context: ChangeContext,
  { author, confirmWithin, override, dryRun = false }: CommitOptions,
  change: ChangeDraft["change"],
): Change {
  return {
    ...change,
    puts: effectivePuts(change.base, change.puts),
    environment: context.globals.environment ?? change.base.environment,
    dryRun,
    ...(author === undefined ? {} : { claimedAuthor: author }),
    ...(confirmWithin === undefined ? {} : { confirmWithinMs: confirmWithin }),
    ...(override === undefined ? {} : { override }),
  };
}

/** Adds the reason of `--allow-drift` to a commit's message. */
export function withDriftReason(message: string, reason: string | undefined): string {
  return reason === undefined ? message : `${message} (drift allowed: ${reason})`;
}

/** Returns the documents that a command names. A change without any names all. */
export function namedOf({ named, change }: ChangeDraft): NamedDocuments {
  const paths = new Set([...change.puts, ...change.removals].map(({ path }) => path));
  return (
    named ?? { files: change.base.files, isNamed: (path) => paths.size === 0 || paths.has(path) }
  );
}
