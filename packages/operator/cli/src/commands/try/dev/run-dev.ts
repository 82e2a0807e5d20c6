import { setTimeout as delay } from "node:timers/promises";
import { messageOf, OperatorError } from "@ringwall/basics";
import {
  count,
  type FleetSnapshot,
  listStatus,
  pendingCommitText,
  readFleet,
  readLiveTree,
  type WorkloadView,
  workloadViews,
} from "@ringwall/client";
import {
  type EstateWorkload,
  holdsPolicies,
  openStateDirectory,
  ProcessRecords,
  type SampleTraffic,
  Stack,
  stopOrphanedProcesses,
} from "@ringwall/devenv";
import { keysIn, SERVICE_NAMES } from "@ringwall/keys";
import { type BusOperator, connectOperator } from "../../../connection/bus-operator.ts";
import { createStartUpRetry, type StartUpRetry } from "../../../connection/start-up-retry.ts";
import { localGlobals } from "../../../globals.ts";
import type { Session } from "../../../session.ts";
import { joinFleet } from "../../operate/join-fleet.ts";
import { commitExample } from "./commit-example.ts";
import { serveDevConsole } from "./dev-console.ts";
import { followEvents } from "./events.ts";
import { migrateState } from "./migrate-state.ts";
import { createPresenter, type Presenter } from "./presenter.ts";
import { registerFleet } from "./register-workloads.ts";
import { requireServices, stepTimeoutMs } from "./start-up.ts";
import { cliInvocation, type DevAccess, pathArgument } from "./try-commands.ts";

/** Options of `ringwall dev`. */
export interface DevOptions {
  readonly root: string;
  readonly example: string;
  readonly workloads: readonly EstateWorkload[];
  /** Made-up traffic for the agents to report. */
  readonly traffic: SampleTraffic | undefined;
  readonly stateDirectory: string;
  readonly fresh: boolean;
  readonly port: number;
  readonly environment: string;
  /** Runs each service as its own process. */
  readonly separate: boolean;
  readonly exitWhenSynced: boolean;
  readonly timeoutSeconds: number;
}

const REFRESH_MS = 500;

/** Runs the local stack until Ctrl-C or, with `exitWhenSynced`, until every workload is SYNCED. */
export async function runDev(session: Session, options: DevOptions): Promise<void> {
  await using state = await openStateDirectory(options.stateDirectory, options.fresh);
  const presenter = createPresenter(session, !options.exitWhenSynced);
  const left = await stopOrphanedProcesses(state.root);
  if (left > 0) presenter.step(`stopped ${left} processes left over from the previous run`);
  const notes = new ProcessRecords(state.root);
  await using _cleared = { [Symbol.asyncDispose]: () => notes.clear() };
  const failure = new AbortController();
  const signal = AbortSignal.any([session.interrupted, failure.signal]);
  const retry = createStartUpRetry({
    signal,
    report: (text) => presenter.report(text),
    timeoutMs: options.exitWhenSynced ? stepTimeoutMs(options.timeoutSeconds) : undefined,
  });
  await using stack = new Stack({
    root: options.root,
    state,
    port: options.port,
    prefix: session.globals.prefix,
    environment: options.environment,
    separate: options.separate,
    processEnvironment: session.context.environment,
    say: (text) => presenter.report(text),
    started: (name, pid, command) => {
      notes.record(name, pid, command);
      presenter.started(name, pid);
    },
    giveUp: (error) => failure.abort(error),
  });
  try {
    const migrated = await migrateState(state, session.globals.prefix, stack.natsUrl);
    for (const line of migrated) presenter.step(line);
    const version = await stack.startNats();
    await retry("nats-server", () => stack.requireNats());
    presenter.step(`nats-server ${version} at ${stack.natsUrl}, state in ${state.root}`);
    stack.startServices();
    const { prefix } = session.globals;
    const reach = { keys: stack.adminKeys, prefix };
    const globals = localGlobals(session.globals, reach.keys);
    await using operator = await retry("a connection to NATS", () =>
      connectOperator(globals, session.out, signal),
    );
    const known = await holdsPolicies(state.agents);
    await prepare(operator, presenter, options, retry, known, reach);
    const { authority } = keysIn(reach.keys)();
    const place = { url: stack.natsUrl, prefix, authority };
    const ids = options.workloads.flatMap(({ id, host }) => (host === undefined ? [id] : []));
    const key = await joinFleet(operator, place, state.agentKeys, { ids }, retry, signal);
    await register(operator, presenter, options.workloads, key, retry);
    await stack.startAgents(options.workloads, options.traffic);
    presenter.step(
      ids.length === 1 ? "1 agent is connecting" : `${ids.length} agents are connecting`,
    );
    if (options.traffic !== undefined) presenter.step("the agents report a week of sample traffic");
    await using served = options.exitWhenSynced
      ? undefined
      : await openConsole(operator, reach, presenter);
    const page = served === undefined ? {} : { page: served.url };
    await present(operator, session, presenter, options, { ...reach, ...page }, signal);
  } catch (error) {
    if (failure.signal.aborted) throw failure.signal.reason;
    if (!session.interrupted.aborted) throw error;
  } finally {
    presenter.stopping();
  }
  if (failure.signal.aborted) throw failure.signal.reason;
}

/** Starts the console. A failure is only reported, since everything else works without it. */
async function openConsole(operator: BusOperator, reach: DevAccess, presenter: Presenter) {
  try {
    return await serveDevConsole(operator, reach);
  } catch (error) {
    presenter.step(`no console: ${messageOf(error)}`);
    return undefined;
  }
}

async function prepare(
  operator: BusOperator,
  presenter: Presenter,
  options: DevOptions,
  retry: StartUpRetry,
  agentsHavePolicies: boolean,
  reach: DevAccess,
): Promise<void> {
  await retry("the services", () => requireServices(operator));
  presenter.step(`${new Intl.ListFormat("en-GB").format(SERVICE_NAMES)} are up`);
  const { head } = await retry("the configuration", () => readLiveTree(operator));
  if (head !== undefined) {
    presenter.step("keeping the configuration of the previous run (--fresh resets it)");
  } else if (agentsHavePolicies) {
    // Agents hold policies from commits that the streams have lost. Committing the example again
    // would hide that data loss.
    const ringwall = cliInvocation(reach);
    presenter.step(
      "the streams are empty, but agents have policies: the control plane is held and pushes nothing",
    );
    presenter.step(`restore ${options.stateDirectory}/nats, or accept the data loss:`);
    presenter.step(`  ${ringwall} accept-state --expect-commits 0`);
    presenter.step(`  ${ringwall} apply -f ${pathArgument(options.example)}`);
  } else {
    const files = await commitExample(operator, options.example, options.environment, retry);
    presenter.step(
      `committed ${pathArgument(options.example)}: ${count(files, "document")} for ${options.environment}`,
    );
  }
}

async function register(
  operator: BusOperator,
  presenter: Presenter,
  workloads: readonly EstateWorkload[],
  key: string,
  retry: StartUpRetry,
): Promise<void> {
  const { changed, problems } = await registerFleet(operator, workloads, key, retry);
  presenter.step(
    changed === 0
      ? `${count(workloads.length, "workload")} ${workloads.length === 1 ? "is" : "are"} registered`
      : `registered ${changed} of ${count(workloads.length, "workload")}`,
  );
  for (const { workload, problem } of problems) {
    presenter.report(`${workload}: ${problem.code} ${problem.annotation}: ${problem.message}`);
  }
}

async function present(
  operator: BusOperator,
  session: Session,
  presenter: Presenter,
  options: DevOptions,
  reach: DevAccess,
  signal: AbortSignal,
): Promise<void> {
  const ending = new AbortController();
  const stop = AbortSignal.any([signal, ending.signal]);
  const events = followEvents(operator, session.out, stop, (text) => presenter.report(text));
  const until = performance.now() + options.timeoutSeconds * 1_000;
  let estate: FleetSnapshot | undefined;
  try {
    while (!signal.aborted) {
      const statuses = await listStatus(operator).catch(ignoreTransient);
      estate = (await readFleet(operator, estate).catch(ignoreTransient)) ?? estate;
      if (estate !== undefined && statuses !== undefined) {
        const views = workloadViews(estate, statuses);
        const synced = isSynced(views, options.workloads);
        presenter.show(views, synced, reach, pendingCommitText(estate.tree.waiting));
        if (synced && options.exitWhenSynced) return;
        if (options.exitWhenSynced && performance.now() > until)
          throw notSyncedError(views, options);
      }
      await delay(REFRESH_MS, undefined, { signal }).catch(() => undefined);
    }
  } finally {
    ending.abort();
    await events;
  }
}

// Transport errors are transient here: a restarting service will answer a later poll.
function ignoreTransient(error: unknown): undefined {
  if (error instanceof OperatorError && error.code === "transport") return undefined;
  throw error;
}

function isSynced(views: readonly WorkloadView[], workloads: readonly EstateWorkload[]): boolean {
  const byId = new Map(views.map((view) => [view.id, view]));
  return workloads.every(({ id }) => byId.get(id)?.state === "SYNCED");
}

function notSyncedError(views: readonly WorkloadView[], options: DevOptions): OperatorError {
  const late = views.filter((view) => view.state !== "SYNCED");
  return new OperatorError(
    "not-converged",
    `${late.length} of ${count(views.length, "workload")} ${late.length === 1 ? "is" : "are"} not SYNCED after ${options.timeoutSeconds} s`,
    { lines: late.map((view) => `${view.id}: ${view.state} ${view.detail}`) },
  );
}
