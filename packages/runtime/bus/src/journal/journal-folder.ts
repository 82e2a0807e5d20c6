import { join } from "node:path";
import { type OwnValues, ownOptions, text } from "../service/own-options.ts";
import type { ServiceEnv } from "../service/service-definition.ts";
import type { JournalFolder } from "./journal.ts";
import { openJournalFile } from "./json-lines-file.ts";

/** The option of the services that keep journals. */
export const JOURNAL_OPTIONS = ownOptions("RINGWALL_", {
  revocationsDir: text(
    "",
    "directory outside the NATS store that keeps revocations and quarantines across a restore; empty: the keys folder",
  ),
});

type JournalEnv = Pick<ServiceEnv<OwnValues<typeof JOURNAL_OPTIONS>>, "options" | "keys">;

/** Returns the directory in which a service keeps files across restarts, if it has one. */
export function stateDirectory({ options, keys }: JournalEnv): string | undefined {
  return options.revocationsDir || keys || undefined;
}

/** Returns the folder of a service's journals, or undefined if it has none. */
export function journalFolder(env: JournalEnv): JournalFolder | undefined {
  const directory = stateDirectory(env);
  if (directory === undefined) return undefined;
  return (name) => openJournalFile(join(directory, name));
}
