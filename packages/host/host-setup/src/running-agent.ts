import {
  type NamesDetail,
  type NamesView,
  networkDirectoryOf,
  requestNames,
} from "@ringwall/agent";
import { messageOf, OperatorError, systemCode } from "@ringwall/basics";

/** Asks this host's running agent about domain names. Returns the error if that fails. */
export async function readNamesView(
  environment: NodeJS.ProcessEnv,
  detail: NamesDetail,
): Promise<NamesView | OperatorError> {
  try {
    return await requestNames(await networkDirectoryOf(environment), detail);
  } catch (error) {
    const code = systemCode(error);
    if (code === "EACCES") {
      return new OperatorError("denied", "only root and the agent's user may read learned names", {
        hint: "run this command as root",
      });
    }
    if (code === "ENOENT" || code === "ECONNREFUSED") {
      return new OperatorError("refused", "no running agent learns names on this host", {
        hint: "start the agent with --backend nftables, or restart it",
      });
    }
    return new OperatorError("refused", `the agent does not answer: ${messageOf(error)}`, {
      hint: "see the agent's log",
    });
  }
}
