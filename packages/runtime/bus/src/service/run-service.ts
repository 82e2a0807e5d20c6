import { describeError } from "@ringwall/basics";
import { BusError } from "../errors.ts";
import { limitHeapGrowth } from "./heap-growth.ts";
import { optionsHelp, type ServiceOptions, serviceOptions } from "./options.ts";
import type { OwnOptions } from "./own-options.ts";
import { type RunningService, startService } from "./service.ts";
import type { ServiceDefinition } from "./service-definition.ts";

const EXIT_FAILED = 1;
const EXIT_USAGE = 2;

/** A service's definition, as passed to `runService` or `servicePart`. */
export interface ServiceMain<Own extends object>
  extends Omit<ServiceDefinition<Own>, "options" | "signal" | "registerHealth"> {
  /** The service's own options, in addition to the common ones. */
  readonly own: OwnOptions<Own>;
}

/**
 * Runs a service as this process: parses flags and environment, starts the service, and stops it
 * cleanly on SIGTERM or SIGINT. Exit codes: 0 stopped, 1 could not start or failed, 2 invalid
 * options.
 */
export async function runService<Own extends object>(main: ServiceMain<Own>): Promise<void> {
  await runProcess(main.service, main.own, async (options, signal) => {
    const service = await startService({ ...main, options, signal });
    if (!(await untilStopped(main.service, service, signal))) process.exitCode = EXIT_FAILED;
  });
}

/**
 * Handles `--help`, parses the options and calls `run` with a signal that aborts on SIGTERM or
 * SIGINT. Reports any error through `fail`.
 */
export async function runProcess<Own extends object>(
  name: string,
  own: OwnOptions<Own>,
  run: (options: ServiceOptions<Own>, signal: AbortSignal) => Promise<void>,
): Promise<void> {
  if (process.argv.includes("--help")) {
    process.stdout.write(optionsHelp(name, own));
    return;
  }
  limitHeapGrowth();
  const stop = new AbortController();
  try {
    const options = serviceOptions(process.argv.slice(2), process.env, own);
    const onSignal = () => stop.abort();
    process.once("SIGTERM", onSignal);
    process.once("SIGINT", onSignal);
    await run(options, stop.signal);
  } catch (error) {
    fail(name, error, stop.signal);
  }
}

/** Prints a startup error and sets the exit code, unless a requested shutdown caused the error. */
export function fail(name: string, error: unknown, signal: AbortSignal): void {
  if (error instanceof BusError && error.code === "closed" && signal.aborted) return;
  process.stderr.write(`${name}: ${describeError(error)}\n`);
  process.exitCode =
    error instanceof BusError && error.code === "invalid-option" ? EXIT_USAGE : EXIT_FAILED;
}

/**
 * Waits for a service to end, and stops it when `signal` aborts. If the service fails first, logs
 * the error and returns false.
 */
export async function untilStopped(
  name: string,
  service: RunningService,
  signal: AbortSignal,
): Promise<boolean> {
  const stopped = () => void service.stop();
  signal.addEventListener("abort", stopped);
  if (signal.aborted) stopped();
  try {
    await service.ended;
    return true;
  } catch (error) {
    service.telemetry.log.error({ error: describeError(error) }, `${name} failed`);
    await service.stop();
    return false;
  } finally {
    signal.removeEventListener("abort", stopped);
  }
}
