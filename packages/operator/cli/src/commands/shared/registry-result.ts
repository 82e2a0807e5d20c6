import type { RegistryWrite } from "@ringwall/client";
import type { Session } from "../../session.ts";
import type { WaitOptions } from "./options.ts";
import { convergedLines, waitForRegistry } from "./wait-for-change.ts";

/** Prints the result of a write to the registry, and waits until the write is in force. */
export async function reportRegistryWrite(
  session: Session,
  options: WaitOptions,
  write: RegistryWrite,
  document: object,
  lines: readonly string[],
): Promise<void> {
  const { out } = session;
  out.lines(out.json ? [] : lines);
  const converged = await waitForRegistry(session, options, write, document);
  out.result({ ...document, converged }, () => convergedLines(converged));
}
