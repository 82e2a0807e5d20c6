/** The entry point of the worker thread. */
import { parentPort, workerData } from "node:worker_threads";
import { NameWorker } from "./name-worker.ts";
import type { Call, Report } from "./protocol.ts";

const report = (message: Report) => parentPort?.postMessage(message);
const worker = new NameWorker(workerData, () => report({ kind: "queue lost" }));

parentPort?.on("message", async ({ id, method, args }: Call) => {
  try {
    report({ kind: "result", id, value: await Reflect.apply(worker[method], worker, args) });
  } catch (error) {
    report({ kind: "error", id, error });
  }
});
