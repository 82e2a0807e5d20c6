import { create, toBinary } from "@bufbuild/protobuf";
import { EffectFailed, type Sender, scan, type Task } from "@ringwall/actor";
import { ApiFailure, readClaimedAuthor } from "@ringwall/bus";
import {
  append,
  type ConfigLog,
  commitName,
  inputsOnPage,
  readBatch,
  readStatusPage,
} from "@ringwall/streams";
import {
  type AcceptStateRequest,
  type CallResponseInit,
  ConfigRecordSchema,
  type Inputs,
  InputsSchema,
  OWN_AUTHOR,
} from "@ringwall/wire";
import type { KeeperContext, KeeperLogs } from "../context.ts";
import type { HoldMonitor } from "../held/hold-monitor.ts";
import { highestOf } from "../highest.ts";
import type { Recovery } from "./restore/recovery.ts";
import { commitInputs } from "./summaries.ts";

/** Maximum commits that one acceptance overrules. Any others need a further acceptance. */
const MAX_OVERRULED = 4_096;

/**
 * Generations are timestamps. One that an agent reports more than a century ahead is ignored, or a
 * host could leave no higher generation available.
 */
const MAX_MS_AHEAD = 100 * 365 * 24 * 3600 * 1000;

const CHANGED = "CONFIG changed during the request; review the state again";

/**
 * Handles `config.accept`, with which an operator accepts the current state of the streams as the
 * new baseline. Starts a generation above every known one, and overrules each commit that a log, a
 * checkpoint or an agent references but CONFIG lacks. Lost quarantines are repeated first, so that
 * nothing is rendered without them in the new generation.
 */
export function* acceptState(
  context: KeeperLogs,
  { held, recovery }: { readonly held: HoldMonitor; readonly recovery: Recovery },
  request: AcceptStateRequest,
  { name }: Sender,
): Task<CallResponseInit<"config.accept">> {
  const claimedAuthor = readClaimedAuthor(request.author);
  yield* context.config.catchUp();
  const config = context.config.log;
  const { commits } = config;
  const inspected = commits.findLastIndex(({ author }) => author !== OWN_AUTHOR) + 1;
  if (request.expect < inspected || request.expect > commits.length) {
    const message = `CONFIG has ${commits.length} ${commits.length === 1 ? "commit" : "commits"}, expected ${request.expect}; review the state again before you accept it`;
    throw new ApiFailure("conflict", message);
  }
  const known = { count: commits.length, generation: config.generation };
  const rendered = yield* renderedInputs(context);
  const named = held.referencedStates().map(({ inputs }) => inputs);
  const agents = yield* agentInputs(context, request.held);
  for (const inputs of [...agents, ...rendered]) named.push(inputs);
  const overruled = missingCommits(config, named).slice(0, MAX_OVERRULED);
  const others = [...rendered, ...agents].map((inputs) => ({
    where: "RENDERED or an agent",
    inputs,
  }));
  if (overruled.length === 0 && (yield* held.answer(others)) === undefined) {
    const message = "nothing to accept: CONFIG and REGISTRY contain all referenced state";
    throw new ApiFailure("refused", message);
  }
  yield* recovery.repeatLost(true);
  const isChanged =
    config !== context.config.log ||
    config.generation !== known.generation ||
    commits.slice(known.count).some(({ author }) => author !== OWN_AUTHOR);
  if (isChanged) throw new ApiFailure("conflict", CHANGED);
  const confirmedSequence = BigInt(config.unconfirmed?.commit.sequence ?? 0);
  const quarantined = recovery.quarantined;
  const generations = named.map((inputs) => inputs.generation);
  const highest = highestOf([config.generation, ...generations]);
  const now = BigInt(Math.trunc(context.moment().wallMs));
  const value = {
    // Using the clock keeps two acceptances distinct even if a restore erased the first.
    generation: highestOf([highest + 1n, now]),
    overruled,
    author: name,
    claimedAuthor,
    timeUnixMs: now,
  };
  const record = create(ConfigRecordSchema, { record: { case: "acceptState", value } });
  try {
    yield* append({
      stream: "CONFIG",
      subject: context.names.configCommit,
      payload: toBinary(ConfigRecordSchema, record),
      headers: { "Rw-Type": "ConfigRecord" },
      fence: { sequence: config.lastSequence, write: context.nextWrite() },
    });
  } catch (error) {
    if (error instanceof EffectFailed && error.code === "fence-lost") {
      throw new ApiFailure("conflict", CHANGED);
    }
    throw error;
  }
  context.outbox.log(
    "warn",
    "an operator accepted the current configuration and registry after data loss",
    {
      author: name,
      generation: String(value.generation),
      overruled: overruled.length,
    },
  );
  const inputs = create(InputsSchema, config.head && commitInputs(config, config.head));
  inputs.generation = value.generation;
  return { inputs, quarantined, confirmedSequence };
}

/** Returns the credible inputs among those in STATUS and those that the caller has `seen`. */
function* agentInputs(
  { names, tasks, moment }: KeeperContext,
  seen: readonly Inputs[],
): Task<Inputs[]> {
  const found = [...seen];
  const pages = { stream: "STATUS", filters: [names.statusAll], from: "last-per-subject" } as const;
  yield* scan(tasks, pages, (record) => {
    const page = readStatusPage(record);
    if (page !== undefined) found.push(...inputsOnPage(page));
  });
  const believed = moment().wallMs + MAX_MS_AHEAD;
  return found.filter(
    ({ commitId, generation }) => commitId.length === 32 && generation <= believed,
  );
}

/** Returns the inputs of the last record of each RENDERED subject. */
function* renderedInputs({ tasks }: KeeperContext): Task<Inputs[]> {
  const last = new Map<string, Inputs>();
  yield* scan(tasks, { stream: "RENDERED", from: "last-per-subject" }, (record) => {
    const inputs = readBatch(record)?.inputs;
    if (inputs !== undefined) last.set(record.subject, inputs);
  });
  return [...last.values()];
}

/** Returns the referenced commits that CONFIG lacks, without duplicates. */
function missingCommits(config: ConfigLog, named: readonly Inputs[]) {
  const missing = named.filter((each) => each.commitId.length === 32 && !config.has(each));
  const commits = missing.map(({ generation, configSequence, commitId }) => {
    return { generation, configSequence, commitId };
  });
  return [...new Map(commits.map((commit) => [commitName(commit), commit])).values()];
}
