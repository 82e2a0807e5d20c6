import { deferred } from "@ringwall/actor";
import {
  attributesOf,
  CHAIN,
  encodeNoop,
  isAboutTable,
  MESSAGE,
  parseTableId,
  readString,
  typeOf,
} from "./messages.ts";
import { type Relay, startRelay } from "./relay.ts";

/** A relay that lags by more than this is not trusted. */
const CATCH_UP_MS = 2000;

export interface EventRelay extends Relay {
  /**
   * Returns a value that stays the same until any process changes the table. Undefined if the relay
   * does not answer. Its request is acknowledged behind all earlier events, and a lost event ends
   * the relay, so no finished transaction is missed.
   */
  revision(): Promise<symbol | undefined>;
}

/**
 * Reports a table's changes and the end of each transaction, as lines like those of `nft monitor`.
 * That command first lists every element of every table, which never ends on a busy host.
 */
export function followEvents(
  nft: readonly string[],
  table: string,
  receive: (line: string) => void,
): EventRelay | undefined {
  const id = parseTableId(table);
  let revision: symbol | undefined;
  /** Set while a request is unanswered, even after its timeout. */
  let acknowledge: ((revision: symbol) => void) | undefined;
  const relay = startRelay(nft, "monitor", (message) => {
    const type = typeOf(message);
    if (type === MESSAGE.error) {
      revision ??= Symbol(table);
      acknowledge?.(revision);
      acknowledge = undefined;
      return;
    }
    if (type === MESSAGE.newGeneration) return receive("# new generation");
    if (!isAboutTable(message, id)) return;
    revision = undefined;
    if (type !== MESSAGE.newChain) return receive(`change ${table}`);
    receive(`add chain ${table} ${readString(attributesOf(message)[CHAIN.name])}`);
  });
  if (relay === undefined) return undefined;
  return {
    ...relay,
    async revision() {
      if (acknowledge !== undefined) return undefined;
      const { promise, resolve } = deferred<symbol | undefined>();
      acknowledge = resolve;
      const timer = setTimeout(() => resolve(undefined), CATCH_UP_MS);
      relay.child.stdin.write(encodeNoop());
      return promise.finally(() => clearTimeout(timer));
    },
  };
}
