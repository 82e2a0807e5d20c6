import { execFile } from "node:child_process";
import type { LookupFunction } from "node:net";

const SCRIPT = `
const [hostname, options] = JSON.parse(process.argv[1]);
require("node:dns").lookup(hostname, options, (error, address, family) =>
  process.stdout.write(JSON.stringify({ failure: error?.message, address, family })));`;

/**
 * Returns a `dns.lookup` that runs in a child process, which `signal` kills. A process cannot exit
 * while its own getaddrinfo(3) runs, and that waits 10 s or more for a name server that is down.
 */
export function abortableLookup(signal: AbortSignal): LookupFunction {
  return (hostname, options, callback) => {
    const args = ["--eval", SCRIPT, JSON.stringify([hostname, options])];
    const env = { ...process.env, NODE_OPTIONS: "" };
    execFile(process.execPath, args, { env, signal, killSignal: "SIGKILL" }, (error, stdout) => {
      if (error !== null) return callback(new Error(`the lookup of ${hostname} failed`), []);
      const { failure, address, family } = JSON.parse(stdout);
      callback(failure === undefined ? null : new Error(failure), address, family);
    });
  };
}
