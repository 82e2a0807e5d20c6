import { rmSync } from "node:fs";
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  DemoLab,
  type EstateWorkload,
  openStateDirectory,
  Stack,
  servedPorts,
} from "@ringwall/devenv";
import { keysIn } from "@ringwall/keys";
import { connectOperator } from "../../../connection/bus-operator.ts";
import { createStartUpRetry } from "../../../connection/start-up-retry.ts";
import { localGlobals } from "../../../globals.ts";
import type { Session } from "../../../session.ts";
import { joinFleet } from "../../operate/join-fleet.ts";
import { commitExample } from "../dev/commit-example.ts";
import { registerFleet } from "../dev/register-workloads.ts";
import { requireServices, stepTimeoutMs } from "../dev/start-up.ts";
import { watchMatrix } from "./watch-matrix.ts";

/** Options of `ringwall demo`. */
export interface DemoOptions {
  readonly root: string;
  readonly example: string;
  readonly workloads: readonly EstateWorkload[];
  readonly port: number;
  readonly environment: string;
  /** Exits after the first round of probes with every workload SYNCED. */
  readonly once: boolean;
  readonly timeoutSeconds: number;
}

/** Listener limit for `process`. Each child process adds an exit listener that kills it. */
const EXIT_LISTENERS = 1000;

/**
 * Runs a control plane and one network namespace per workload, and shows the connection matrix
 * until Ctrl-C.
 */
export async function runDemo(session: Session, options: DemoOptions): Promise<void> {
  const { out } = session;
  process.setMaxListeners(EXIT_LISTENERS);
  const directory = await mkdtemp(join(tmpdir(), "ringwall-demo-"));
  // A second Ctrl-C exits without running async disposers, so clean up on exit too.
  const removeAtOnce = () => rmSync(directory, { recursive: true, force: true });
  process.once("exit", removeAtOnce);
  await using _removed = { [Symbol.asyncDispose]: async () => removeAtOnce() };
  await using state = await openStateDirectory(join(directory, "control"), true);
  const failure = new AbortController();
  const signal = AbortSignal.any([session.interrupted, failure.signal]);
  const say = (text: string) => out.note(text);
  const timeoutMs = options.once ? stepTimeoutMs(options.timeoutSeconds) : undefined;
  const retry = createStartUpRetry({ signal, report: say, timeoutMs });
  const giveUp = (error: Error) => failure.abort(error);
  const { prefix } = session.globals;
  const { environment } = session.context;
  await using stack = new Stack({
    root: options.root,
    state,
    port: options.port,
    prefix,
    environment: options.environment,
    separate: false,
    // The demo probes every port from every host, so the guard would refuse each change that closes one.
    processEnvironment: { RINGWALL_GUARD: "off", ...environment },
    say,
    started: () => undefined,
    giveUp,
  });
  try {
    await stack.startNats();
    await retry("nats-server", () => stack.requireNats());
    stack.startServices();
    const { natsUrl, adminKeys } = stack;
    const started = { event: "started", natsUrl, context: adminKeys };
    out.event(started, () => `control plane at ${natsUrl}`);
    const { root, port } = options;
    const parts = {
      root,
      directory,
      natsPort: port,
      prefix,
      environment,
      say,
      giveUp,
      keys: state.agentKeys,
    };
    await using lab = await DemoLab.build(parts, options.workloads, servedPorts);
    say(`${options.workloads.length} network namespaces, each with a server`);
    const globals = localGlobals(session.globals, adminKeys);
    await using operator = await retry("a connection to NATS", () =>
      connectOperator(globals, out, signal),
    );
    await retry("the services", () => requireServices(operator));
    await commitExample(operator, options.example, options.environment, retry);
    const place = { url: natsUrl, prefix, authority: keysIn(adminKeys)().authority };
    const ids = options.workloads.map(({ id }) => id);
    const key = await joinFleet(operator, place, state.agentKeys, { ids }, retry, signal);
    await registerFleet(operator, options.workloads, key, retry);
    await lab.startAgents(options.workloads);
    say("an agent installs the rules in each namespace; probing every connection");
    await watchMatrix(operator, session, lab.peers, {
      once: options.once,
      timeoutMs: options.timeoutSeconds * 1000,
      reach: { keys: adminKeys, prefix },
      signal,
      retry,
    });
  } catch (error) {
    if (failure.signal.aborted) throw failure.signal.reason;
    if (!session.interrupted.aborted) throw error;
  } finally {
    say("removing everything");
  }
}
