import {
  changeLines,
  clockText,
  lacksRuleName,
  listWorkloads,
  modeName,
  type Operator,
  readConfiguration,
  ruleNames,
} from "@ringwall/client";
import type { VersionEvent } from "@ringwall/wire";
import { Command } from "commander";
import { readWorkloadNames } from "../../input/workload-name.ts";
import type { Out } from "../../output/out.ts";
import { visibleLength } from "../../output/paint.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";

interface WatchOptions {
  readonly acks: boolean;
}

/** `ringwall watch`. */
export function watchCommand(context: CommandContext): Command {
  return new Command()
    .description(
      "Prints each new policy version with its changes, and each agent's acknowledgement, " +
        "until you press Ctrl-C.",
    )
    .argument("[ids...]", "only these workloads", readWorkloadNames)
    .option("--no-acks", "omit acknowledgements")
    .action((ids: string[], options: WatchOptions, command: Command) =>
      withSession(context, command, (session) => watch(session, ids, options)),
    );
}

async function watch(
  session: Session,
  ids: readonly string[],
  options: WatchOptions,
): Promise<void> {
  const { out } = session;
  const operator = await session.operator();
  await warnAboutUnknownIds(session, ids);
  const names = new RuleNameCache(out.json, operator);
  const request = (inbox: string) => ({ inbox, ids: [...ids] });
  let follows = false;
  for await (const { body } of operator.follow("version.watch", request, session.interrupted)) {
    if (body.case === "endOfSnapshot") {
      out.note(
        follows
          ? "watch resumed; see `ringwall history ID` for missed events"
          : "watching; press Ctrl-C to stop",
      );
      follows = true;
    }
    if (body.case !== "versions") continue;
    for (const event of body.value.events) {
      if (event.ack !== "" && !options.acks) continue;
      const known = await names.namesFor(event);
      out.event(eventJson(event), () => eventLines(out, event, known));
    }
  }
}

/** Warns about unregistered ids. They may register later, but a typo would wait forever. */
async function warnAboutUnknownIds(session: Session, ids: readonly string[]): Promise<void> {
  if (ids.length === 0) return;
  const { workloads } = await listWorkloads(await session.operator());
  const known = new Set(workloads.map(({ id }) => id));
  for (const id of ids.filter((each) => !known.has(each))) {
    session.out.warn(`${id} is not in the registry now`);
  }
}

/** Cache of rule names, reloaded when an event mentions an unknown rule. */
class RuleNameCache {
  readonly #disabled: boolean;
  readonly #operator: Operator;
  #names: ReadonlyMap<string, string> | undefined;

  constructor(off: boolean, operator: Operator) {
    this.#disabled = off;
    this.#operator = operator;
  }

  async namesFor(event: VersionEvent): Promise<ReadonlyMap<string, string>> {
    if (this.#disabled || event.changes.length === 0) return new Map();
    const known = this.#names;
    if (known === undefined || event.changes.some((change) => lacksRuleName(change, known))) {
      const { configuration } = await readConfiguration(this.#operator);
      // A deleted rule keeps its name.
      this.#names = new Map([...(known ?? []), ...ruleNames(configuration)]);
    }
    return this.#names ?? new Map();
  }
}

function eventJson(event: VersionEvent) {
  return {
    workload: event.workload,
    epoch: event.epoch,
    time: new Date(Number(event.timeUnixMs)).toISOString(),
    ...(event.ack === ""
      ? {
          event: "version",
          from: event.fromVersion,
          to: event.toVersion,
          mode: modeName(event.mode),
          changes: event.changes,
        }
      : { event: "ack", version: event.toVersion, ack: event.ack }),
  };
}

/** Formats a version change or acknowledgement for the terminal. */
export function eventLines(
  out: Out,
  event: VersionEvent,
  names: ReadonlyMap<string, string>,
): string[] {
  const { paint } = out;
  const time = paint.dim(clockText(event.timeUnixMs));
  const id = paint.bold(event.workload.padEnd(12));
  if (event.ack !== "") {
    const colour = event.ack === "APPLIED" ? paint.green : paint.red;
    return [`${time}  ${id}  ${colour(event.ack)} version ${event.toVersion}`];
  }
  const step = paint.cyan(`${event.fromVersion} → ${event.toVersion}`);
  const changes = changeLines(event.changes, names);
  const [first = "removed", ...rest] = changes;
  const head = `${time}  ${id}  ${step}  `;
  const indent = " ".repeat(visibleLength(head));
  return [`${head}${first}`, ...rest.map((change) => `${indent}${change}`)];
}
