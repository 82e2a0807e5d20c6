import {
  formatIpNumber,
  type IpNumber,
  isMapped,
  parseIpNumber,
  rangeOf,
} from "./address-range.ts";

/** Every IPv4 range fits: the worst one needs 62 prefixes. */
const MAX_PREFIXES_PER_RANGE = 64;

/**
 * Converts a netmask (`10.0.0.0/255.255.0.0`) or an inclusive range (`10.0.0.5-10.0.0.20`) to the
 * fewest prefixes. Returns a message if it is ambiguous or invalid, and undefined if the text is
 * neither. An address before a netmask keeps its host bits, so that the caller can refuse them.
 */
export function expandPrefixes(text: string): string[] | string | undefined {
  const [left = "", mark, right = "", ...more] = text.split(/([/-])/).map((part) => part.trim());
  const [first, second] = [parseIpNumber(left), parseIpNumber(right)];
  if (first === undefined || second === undefined || more.length > 0) return undefined;
  const result = mark === "/" ? expandNetmask(first, second) : expandRange(first, second);
  return typeof result === "string" ? `"${text.trim()}" ${result}` : result;
}

function expandNetmask(address: IpNumber, mask: IpNumber): string[] | string {
  if (address.bits !== 32 || mask.bits !== 32) return "has a netmask, which only IPv4 can have";
  const digits = mask.value.toString(2).padStart(32, "0");
  const ones = digits.replaceAll("0", "").length;
  const text = formatIpNumber(address);
  // As wildcard masks, these two mean the opposite: one host, and every address.
  if (address.value === 0n ? ones === 32 : ones === 0)
    return `has a netmask or a wildcard mask; write ${text}/32 or 0.0.0.0/0`;
  if (/^1*0*$/.test(digits)) return [`${text}/${ones}`];
  if (/^0*1*$/.test(digits))
    return `has a wildcard mask; if that is meant, write ${text}/${32 - ones}`;
  return "has a mask with holes, which no prefix can express; list the networks";
}

function expandRange(first: IpNumber, last: IpNumber): string[] | string {
  const { bits } = first;
  if (bits !== last.bits) return "mixes IPv4 and IPv6";
  if (first.value > last.value) return "is reversed; write the lower address first";
  const prefixes: string[] = [];
  for (let value = first.value; value <= last.value;) {
    let length = bits;
    for (; length > 0; length -= 1) {
      const wider = rangeOf(value, length - 1, bits);
      if (wider.first !== value || wider.last > last.value) break;
    }
    const block = rangeOf(value, length, bits);
    // Rules read a mapped prefix as IPv4 addresses.
    if (bits === 128 && isMapped(block)) return "has IPv4-mapped addresses; write them as IPv4";
    prefixes.push(`${formatIpNumber({ value, bits })}/${length}`);
    if (prefixes.length > MAX_PREFIXES_PER_RANGE)
      return `needs more than ${MAX_PREFIXES_PER_RANGE} prefixes; write a prefix with except`;
    value = block.last + 1n;
  }
  return prefixes;
}
