/** Answers each connection with a census that began after it. It reads nothing from its callers. */
import { chmodSync, rmSync } from "node:fs";
import { createServer, type Server, type Socket } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { toJsonString } from "@bufbuild/protobuf";
import { type ContainerList, ContainerListSchema } from "@ringwall/wire";

/** Any local user can ask, and must not keep the engine busy. */
const PAUSE_MS = 50;
const MAX_CALLERS = 64;

export function serveCensus(
  path: string,
  takeCensus: () => Promise<ContainerList>,
  failed: (error: unknown) => void,
): Server {
  const waiting: Socket[] = [];
  let isRunning = false;
  const run = async (): Promise<void> => {
    isRunning = true;
    while (waiting.length > 0) {
      const callers = waiting.splice(0);
      const text = toJsonString(ContainerListSchema, await takeCensus());
      for (const caller of callers) caller.write(text, () => caller.destroy());
      await delay(PAUSE_MS, undefined, { ref: false });
    }
    isRunning = false;
  };
  const server = createServer({ pauseOnConnect: true }, (caller) => {
    waiting.push(caller.on("error", () => undefined));
    if (!isRunning) void run();
  });
  server.maxConnections = MAX_CALLERS;
  rmSync(path, { force: true });
  // The agent runs as another user.
  return server.on("error", failed).listen(path, () => chmodSync(path, 0o666));
}
