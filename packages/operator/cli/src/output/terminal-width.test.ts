import { stripVTControlCharacters } from "node:util";
import { OperatorError } from "@ringwall/basics";
import type { FlowRow } from "@ringwall/client";
import { expect, it } from "vitest";
import { runCli } from "../testing/index.ts";
import { flowTable } from "./flow-table.ts";
import { Out } from "./out.ts";

const PROSE = "the control plane cannot serve this now ".repeat(4).trim();

/** Returns the lines that `write` prints to a terminal of 80 columns with colours, or to a pipe. */
function printed(isTTY: boolean, write: (out: Out) => void): string[] {
  let text = "";
  const sink = { write: (part: string) => (text += part), isTTY, columns: 80 };
  write(new Out({ stdout: sink, stderr: sink, json: false, colour: true, environment: {} }));
  return stripVTControlCharacters(text).trimEnd().split("\n");
}

const tooWide = (lines: readonly string[]) => lines.filter((line) => line.length > 80);
const wordsOf = (lines: readonly string[]) => lines.join(" ").split(/\s+/);

it("errors, hints and warnings wrap on a terminal, and not in a pipe", () => {
  const write = (out: Out) => {
    out.warn(PROSE);
    out.failure(new OperatorError("usage", PROSE, { lines: [PROSE], hint: PROSE }));
  };
  const piped = printed(false, write);
  expect(piped).toEqual([`warning: ${PROSE}`, `error: ${PROSE}`, `  ${PROSE}`, `→ ${PROSE}`]);
  const lines = printed(true, write);
  expect(tooWide(lines)).toEqual([]);
  expect(wordsOf(lines)).toEqual(wordsOf(piped));
  expect(lines[0]?.length, "colours take no room").toBeGreaterThan(70);
});

it.each(["", `${PROSE}: `])("a command in a hint stays on one line, for copying: %#", (prose) => {
  const command = `ringwall quarantine role=web${" --allow 10.0.0.1".repeat(4)} --expect 2`;
  const error = new OperatorError("usage", "no", { hint: prose + command });
  expect(tooWide(printed(true, (out) => out.failure(error)))).toEqual([
    `${prose === "" ? "→" : " "} ${command}`,
  ]);
});

it("usage errors wrap on a terminal, and not in a pipe", async () => {
  const args = ["delete", "rule", "web"];
  expect(tooWide((await runCli(args)).stderr.split("\n"))).toHaveLength(1);
  expect(tooWide((await runCli(args, { columns: 80 })).stderr.split("\n"))).toEqual([]);
});

it.each(["payments-1", "checkout--payments-gateway-7d9f8b6c5d-x2x4k"])(
  "flows of %s fit a terminal with whole names and verdicts",
  (id) => {
    const row = {
      from: id,
      to: `${id}b`,
      target: "8444/tcp",
      connections: 12,
      last: "2026-05-04T09:30:12Z",
      verdict: "NOT_ALLOWED",
      deniedBy: "card-data/nothing-from-staging",
    } as FlowRow;
    const write = (out: Out) => out.lines(flowTable(out, [row]));
    const piped = printed(false, write);
    expect(piped).toHaveLength(2);
    expect(tooWide(printed(true, write))).toEqual([]);
    for (const text of [row.to, row.target, "05-04 09:30", row.deniedBy]) {
      expect(printed(true, write).join("\n")).toContain(text);
    }
  },
);
