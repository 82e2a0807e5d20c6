import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { describe, expect, it, onTestFinished } from "vitest";
import { freePort } from "./free-port.ts";

/** Enough ports that random picks would collide in all but one in a million runs. */
const MANY = 600;

async function take(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) ports.push(await freePort());
  return ports;
}

describe("freePort", () => {
  it("never returns a port twice, even before anything listens on it", async () => {
    expect(new Set(await take(MANY)).size).toBe(MANY);
  });

  it("never returns a port that another process was given", async () => {
    const program = `
      const { freePort } = await import("${new URL("./free-port.ts", import.meta.url)}");
      console.log(JSON.stringify(await Promise.all(Array.from({ length: ${MANY} }, freePort))));
      process.stdin.resume();`;
    const other = spawn(process.execPath, ["--input-type=module", "--eval", program]);
    onTestFinished(() => void other.kill());
    const [line] = await once(createInterface(other.stdout), "line");
    const theirs = new Set<number>(JSON.parse(line));
    expect(theirs.size).toBe(MANY);
    expect((await take(MANY)).filter((port) => theirs.has(port))).toEqual([]);
  });
});
