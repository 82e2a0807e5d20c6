import { globSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import type { Command } from "commander";
import { describe, expect, it } from "vitest";
import { idleProgram } from "./testing/index.ts";

const ROOT = fileURLToPath(new URL("../../../../", import.meta.url));
const PAGES = ["*.md", "docs/**/*.md", "examples/*/README.md", "deploy/*/README.md"];

/** Matches a `ringwall` command in inline code or on a line of a code block. */
const NAMED = /`(?:npx )?ringwall ([^`]+)`|^(?:sudo )?(?:npx )?ringwall ([^#\n]+)/gm;

const program = await idleProgram();

const named = globSync(PAGES, { cwd: ROOT }).flatMap((page) =>
  [...readFileSync(ROOT + page, "utf8").matchAll(NAMED)].map(([, inline, line]) => ({
    page,
    words: (inline ?? line ?? "").trim().split(/\s+/),
  })),
);

/** The options that `ringwall agent run` passes on to the agent. */
const AGENT_OPTIONS =
  readFileSync(`${ROOT}docs/reference/configuration.md`, "utf8")
    .split(/^## /m)
    .find((section) => section.startsWith("agent\n"))
    ?.match(/(?<=^\| `)--[a-z-]+/gm) ?? [];

function commandOf(words: readonly string[]): Command {
  let command = program;
  for (const word of words) {
    const next = command.commands.find((each) => each.name() === word);
    if (next === undefined) return command;
    command = next;
  }
  return command;
}

describe("CLI commands in the documentation", () => {
  it("number more than 30, so the pattern still finds them", () => {
    expect(named.length).toBeGreaterThan(30);
  });

  it.each(named)("$page: ringwall $words", ({ words }) => {
    const command = commandOf(words);
    const options = [...command.options, ...program.options];
    const known = ["--help", ...options.flatMap(({ long }) => long ?? [])];
    if (command === commandOf(["agent", "run"])) known.push(...AGENT_OPTIONS);
    const given = words.flatMap((word) => /^--[a-z0-9-]+/.exec(word) ?? []);
    expect(command).not.toBe(program);
    expect(given.filter((option) => !known.includes(option))).toEqual([]);
    // A command group needs a subcommand, and a command needs its mandatory options.
    const acts = command.commands.length === 0 || command.registeredArguments.length > 0;
    expect(acts ? [] : command.commands.map((each) => each.name())).toEqual([]);
    const demanded = command.options.filter(({ mandatory }) => mandatory);
    const absent = demanded.filter(
      ({ long, short }) => !given.includes(long ?? "") && !words.includes(short ?? ""),
    );
    expect(absent.map(({ flags }) => flags)).toEqual([]);
  });
});
