import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { withoutWait } from "@ringwall/cli/testing";
import { eventually, freePort } from "@ringwall/testkit";
import { packagePath } from "../../../../scripts/workspace.ts";
import { cleanEnvironment } from "../../../support/cli/command.ts";
import { ROOT } from "../../../support/plane/paths.ts";
import { program } from "../../../support/programs.ts";

/** The fleet and declared repo of the fixtures without guests. */
export const FLEET = fileURLToPath(new URL("fleet", import.meta.url));

/** The fleet and declared repo of the fixtures with guests. */
export const GUEST_FLEET = fileURLToPath(new URL("fleet-guests", import.meta.url));

/** The fleet and declared repo of the fixtures with routes. */
export const ROUTE_FLEET = fileURLToPath(new URL("fleet-routes", import.meta.url));

const SYNC_DEADLINE_MS = 300_000;

/** A running `ringwall dev` of any release. Uses only what every release offers. */
export interface Release extends AsyncDisposable {
  /** The progress messages of `dev`. */
  readonly steps: readonly string[];
  /** Runs the release's CLI with `--json` against this control plane. A change waits only with `--wait`. */
  read<Result>(...args: readonly string[]): Promise<Result>;
}

/** Starts `ringwall dev` from a checkout and waits until every workload is SYNCED. */
export async function startRelease(
  checkout: string,
  stateDir: string,
  variables: Readonly<Record<string, string>> = {},
  fleet: string = FLEET,
): Promise<Release> {
  const port = await freePort();
  const source = packagePath(checkout, "cli/src/main.ts");
  const cli = [checkout === ROOT ? program("ringwall") : source, "--json"];
  const options = { cwd: checkout, env: { ...cleanEnvironment(), ...variables } };
  const args = ["dev", "--port", String(port), "--state-dir", stateDir, "--example", fleet];
  const child = spawn(process.execPath, [...cli, ...args], {
    ...options,
    stdio: ["ignore", "pipe", "inherit"],
  });
  const closed = once(child, "close");
  const steps: string[] = [];
  let synced = false;
  createInterface({ input: child.stdout }).on("line", (line) => {
    // A failure is one document over several lines.
    const isEvent = line.startsWith("{") && line.endsWith("}");
    const event: { text?: string; synced?: boolean } = isEvent ? JSON.parse(line) : { text: line };
    if (event.text !== undefined) steps.push(event.text);
    synced ||= event.synced === true;
  });
  const stop = async () => {
    child.kill("SIGINT");
    await closed;
  };
  const settled = () => synced || child.exitCode !== null;
  await eventually("dev is synced", settled, Boolean, SYNC_DEADLINE_MS).catch(() => undefined);
  if (!synced) {
    await stop();
    throw new Error(`ringwall dev did not sync:\n${steps.join("\n")}`);
  }
  // The first release has no keys and ignores RINGWALL_CONTEXT.
  const env = {
    ...options.env,
    RINGWALL_CONTEXT: join(stateDir, "keys", "admin"),
    RINGWALL_NATS_URL: `nats://127.0.0.1:${port}`,
  };
  return {
    steps,
    async read<Result>(...command: readonly string[]) {
      const run = promisify(execFile);
      const words = await withoutWait(command);
      const { stdout } = await run(process.execPath, [...cli, ...words], { ...options, env });
      const document: Result = JSON.parse(stdout);
      return document;
    },
    [Symbol.asyncDispose]: stop,
  };
}
