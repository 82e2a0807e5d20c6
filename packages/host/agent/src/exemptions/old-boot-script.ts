/** Up to 0.8.0, only the boot script recorded which ports of a host needed no rule. */
import { MODE_COMMENTS } from "@ringwall/host-table";
import { portProtocolName, protocolOfIpNumber } from "@ringwall/wire";

const OPEN_RULE =
  /^\s*(?:meta nfproto ipv4 )?(?:(tcp|udp|sctp) dport (\{[^}]*\}|\S+) |meta l4proto (\d+) )?(?:ct state established )?counter accept comment "baseline: (?:always accept|fallback)[^"]*"$/gm;

/**
 * Returns the ports that a boot script accepts from every address without a rule, in the format of
 * `--always-accept`. Returns undefined if the script closes nothing.
 */
export function readOpenPorts(script: string): string | undefined {
  if (!script.includes(`counter drop comment "${MODE_COMMENTS.enforced}"`)) return undefined;
  const entries = [...script.matchAll(OPEN_RULE)].flatMap(([, protocol, ports, number]) => {
    if (number !== undefined) return portProtocolName(protocolOfIpNumber(Number(number))) ?? [];
    return ports?.match(/[\d-]+/g)?.map((range) => `${protocol}/${range}`) ?? "any";
  });
  return [...new Set(entries)].join();
}
