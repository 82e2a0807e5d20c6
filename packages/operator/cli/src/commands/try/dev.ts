import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { messageOf, OperatorError, systemCode } from "@ringwall/basics";
import {
  type EstateWorkload,
  readEstateFile,
  readSampleTraffic,
  type SampleTraffic,
} from "@ringwall/devenv";
import { INSTALLATION_ROOT, SHOP_EXAMPLE } from "@ringwall/installation";
import { Command, Option } from "commander";
import { decodeInput, readInput } from "../../input/read-input.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { readPort, readSeconds } from "../shared/options.ts";
import { runDev } from "./dev/run-dev.ts";

interface DevCommandOptions {
  readonly port: number;
  readonly stateDir: string;
  readonly example?: string;
  readonly fresh?: boolean;
  readonly separate?: boolean;
  readonly sampleTraffic: boolean;
  readonly exitWhenSynced?: boolean;
  readonly timeout: number;
}

const DEFAULT_ENVIRONMENT = "prod";

/** `ringwall dev`. */
export function devCommand(context: CommandContext): Command {
  return new Command()
    .description(
      "Runs nats-server, the services and one agent for each workload of the example on this " +
        "machine.\nNothing is installed into the kernel: agents write the rules that they would " +
        "load. State is kept between runs.",
    )
    .addOption(
      new Option("--port <port>", "port of nats-server on 127.0.0.1")
        .default(4222)
        .env("RINGWALL_DEV_PORT")
        .argParser((text) => readPort(text, 1)),
    )
    .addOption(
      new Option("--state-dir <dir>", "where streams, policies and logs are kept")
        .default(".ringwall/dev")
        .env("RINGWALL_DEV_STATE_DIR"),
    )
    .option("--example <dir>", "estate.yaml and declared repo (default: examples/shop)")
    .option("--fresh", "start with an empty state")
    .option("--separate", "run each service as its own process, not all of them in one")
    .option("--no-sample-traffic", "ignore the example's sample-traffic.yaml: report no flows")
    .option("--exit-when-synced", "stop everything once every workload is SYNCED")
    .addOption(
      new Option("--timeout <seconds>", "with --exit-when-synced, exit with 7 after this time")
        .default(120)
        .argParser(readSeconds),
    )
    .action((options: DevCommandOptions, command: Command) =>
      withSession(context, command, (session) => dev(session, options)),
    );
}

async function dev(session: Session, options: DevCommandOptions): Promise<void> {
  const example = options.example ?? SHOP_EXAMPLE;
  const workloads = await readEstate(join(example, "estate.yaml"));
  await runDev(session, {
    root: INSTALLATION_ROOT,
    example,
    workloads,
    traffic: options.sampleTraffic ? await readTraffic(example, workloads) : undefined,
    stateDirectory: options.stateDir,
    fresh: options.fresh === true,
    separate: options.separate === true,
    port: options.port,
    environment: session.globals.environment ?? DEFAULT_ENVIRONMENT,
    exitWhenSynced: options.exitWhenSynced === true,
    timeoutSeconds: options.timeout,
  });
}

async function readTraffic(
  example: string,
  workloads: readonly EstateWorkload[],
): Promise<SampleTraffic | undefined> {
  const file = join(example, "sample-traffic.yaml");
  if (!existsSync(file)) return undefined;
  return readSampleTraffic(decodeInput(file, await readInput(file)), file, workloads);
}

async function readEstate(file: string): Promise<EstateWorkload[]> {
  let bytes: Uint8Array;
  try {
    bytes = await readFile(file);
  } catch (error) {
    const reason = systemCode(error) === "ENOENT" ? "does not exist" : messageOf(error);
    throw new OperatorError("usage", `${file} ${reason}`, {
      hint: "pass --example a directory with an estate.yaml and a declared repo",
    });
  }
  return readEstateFile(decodeInput(file, bytes), file);
}
