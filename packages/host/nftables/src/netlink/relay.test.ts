import { spawnSync } from "node:child_process";
import { describe, expect, it } from "vitest";
import { RELAY_PROGRAM } from "./relay.ts";
import { RELAY_SOURCE } from "./relay-source.ts";

function compile(...args: string[]): { status: number | null; stderr: string } {
  const env = { PATH: process.env.PATH };
  const { status, stderr } = spawnSync("perl", ["-c", ...args], { env, encoding: "utf8" });
  return { status, stderr };
}

const COMPILES = { status: 0, stderr: "-e syntax OK\n" };

describe("relay.pl", () => {
  it("compiles under strict without a warning", () => {
    expect(compile("-Mstrict", "-w", "-e", RELAY_SOURCE)).toEqual(COMPILES);
  });

  it("compiles as the agent passes it, on a host without any Perl module", () => {
    expect(compile("-e", "BEGIN { @INC = () }", "-e", RELAY_PROGRAM)).toEqual(COMPILES);
  });
});
