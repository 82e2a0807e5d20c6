/** Fills and reads a namespace's conntrack table with the program `conntrack`, which shares no code with ours. */
import { inNetns, runTool } from "@ringwall/devenv";

/** Many entries between two addresses, which differ in their ports. */
export interface EntryRange {
  readonly from: string;
  readonly to: string;
  readonly count: number;
  /** Default: established TCP. */
  readonly protocol?: "tcp" | "udp";
  /** Default: ten minutes. */
  readonly timeoutS?: number;
}

const SOURCE_PORTS = 50_000;

export function runConntrack(netns: string, args: readonly string[]): Promise<string> {
  return runTool("ip", inNetns(netns, ["conntrack", ...args]).slice(1));
}

export async function addEntries(netns: string, ...ranges: readonly EntryRange[]): Promise<void> {
  const lines = ranges.flatMap(({ from, to, count, protocol = "tcp", timeoutS = 600 }) =>
    Array.from({ length: count }, (_, at) => {
      const ports = `--sport ${10_000 + (at % SOURCE_PORTS)} --dport ${80 + Math.floor(at / SOURCE_PORTS)}`;
      const state = protocol === "tcp" ? " --state ESTABLISHED -u SEEN_REPLY,ASSURED" : "";
      return `-I -s ${from} -d ${to} -p ${protocol} ${ports} -t ${timeoutS}${state}\n`;
    }),
  );
  // conntrack opens /dev/stdin, which fails for the socket that Node gives it.
  const load = inNetns(netns, ["sh", "-c", "cat | conntrack --load-file -"]);
  await runTool("ip", load.slice(1), lines.join(""));
}

/** Returns a line for each entry, of both address families. */
export async function listEntries(netns: string): Promise<string[]> {
  return (await runConntrack(netns, ["-L"])).split("\n").filter(Boolean);
}
