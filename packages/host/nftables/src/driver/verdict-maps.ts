import { runNft } from "./run-nft.ts";

const KEY_TYPES: Readonly<Record<string, string>> = {
  "ip saddr": "ipv4_addr",
  "ip6 saddr": "ipv6_addr",
  "meta mark": "mark",
};
const VERDICT_MAP = new RegExp(`\\{ typeof (${Object.keys(KEY_TYPES).join("|")}) : verdict;`, "g");
/** The versions before 1.0.6, which is the oldest that is known to list such maps correctly. */
const OLD_VERSION = / v(0\.|1\.0\.[0-5]\b)/;

/**
 * Declares a script's verdict maps with `type` if nft is old. nft 1.0.2 lists a `typeof` map without
 * its verdicts, but crashes on a `type` map that nft 1.1.3 wrote. The version is not cached, because
 * nft can be upgraded while the agent runs.
 */
export async function adaptVerdictMaps(nft: readonly string[], script: string): Promise<string> {
  if (script.search(VERDICT_MAP) < 0) return script;
  if (!OLD_VERSION.test((await runNft(nft, ["--version"])).output)) return script;
  return script.replace(VERDICT_MAP, (_, key: string) => `{ type ${KEY_TYPES[key]} : verdict;`);
}
