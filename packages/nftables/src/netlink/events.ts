import {
  attributesOf,
  CHAIN,
  isAboutTable,
  MESSAGE,
  parseTableId,
  readString,
  typeOf,
} from "./messages.ts";
import { type Relay, startRelay } from "./relay.ts";

/**
 * Reports a table's changes and the end of each transaction, as lines like those of `nft monitor`.
 * That command first lists every element of every table, which never ends on a busy host.
 */
export function followEvents(
  nft: readonly string[],
  table: string,
  receive: (line: string) => void,
): Relay | undefined {
  const id = parseTableId(table);
  return startRelay(nft, "monitor", (message) => {
    const type = typeOf(message);
    if (type === MESSAGE.newGeneration) return receive("# new generation");
    if (!isAboutTable(message, id)) return;
    if (type !== MESSAGE.newChain) return receive(`change ${table}`);
    receive(`add chain ${table} ${readString(attributesOf(message)[CHAIN.name])}`);
  });
}
