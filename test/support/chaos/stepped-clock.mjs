// A preload that shifts one process's wall clock. It reads the offset in milliseconds from the file
// that CLOCK_OFFSET_FILE names, at the start and on each SIGUSR2.
import { readFileSync } from "node:fs";

const read = () => Number(readFileSync(process.env.CLOCK_OFFSET_FILE, "utf8"));
let offsetMs = read();
process.on("SIGUSR2", () => {
  offsetMs = read();
});

const { now } = Date;
Date.now = () => now() + offsetMs;
globalThis.Date = new Proxy(Date, {
  construct: (target, args, newTarget) =>
    Reflect.construct(target, args.length === 0 ? [Date.now()] : args, newTarget),
});
