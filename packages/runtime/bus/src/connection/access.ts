import { messageOf } from "@ringwall/basics";
import {
  type AccountName,
  type ConnectionFlags,
  type Context,
  folderFiles,
  resolveContext,
  standaloneFiles,
} from "@ringwall/keys";
import { BusError } from "../errors.ts";

/**
 * Returns how a service connects: with the keys in `folder`, overridden by the `--nats-*` flags.
 * Throws BusError `invalid-option` if neither names credentials.
 */
export function resolveAccess(
  folder: string,
  account: AccountName,
  flags: ConnectionFlags,
): Context {
  const { natsCreds = "" } = flags;
  if (folder === "" && natsCreds === "") {
    const how = "create the keys with `ringwall keys init`";
    throw new BusError("invalid-option", `--keys must name this service's key folder; ${how}`);
  }
  try {
    const files = folder === "" ? standaloneFiles(natsCreds) : folderFiles(folder, account, flags);
    return resolveContext(files, flags);
  } catch (error) {
    throw new BusError("invalid-option", messageOf(error));
  }
}
