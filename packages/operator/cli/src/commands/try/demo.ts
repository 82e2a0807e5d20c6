import { readFile } from "node:fs/promises";
import { createServer } from "node:net";
import { join } from "node:path";
import { messageOf, OperatorError } from "@ringwall/basics";
import { readEstateFile } from "@ringwall/devenv";
import { INSTALLATION_ROOT, SHOP_EXAMPLE } from "@ringwall/installation";
import { Command, Option } from "commander";
import { decodeInput } from "../../input/read-input.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { readSeconds } from "../shared/options.ts";
import { runDemo } from "./demo/run-demo.ts";

interface DemoCommandOptions {
  readonly kernel?: boolean;
  readonly example?: string;
  readonly once?: boolean;
  readonly timeout: number;
}

const DEFAULT_ENVIRONMENT = "prod";

/** `ringwall demo`. */
export function demoCommand(context: CommandContext): Command {
  return new Command()
    .description(
      "Creates a network namespace for each workload of the example, with a server and an " +
        "enforcing agent, and compares the connections that succeed with the declared " +
        "policy.\nRequires root on Linux. The machine's own network and rules are not touched, " +
        "and nothing is left behind.",
    )
    .option("--kernel", "allow creating network namespaces on this machine")
    .option("--example <dir>", "estate.yaml and declared repo (default: examples/shop)")
    .option("--once", "check once; exit with 6 if results differ from the policy")
    .addOption(
      new Option("--timeout <seconds>", "exit with 7 if agents are not SYNCED in this time")
        .default(180)
        .argParser(readSeconds),
    )
    .action((options: DemoCommandOptions, command: Command) =>
      withSession(context, command, (session) => demo(session, options)),
    );
}

async function demo(session: Session, options: DemoCommandOptions): Promise<void> {
  if (options.kernel !== true) {
    throw new OperatorError(
      "usage",
      "--kernel is required: the demo creates network namespaces here",
      {
        hint: "`ringwall dev` shows the example without touching a kernel",
      },
    );
  }
  if (process.platform !== "linux" || process.getuid?.() !== 0) {
    throw new OperatorError("denied", "network namespaces need root on Linux", {
      hint: "`ringwall dev` shows the example without them",
    });
  }
  const example = options.example ?? SHOP_EXAMPLE;
  const file = join(example, "estate.yaml");
  const bytes = await readFile(file).catch((error: unknown) => {
    throw new OperatorError("usage", `${file} can't be read: ${messageOf(error)}`);
  });
  const workloads = readEstateFile(decodeInput(file, bytes), file);
  const guest = workloads.find(({ host }) => host !== undefined);
  if (guest !== undefined) {
    throw new OperatorError("usage", `${file}: the demo can't run the guest ${guest.id}`, {
      hint: "remove its `host`, or use `ringwall dev`",
    });
  }
  await runDemo(session, {
    root: INSTALLATION_ROOT,
    example,
    workloads,
    port: await freePort(),
    environment: session.globals.environment ?? DEFAULT_ENVIRONMENT,
    once: options.once === true,
    timeoutSeconds: options.timeout,
  });
}

function freePort(): Promise<number> {
  const probe = createServer();
  return new Promise((resolve, reject) => {
    probe.once("error", reject);
    probe.listen(0, "127.0.0.1", () => {
      const address = probe.address();
      probe.close(() => resolve(typeof address === "object" ? (address?.port ?? 0) : 0));
    });
  });
}
