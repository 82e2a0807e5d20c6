// A service process that loads 80 MB of data, and then runs a full garbage collection.
import { setImmediate } from "node:timers/promises";
import { runProcess } from "../service/run-service.ts";

await runProcess("large-heap", {}, async () => {
  const kept: number[][] = [];
  while (kept.length < 10_000) {
    // The inner array is short-lived garbage, such as every service makes.
    kept.push(Array.from(new Array(1000).fill(0)));
    if (kept.length % 100 === 0) await setImmediate();
  }
  globalThis.gc?.();
});
