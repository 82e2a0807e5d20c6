import { rmSync } from "node:fs";
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { OperatorError } from "@ringwall/basics";
import { listServices } from "@ringwall/client";
import {
  DemoLab,
  type EstateWorkload,
  openStateDirectory,
  Stack,
  servedPorts,
} from "@ringwall/devenv";
import { keysIn, SERVICE_NAMES } from "@ringwall/keys";
import { type BusOperator, connectOperator } from "../../connection/bus-operator.ts";
import { localGlobals } from "../../globals.ts";
import type { Session } from "../../session.ts";
import { commitExample } from "../dev/commit-example.ts";
import { joinFleet } from "../dev/join-fleet.ts";
import { registerFleet } from "../dev/register-workloads.ts";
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
    processEnvironment: environment,
    say,
    started: () => undefined,
    giveUp,
  });
  try {
    await stack.startNats();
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
    await using operator = await connectOperator(globals, out, signal);
    await waitForServices(operator, signal);
    await commitExample(operator, options.example, options.environment);
    const place = { url: natsUrl, prefix, authority: keysIn(adminKeys)().authority };
    const ids = options.workloads.map(({ id }) => id);
    const key = await joinFleet(operator, place, state.agentKeys, ids);
    await registerFleet(operator, options.workloads, key);
    await lab.startAgents(options.workloads);
    say("an agent installs the rules in each namespace; probing every connection");
    await watchMatrix(operator, session, lab.peers, {
      once: options.once,
      timeoutMs: options.timeoutSeconds * 1000,
      reach: { keys: adminKeys, prefix },
      signal,
    });
  } catch (error) {
    if (failure.signal.aborted) throw failure.signal.reason;
    if (!session.interrupted.aborted) throw error;
  } finally {
    say("removing everything");
  }
}

async function waitForServices(operator: BusOperator, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const services = await listServices(operator);
    if (new Set(services.map(({ service }) => service)).size >= SERVICE_NAMES.length) return;
    await delay(100);
  }
  throw new OperatorError("transport", "the demo was stopped before the control plane had started");
}
