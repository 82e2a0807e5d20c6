// Preloaded into a service. On request from the parent process, it reports memory use after full
// garbage collections, writes a heap snapshot or records a CPU profile. It does not keep the
// process alive.
// Plain JavaScript, so that the service does not load a TypeScript parser.
import { Session } from "node:inspector/promises";
import { writeHeapSnapshot } from "node:v8";

const COLLECTIONS = 3;

const session = new Session();

process.on("message", (message) => {
  if (message === "memory") {
    process.send?.(collect());
  } else if (message === "profile-start") {
    void start();
  } else if (message === "profile-stop") {
    void stop();
  } else if (message.heapSnapshot !== undefined) {
    const usage = { before: process.memoryUsage(), after: collect() };
    writeHeapSnapshot(message.heapSnapshot);
    process.send?.(usage);
  }
});
// A test worker that is killed cannot end its children.
process.on("disconnect", () => process.kill(process.pid, "SIGKILL"));
process.channel?.unref();

function collect() {
  for (let index = 0; index < COLLECTIONS; index += 1) globalThis.gc?.();
  const { heapUsed, external, rss } = process.memoryUsage();
  return { heapUsed, external, rss };
}

async function start() {
  session.connect();
  await session.post("Profiler.enable");
  await session.post("Profiler.start");
  process.send?.("");
}

async function stop() {
  const { profile } = await session.post("Profiler.stop");
  session.disconnect();
  process.send?.(JSON.stringify(profile));
}
