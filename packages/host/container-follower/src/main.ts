import { messageOf } from "@ringwall/basics";
import { follow } from "./follow.ts";
import { readSettings } from "./settings.ts";

const EXIT_FAILED = 1;
const EXIT_USAGE = 2;

const log = (line: string): void => void process.stderr.write(`${line}\n`);
const settings = readSettings(process.env);
const invalid = settings.sockets.find((socket) => !socket.startsWith("/"));
if (invalid === undefined) {
  const stop = new AbortController();
  process.once("SIGTERM", () => stop.abort());
  process.once("SIGINT", () => stop.abort());
  await follow(settings, log, stop.signal).catch((error: unknown) => {
    log(messageOf(error));
    process.exitCode = EXIT_FAILED;
  });
} else {
  log(`RINGWALL_CONTAINER_SOCKETS: "${invalid}" is not the absolute path of a Unix socket`);
  process.exitCode = EXIT_USAGE;
}
