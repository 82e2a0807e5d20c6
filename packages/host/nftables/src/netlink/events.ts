/** The kernel's reports of transactions. `nft monitor` would first list every element of every table. */
import { attributesOf, readString, typeOf } from "@ringwall/netlink";
import { CHAIN, isAboutTable, MESSAGE, type TableId } from "./messages.ts";

/** NFNLGRP_NFTABLES of linux/netfilter/nfnetlink.h. */
export const EVENT_GROUP = 7;

export type TableEvent =
  | { readonly kind: "chain added"; readonly name: string }
  /** Any other change to the table, including one of a type that this code does not know. */
  | { readonly kind: "changed" }
  /** The end of a transaction on any table. */
  | { readonly kind: "committed" };

/** Returns undefined for a change to another table. */
export function decodeEvent(message: Buffer, table: TableId): TableEvent | undefined {
  const type = typeOf(message);
  if (type === MESSAGE.newGeneration) return { kind: "committed" };
  if (!isAboutTable(message, table)) return undefined;
  if (type !== MESSAGE.newChain) return { kind: "changed" };
  return { kind: "chain added", name: readString(attributesOf(message)[CHAIN.name]) };
}
