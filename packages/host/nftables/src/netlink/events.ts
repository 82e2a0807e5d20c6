import { deferred } from "@ringwall/basics";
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

/** A position in a table's history. Counts are comparable only if they have the same listener. */
export interface Revision {
  readonly listener: symbol;
  /** The number of transactions on the table, by any process, that the listener has seen. */
  readonly transactions: number;
}

export interface EventRelay extends Relay {
  /**
   * Returns the table's revision, or undefined if the relay does not answer. Its request is
   * acknowledged behind all earlier events, and a lost event ends the relay, so no finished
   * transaction is missed.
   */
  revision(): Promise<Revision | undefined>;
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
  const listener = Symbol(table);
  let transactions = 0;
  /** True once the transaction whose events are arriving has been counted. */
  let isCounted = false;
  /** Set while a request is unanswered, even after its timeout. */
  let acknowledge: ((revision: Revision) => void) | undefined;
  const relay = startRelay(nft, "monitor", (message) => {
    const type = typeOf(message);
    if (type === MESSAGE.error) {
      acknowledge?.({ listener, transactions });
      acknowledge = undefined;
      return;
    }
    if (type === MESSAGE.newGeneration) {
      isCounted = false;
      return receive("# new generation");
    }
    if (!isAboutTable(message, id)) return;
    if (!isCounted) transactions += 1;
    isCounted = true;
    if (type !== MESSAGE.newChain) return receive(`change ${table}`);
    receive(`add chain ${table} ${readString(attributesOf(message)[CHAIN.name])}`);
  });
  if (relay === undefined) return undefined;
  return {
    ...relay,
    async revision() {
      if (acknowledge !== undefined) return undefined;
      const { promise, resolve } = deferred<Revision | undefined>();
      acknowledge = resolve;
      const timer = setTimeout(() => resolve(undefined), CATCH_UP_MS);
      relay.child.stdin.write(encodeNoop());
      return promise.finally(() => clearTimeout(timer));
    },
  };
}
