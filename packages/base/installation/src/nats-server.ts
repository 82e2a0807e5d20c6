import { OperatorError } from "@ringwall/basics/operator-error";
import { toolsDirectory } from "./installation.ts";
import { type NatsBinary, provideNatsServerIn } from "./tools/nats-server.mjs";

/**
 * Finds a nats-server that is new enough: `$RINGWALL_NATS_SERVER`, one on PATH, or an earlier download.
 * Otherwise downloads one into `toolsDirectory()` and reports progress through `say`. Throws OperatorError
 * `usage` with what was tried.
 */
export async function provideNatsServer(
  environment: Readonly<Record<string, string | undefined>>,
  say: (text: string) => void,
): Promise<NatsBinary> {
  try {
    return await provideNatsServerIn(toolsDirectory(environment), environment, say);
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    const [message = "", ...lines] = error.message.split("\n");
    throw new OperatorError("usage", message, { lines });
  }
}
