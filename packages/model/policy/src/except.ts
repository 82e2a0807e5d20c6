import {
  type AddressRange,
  formatIpNumber,
  isMapped,
  packetCidr,
  parseIpNumber,
  rangeOf,
} from "@ringwall/addresses";
import type { PeerSpec } from "./model.ts";

/** A parsed prefix. */
interface Block extends AddressRange {
  readonly length: number;
  /** 32 for IPv4, 128 for IPv6. */
  readonly bits: number;
}

/**
 * Returns the prefixes of a `cidr` or `addressGroup` peer, without its `except`. A `workloads` peer
 * and an unknown group have none.
 */
export function peerPrefixes(
  { cidr, addressGroup = "", except = [] }: PeerSpec,
  addressGroups: Pick<ReadonlyMap<string, readonly string[]>, "get">,
): readonly string[] {
  const prefixes = cidr === undefined ? (addressGroups.get(addressGroup) ?? []) : [cidr];
  return except.length === 0 ? prefixes : subtractPrefixes(prefixes, except);
}

/**
 * Returns canonical prefixes that cover exactly the addresses in `prefixes` but not in `except`.
 * Each prefix is split as little as possible. IPv4-mapped prefixes count as IPv4. An invalid prefix
 * is dropped, and an invalid exception leaves nothing; admission refuses both.
 */
export function subtractPrefixes(prefixes: readonly string[], except: readonly string[]): string[] {
  const holes = except.flatMap((text) => parseBlock(text) ?? []);
  if (holes.length < except.length) return [];
  const remaining = new Set<string>();
  const subtract = (block: Block, candidates: readonly Block[]): void => {
    const overlapping = candidates.filter(
      (hole) => hole.bits === block.bits && hole.first <= block.last && block.first <= hole.last,
    );
    if (overlapping.length === 0) {
      // A mapped remainder of an IPv6 prefix would later be read as IPv4 addresses.
      if (block.bits === 32 || !isMapped(block)) remaining.add(formatBlock(block));
    } else if (overlapping.every((hole) => hole.length > block.length)) {
      subtract(blockOf(block.first, block.length + 1, block.bits), overlapping);
      subtract(blockOf(block.last, block.length + 1, block.bits), overlapping);
    }
  };
  for (const text of prefixes) {
    const block = parseBlock(text);
    if (block !== undefined) subtract(block, holes);
  }
  return [...remaining];
}

function blockOf(address: bigint, length: number, bits: number): Block {
  return { ...rangeOf(address, length, bits), length, bits };
}

function parseBlock(text: string): Block | undefined {
  const [, address = "", length = ""] = /^(.+)\/(\d{1,3})$/.exec(packetCidr(text)) ?? [];
  const parsed = parseIpNumber(address);
  if (parsed === undefined || Number(length) > parsed.bits) return undefined;
  return blockOf(parsed.value, Number(length), parsed.bits);
}

function formatBlock({ first, length, bits }: Block): string {
  return `${formatIpNumber({ value: first, bits })}/${length}`;
}
