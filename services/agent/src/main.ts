import { describeError, RingwallError } from "@ringwall/basics";
import { BusError, optionsHelp, type ServiceOptions, serviceOptions } from "@ringwall/bus";
import { runGateInstaller } from "./boot-gate.ts";
import { AGENT_OPTIONS, type AgentOptions } from "./options.ts";
import { AgentProcess } from "./run-agent.ts";

const EXIT_FAILED = 1;
const EXIT_USAGE = 2;

const USAGE_CODES: ReadonlySet<string> = new Set([
  "invalid-option",
  "option-invalid",
  "estate-invalid",
  "annotations-invalid",
]);

if (process.argv.includes("--help")) {
  process.stdout.write(optionsHelp("agent", AGENT_OPTIONS));
} else {
  await main();
}

/** The workloads of an estate share one network, so no kernel can tell them apart. */
function readOptions(): ServiceOptions<AgentOptions> {
  const read = (defaults = {}) =>
    serviceOptions(process.argv.slice(2), { ...defaults, ...process.env }, AGENT_OPTIONS);
  const options = read();
  return options.own.estate === "" ? options : read({ [AGENT_OPTIONS.backend.variable]: "file" });
}

async function main(): Promise<void> {
  const stop = new AbortController();
  const stopped = new Promise<void>((resolve) => {
    stop.signal.addEventListener("abort", () => resolve());
  });
  process.once("SIGTERM", () => stop.abort());
  process.once("SIGINT", () => stop.abort());
  try {
    const options = readOptions();
    if (options.own.bootGate === "install") return await runGateInstaller(options, stop.signal);
    const agents = await AgentProcess.start(options, stop.signal);
    await stopped;
    await agents.stop();
  } catch (error) {
    if (error instanceof BusError && error.code === "closed" && stop.signal.aborted) return;
    process.stderr.write(`agent: ${describeError(error)}\n`);
    const isUsage = error instanceof RingwallError && USAGE_CODES.has(error.code);
    process.exitCode = isUsage ? EXIT_USAGE : EXIT_FAILED;
  }
}
