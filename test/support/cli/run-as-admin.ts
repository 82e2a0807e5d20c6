import { type CliOptions, type CliResult, runCli, withoutWait } from "@ringwall/cli/testing";
import type { NatsServer } from "@ringwall/testkit";

/** A test's control plane. */
interface Target {
  readonly nats: NatsServer;
  readonly url?: string;
}

/** Like `runAsTyped`, but a change waits only if the arguments have `--wait`. */
export async function runAsAdmin(
  target: Target,
  args: readonly string[],
  options?: CliOptions,
): Promise<CliResult> {
  return runAsTyped(target, await withoutWait(args), options);
}

/** Runs the CLI in this process, as the admin of a test's control plane. */
export function runAsTyped(
  { nats, url = nats.url }: Target,
  args: readonly string[],
  options?: CliOptions,
): Promise<CliResult> {
  return runCli(["--nats-url", url, "--context", nats.keysOf("admin"), ...args], options);
}
