import { describe, expect, it } from "vitest";
import { allCommands, commandPath } from "../command-tree.ts";
import { idleProgram, parseCli, runCli } from "../testing/index.ts";
import { EXAMPLES, examplesOf } from "./examples.ts";

const commands = allCommands(await idleProgram());

describe.each(commands.map((command) => [commandPath(command), command] as const))(
  "ringwall %s --help",
  (path, command) => {
    it("shows examples and commands before any flag, within 80 columns", async () => {
      const args = path === "" ? ["help", "--all"] : `${path} --help`.split(" ");
      const { code, stdout } = await runCli(args, { columns: 80 });
      expect(code).toBe(0);
      const start = stdout.slice(0, stdout.search(/^ {2}-/m));
      expect(start, "add an example to help/examples.ts").toContain(`:\n  ringwall ${path}`);
      for (const each of command.commands) expect(start).toContain(`\n  ${each.name()} `);
      expect(stdout.slice(start.length)).toContain("--nats-url");
      expect(stdout.split("\n").filter((line) => line.length > 80)).toEqual([]);
    });

    it("has examples that the CLI accepts", async () => {
      for (const example of examplesOf(command)) {
        const expanded = example.replace('"$(cat pod.json)"', `'{"spec":{"containers":[]}}'`);
        const selected = await parseCli(expanded.replace(/^ringwall (?:help )?/, ""));
        expect(example).toContain(` ${commandPath(selected)}`);
      }
    });
  },
);

it("every example belongs to a command", () => {
  expect(commands.map(commandPath)).toEqual(expect.arrayContaining(Object.keys(EXAMPLES)));
});
