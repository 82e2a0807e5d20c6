import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { eventually, freePort } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { lacksProgram, shellEnvironment } from "../../support/cli/shell-command.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";

const DEADLINE_MS = 60_000;
/** On a busy machine, completion can reach its own deadline and offer nothing. */
const RETRY = { timeout: DEADLINE_MS };

/** What is typed before Tab, and the arguments that the line then has. */
const CASES = [
  ["mode w", "mode web-1"],
  ["label db-1 ro", "label db-1 role="],
  ["label db-1 role=w", "label db-1 role=web"],
  ["mode 'role=web tier=g", "mode role=web tier=gold"],
  ["apply -f ru", "apply -f rules.yaml"],
  ["label ru", "label ru"],
] as const;

/** Each shell loads the script as the help says. Ctrl-T prints the line's arguments and clears it. */
const TERMINALS = {
  bash: {
    command: "bash --norc -i",
    setup: `source <(ringwall completion bash); bind -x '"\\C-t": eval "echo LINE:\\ $READLINE_LINE:END"; READLINE_LINE='`,
  },
  zsh: {
    command: "zsh -f -i",
    setup:
      "mkdir ~/.zfunc; ringwall completion zsh > ~/.zfunc/_ringwall; fpath=(~/.zfunc $fpath); autoload compinit; compinit -u; " +
      `show() { eval "echo LINE:\\ $BUFFER:END"; BUFFER= }; zle -N show; bindkey -e '^T' show`,
  },
};

let plane: ControlPlane;
let env: NodeJS.ProcessEnv;

beforeAll(async () => {
  plane = await ControlPlane.start({ separate: true });
  env = await shellEnvironment(plane);
  await writeFile(join(plane.directory, "rules.yaml"), "");
  await plane.must(["workload", "admit", "web-1", "role=web"]);
  await plane.must(
    ["apply", "-f", "-"],
    "kind: Inventory\nname: a\nworkload: web-1\nlabels: {tier: gold}\n",
  );
});

afterAll(() => plane?.[Symbol.asyncDispose]());

describe.skipIf(lacksProgram("script", "zsh", "fish"))("shell completion", () => {
  it.each(Object.entries(TERMINALS))("completes on Tab in %s", async (_name, shell) => {
    // `script` gives the shell a terminal, without which it does not edit lines.
    const terminal = spawn("script", ["-qc", shell.command, "/dev/null"], {
      cwd: plane.directory,
      env: { ...env, TERM: "dumb", SHELL: "/bin/sh" },
    });
    onTestFinished(() => void terminal.kill("SIGKILL"));
    let screen = "";
    terminal.stdout.setEncoding("utf8").on("data", (text: string) => {
      screen += text;
    });
    const type = async (keys: string, awaited: RegExp) => {
      screen = "";
      terminal.stdin.write(keys);
      await eventually(
        keys,
        () => screen,
        (text) => awaited.test(text),
        DEADLINE_MS,
      );
      return awaited.exec(screen)?.[1]?.trim();
    };
    await type(`${shell.setup}; PS1="ready$((1+1)) "\n`, /ready2/);
    for (const [typed, line] of CASES) {
      await expect
        .poll(() => type(`ringwall ${typed}\t\u0014`, /LINE: ringwall (.*):END/), RETRY)
        .toBe(line);
    }
  });

  it("completes in fish", async () => {
    const lines = ["mode db-1 enf", "label db-1 role=w", "apply -f ru", "mode db-1 ru"];
    const script = lines.map((line) => `complete -C 'ringwall ${line}'`).join("\n");
    const complete = () =>
      promisify(execFile)(
        "fish",
        ["--no-config", "-c", `ringwall completion fish | source\n${script}`],
        { cwd: plane.directory, env },
      );
    await expect.poll(complete, RETRY).toEqual({
      stdout: "enforced\nrole=web\nrules.yaml\n",
      stderr: "",
    });
  });

  it("gives up silently if the server or the registrar does not answer", async () => {
    const port = await freePort();
    const silent = createServer((socket) => socket.on("error", () => undefined).resume());
    await once(silent.listen(port, "127.0.0.1"), "listening");
    onTestFinished(() => void silent.close());
    const nothing = { code: 0, stdout: "words\n\n", stderr: "" };
    const complete = (line: string) => plane.spawn(["completion", "bash", `--line=${line}`]);
    expect(await complete(`ringwall --nats-url tls://127.0.0.1:${port} label `)).toEqual(nothing);
    plane.process("registrar").freeze();
    onTestFinished(() => plane.process("registrar").thaw());
    expect(await complete("ringwall label ")).toEqual(nothing);
  });
});
