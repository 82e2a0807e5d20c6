import type { PortRange } from "@ringwall/wire";
import { L4 } from "./l4-protocol.ts";
import { portCover, rangeText } from "./port-cover.ts";

/** The port that callers dial. nft has to know the protocol before. */
export const DIALLED_PORT = "ct original proto-dst";

/** Ranges of one match: each takes two of the 128 expressions that a kernel allows a rule. */
const RANGES_PER_MATCH = 32;

/**
 * Matches of a rule's ports by what callers dial, of which one has to fit: from the first port to the last,
 * but for the gaps. No set does that everywhere: nft 1.0 can't list these ports in one, and not every
 * kernel takes ranges in a concatenation.
 */
export function dialledMatches(
  protocol: "tcp" | "udp",
  ports: readonly PortRange[],
  ruleId: string,
): readonly string[] {
  const ofProtocol = `meta l4proto ${L4[protocol]}`;
  const ranges = portCover(ports, ruleId);
  const [only] = ranges;
  if (only === undefined || (only.start === 0 && only.end === 65_535)) return [ofProtocol];
  const matches: string[] = [];
  for (let at = 0; at < ranges.length; at += RANGES_PER_MATCH) {
    const [first = only, ...more] = ranges.slice(at, at + RANGES_PER_MATCH);
    let { end } = first;
    let gaps = "";
    for (const next of more) {
      gaps += ` ${DIALLED_PORT} != ${rangeText(end + 1, next.start - 1)}`;
      end = next.end;
    }
    matches.push(`${ofProtocol} ${DIALLED_PORT} ${rangeText(first.start, end)}${gaps}`);
  }
  return matches;
}
