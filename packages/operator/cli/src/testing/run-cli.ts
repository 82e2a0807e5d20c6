import type { TextSink } from "../output/out.ts";
import { run } from "../run.ts";
import type { CommandContext } from "../session.ts";

/** What a test can change about a run of the CLI. */
export interface CliOptions extends Partial<Omit<CommandContext, "stdout" | "stderr">> {
  /** Run on a terminal of this width, without colours. By default, the output is piped. */
  readonly columns?: number;
}

/** The exit code of a run, and what it printed. */
export interface CliResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
  /** Both streams, in the order of their writes. */
  readonly output: string;
}

/**
 * Runs the CLI in this process, which is much faster than starting one. Without `connect` or a
 * `--context`, connecting fails, so that a test cannot reach the developer's own control plane.
 */
export async function runCli(
  args: readonly string[],
  { columns, ...context }: CliOptions = {},
): Promise<CliResult> {
  const written = { stdout: "", stderr: "", output: "" };
  const sink = (stream: "stdout" | "stderr"): TextSink => ({
    ...(columns !== undefined && { isTTY: true, columns }),
    write: (text) => {
      written[stream] += text;
      written.output += text;
    },
  });
  const code = await run(args, {
    stdout: sink("stdout"),
    stderr: sink("stderr"),
    environment: { NO_COLOR: "1" },
    interrupted: new AbortController().signal,
    ...(!args.includes("--context") && {
      connect: () => Promise.reject(new Error("the test has named no control plane")),
    }),
    ...context,
  });
  return { code, ...written };
}
