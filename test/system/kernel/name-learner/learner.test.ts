import { join } from "node:path";
import { runProgram } from "@ringwall/basics/run-program";
import { expect, it } from "vitest";
import { kernelSuite } from "../kernel-suite.ts";
import { SCENARIOS } from "./scenarios.ts";

const MAIN = join(import.meta.dirname, "main.ts");

kernelSuite("the name learner", () => {
  it.each(Object.keys(SCENARIOS))("%s", async (title) => {
    // Answers bypass a learner that gets no processor time for a second.
    const args = ["-n", "-5", "unshare", "--net", process.execPath, MAIN, title];
    const { ok, output, errorText } = await runProgram("nice", args, "", 110_000);
    expect(ok, output + errorText).toBe(true);
  });
});
