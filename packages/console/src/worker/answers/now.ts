import {
  authorText,
  keptLines,
  stateName,
  unmatchedSelectors,
  waitingText,
  workloadViews,
} from "@ringwall/client";
import { presenceName } from "@ringwall/policy";
import type { ConvergenceResponse } from "@ringwall/wire";
import {
  type Arrival,
  type Counts,
  NEED_KINDS,
  type Need,
  type NowAnswer,
} from "../../shared/now.ts";
import type { LiveEstate } from "../live-estate.ts";
import type { Member, Picture } from "../picture.ts";

type Agent = Pick<Member, "id" | "state" | "detail">;

const NEEDS_SHOWN = 200;
const FROZEN_SHOWN = 5;

/** Agent states that need an operator's attention. */
const KIND_OF_STATE: Readonly<Record<string, Need["kind"]>> = {
  DEGRADED: "degraded",
  HELD: "agent-held",
  UNKNOWN: "unknown",
};

/** Computes the overview: fleet health and issues that need attention. */
export function nowAnswer(live: LiveEstate, picture: Picture): NowAnswer {
  const members = picture.members;
  const agents = members ?? agentsAlone(live);
  const registered = members?.filter(({ effective }) => effective !== undefined);
  const knowsWorkloads = picture.knows("registrar") || members !== undefined;
  const { head } = live;
  // A held control plane makes every agent HELD and may lack its configuration. Report only the
  // root cause.
  const isHeld = live.held !== "";
  const needs = [
    ...heldNeeds(live),
    ...(picture.areStatesKnown ? agentNeeds(agents) : []).filter(
      ({ kind }) => !isHeld || kind !== "agent-held",
    ),
    ...leaseNeeds(live),
    ...(isHeld ? [] : documentNeeds(live, picture)),
    ...rowNeeds(live),
  ].sort((a, b) => NEED_KINDS.indexOf(a.kind) - NEED_KINDS.indexOf(b.kind));
  return {
    total: knowsWorkloads ? registered?.length : undefined,
    isReading: live.isReading,
    states: picture.areStatesKnown ? countBy(agents, ({ state }) => state) : undefined,
    modes:
      live.configuration.value === undefined ? undefined : countBy(registered, ({ mode }) => mode),
    arrival: head === undefined ? undefined : arrivalOf(live, picture),
    isEmpty: live.configuration.value !== undefined && head === undefined,
    needs: needs.slice(0, NEEDS_SHOWN),
    moreNeeds: Math.max(0, needs.length - NEEDS_SHOWN),
    notKnown: unknowns(live, picture),
  };
}

/** Lists agents from their statuses alone, for roles that cannot read the registry. */
function agentsAlone({ states }: LiveEstate): readonly Agent[] {
  return Array.from(states.value?.values() ?? [], ({ workload, state, detail }) => ({
    id: workload,
    detail,
    state: stateName(state),
  }));
}

function countBy<Each>(
  members: readonly Each[] | undefined,
  name: (member: Each) => string,
): Counts | undefined {
  if (members === undefined) return undefined;
  const counts: Record<string, number> = {};
  for (const member of members) counts[name(member)] = (counts[name(member)] ?? 0) + 1;
  return counts;
}

function arrivalOf(live: LiveEstate, picture: Picture): Arrival | undefined {
  const { head } = live;
  if (head === undefined) return undefined;
  const { value, problem } = live.convergence;
  const sequence = head.inputs?.configSequence ?? 0n;
  const isKnown =
    value?.sequence === sequence &&
    (picture.isOld || (problem === undefined && picture.knows("agent-gateway")));
  return {
    sequence: Number(sequence),
    author: authorText(head),
    message: head.message,
    timeUnixMs: Number(head.timeUnixMs),
    progress: isKnown ? progressOf(value.answer) : undefined,
  };
}

/** A rollout is done without the offline hosts, which get the commit when they reconnect. */
function progressOf(answer: ConvergenceResponse): Arrival["progress"] {
  const { rendered, heldReason, agents, acked, offline } = answer;
  const done = rendered && heldReason === "" && acked + offline === agents;
  return { done, agents, acked, offline };
}

function heldNeeds(live: LiveEstate): Need[] {
  const words = live.held;
  if (words === "") return [];
  return [need("held", "control plane", words, live.acceptCommand)];
}

function agentNeeds(members: readonly Agent[]): Need[] {
  return members.flatMap(({ id, state, detail }): Need[] => {
    const kind = KIND_OF_STATE[state];
    if (kind === undefined) return [];
    return [{ kind, subject: id, isWorkload: true, words: detail, command: `get workloads ${id}` }];
  });
}

function leaseNeeds(live: LiveEstate): Need[] {
  return (live.leases.value?.frozen ?? []).map(({ stage, held, workloads }) => {
    const some = workloads.slice(0, FROZEN_SHOWN).join(", ");
    const more = held > FROZEN_SHOWN ? ` and ${held - FROZEN_SHOWN} more` : "";
    return {
      kind: "frozen",
      subject: "leases",
      isWorkload: false,
      words: `${held} stopped reporting at once and are not marked ${presenceName(stage)} yet: ${some}${more}`,
      command: "leases show",
    };
  });
}

function rowNeeds(live: LiveEstate): Need[] {
  return (live.refused.value ?? []).map(({ workload, row, reason }) => ({
    kind: "refused-row",
    subject: workload,
    isWorkload: true,
    words: `its endpoint for ${row?.service ?? "a service"} is not used: ${reason}`,
    command: "get rows",
  }));
}

function documentNeeds(live: LiveEstate, picture: Picture): Need[] {
  const { estate } = picture;
  const configuration = live.configuration.value;
  if (estate === undefined || configuration === undefined) return [];
  if (live.workloads.value?.isWhole !== true) return [];
  return picture.keep("documentNeeds", picture.rulesStamp, () => {
    const waits = waitingText(configuration.tree.waiting);
    const kept = estate.workloads.filter(({ modeOrigin }) => modeOrigin.kind === "kept");
    const views = workloadViews({ ...estate, workloads: kept }, []);
    return [
      ...(waits === "" ? [] : [need("waiting", "configuration", waits, "confirm")]),
      ...views.map((view) => ({
        ...need("kept", view.id, keptLines([view])[0] ?? "", `get workloads ${view.id}`),
        isWorkload: true,
      })),
      ...unmatchedSelectors(estate.configuration, estate).map(({ unit, path, message }) =>
        need("unmatched", unit, `${path}: ${message}`, "get configuration"),
      ),
    ];
  });
}

function need(kind: Need["kind"], subject: string, words: string, command: string): Need {
  return { kind, subject, isWorkload: false, words, command };
}

/** Lists the data that could not be read, so that missing data is not mistaken for health. */
function unknowns(live: LiveEstate, picture: Picture): NowAnswer["notKnown"] {
  const facts = [
    ["workloads", live.workloads, "registrar"],
    ["agent states", live.states, "agent-gateway"],
    ["rules and modes", live.configuration, "version-keeper"],
    ["rollout progress", live.convergence, "agent-gateway"],
    ["frozen leases", live.leases, "registrar"],
    ["refused endpoints", live.refused, "registrar"],
  ] as const;
  return facts.flatMap(([what, { problem }, service]) => {
    if (picture.isOld) return [];
    if (!picture.knows(service)) return [{ what, why: `the ${service} is not responding` }];
    return problem === undefined ? [] : [{ what, why: problem.message }];
  });
}
