/**
 * `.ci/run fuzz -- [--seconds 600] [--seed N]` feeds nearly valid input to every parser of untrusted
 * data: text parsers in this process, and real services and an agent over the bus. Exits with 1 on
 * a crash, a slow parse, memory growth or a change of state.
 */
import { seededRandom } from "@ringwall/testkit";
import { readFlags } from "../../support/flags.ts";
import { SEED } from "../../support/seed.ts";
import { fuzzBus } from "./bus.ts";
import { mutated } from "./mutate.ts";
import { READERS, type Reader } from "./texts.ts";

const USAGE = "usage: fuzz [--seconds 600] [--seed N]\n";
/** CPU time limit for parsing one input of up to 64 KiB. */
const SLOW_MS = 1000;

const flags = readFlags(USAGE, {
  seconds: { type: "string", default: "600" },
  seed: { type: "string", default: String(SEED) },
});
const seconds = Number(flags.seconds);
const random = seededRandom(Number(flags.seed));
process.stdout.write(`seed ${flags.seed}\n`);

const results = new Map<string, readonly string[]>();
for (const reader of READERS) {
  results.set(reader.name, fuzzReader(reader, seconds / 2 / READERS.length));
}
results.set("the bus", await fuzzBus(seconds / 2, random));
const failed = [...results].filter(([, faults]) => faults.length > 0);
for (const [name, faults] of failed) {
  for (const fault of faults) process.stdout.write(`FAILED ${name}: ${fault}\n`);
}
process.stdout.write(`${results.size - failed.length} passed, ${failed.length} failed\n`);
process.exitCode = failed.length === 0 ? 0 : 1;

function fuzzReader({ name, samples, read, expects }: Reader, forSeconds: number): string[] {
  const untilMs = performance.now() + forSeconds * 1000;
  const texts = samples.map((sample) => Buffer.from(sample));
  const any = () => texts[Math.floor(random() * texts.length)] ?? Buffer.alloc(0);
  let count = 0;
  while (performance.now() < untilMs) {
    const text = Buffer.from(mutated(any(), any(), random)).toString("utf8");
    const began = process.cpuUsage();
    try {
      read(text);
    } catch (error) {
      if (!(error instanceof expects)) {
        return [`${String(error)} for ${JSON.stringify(text.slice(0, 2000))}`];
      }
    }
    const { user, system } = process.cpuUsage(began);
    if (user + system > SLOW_MS * 1000) {
      const took = Math.round((user + system) / 1000);
      return [`${took} ms for ${text.length} characters: ${JSON.stringify(text.slice(0, 2000))}`];
    }
    count += 1;
  }
  process.stdout.write(`${name}: ${count} texts\n`);
  return [];
}
