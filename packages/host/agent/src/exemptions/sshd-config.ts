import { globSync, readFileSync } from "node:fs";
import { dirname, resolve } from "node:path";

/** The port of an sshd whose configuration names none. */
export const DEFAULT_SSH_PORT = 22;

/** sshd's own limit on nested includes. */
const MAX_DEPTH = 16;

/** Returns the ports that an sshd_config(5) and its includes name. A file that cannot be read names none. */
export function readConfiguredPorts(path: string): number[] {
  const lines = readLines(path, dirname(path), 0);
  const valuesOf = (wanted: string) =>
    lines.flatMap(([keyword, value = ""]) => (keyword === wanted ? value : []));
  const listed = valuesOf("port").map(Number);
  const general = listed.length > 0 ? listed : [DEFAULT_SSH_PORT];
  const addresses = valuesOf("listenaddress");
  if (addresses.length === 0) return general;
  return addresses.flatMap((address) => {
    const port = /^(?:\[.*\]|[^:]*):(\d+)$/.exec(address)?.[1];
    return port === undefined ? general : Number(port);
  });
}

/** Returns each line's keyword in lower case, followed by its arguments. */
function readLines(path: string, directory: string, depth: number): string[][] {
  let text: string;
  try {
    text = readFileSync(path, "utf8");
  } catch {
    // Some distributions let only root read it, and a pod does not have it.
    return [];
  }
  return text.split("\n").flatMap((line) => {
    const [word = "", ...values] = line.replace(/#.*/, "").match(/[^\s="']+/g) ?? [];
    const keyword = word.toLowerCase();
    if (keyword !== "include") return [[keyword, ...values]];
    const patterns = depth < MAX_DEPTH ? values.map((each) => resolve(directory, each)) : [];
    return globSync(patterns).flatMap((file) => readLines(file, directory, depth + 1));
  });
}
