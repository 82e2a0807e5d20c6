import { type CliOptions, type CliResult, runCli } from "@ringwall/cli/testing";
import type { NatsServer } from "@ringwall/testkit";

/** Runs the CLI in this process, as the admin of a test's control plane. */
export function runAsAdmin(
  { nats, url = nats.url }: { readonly nats: NatsServer; readonly url?: string },
  args: readonly string[],
  options?: CliOptions,
): Promise<CliResult> {
  return runCli(["--nats-url", url, "--context", nats.keysOf("admin"), ...args], options);
}
