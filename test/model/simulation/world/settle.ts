import { fromBinary } from "@bufbuild/protobuf";
import { AgentState, StatusPageSchema } from "@ringwall/wire";
import { deadlineOf } from "../../../support/oracle/deadlines.ts";
import type { TreeState } from "../check/config-oracle.ts";
import { hex, short } from "../check/hex.ts";
import { Violation } from "../check/violation.ts";
import type { Performer } from "./perform.ts";
import { misreportedGuest, unsettledGuest } from "./settle-guests.ts";
import type { World } from "./world.ts";

/**
 * Longest virtual time that a fault-free world may take to converge. The log starts at most one
 * epoch a minute for hosts that contradict it, and several hosts may need one.
 */
const LIMIT_MS = 600_000;
const LOOK_MS = 250;
const ACCEPT_MS = 15_000;

/**
 * Ends the faults, reapplies the desired state and waits until every host matches a full render of
 * the final inputs. Throws a Violation of I4 on timeout.
 */
export async function settle(world: World, performer: Performer): Promise<void> {
  const { bus } = world;
  performer.stopFaults();
  for (const { operator } of world.operators) operator.clear();
  ask(world);
  const beganMs = bus.nowMs;
  let acceptMs = beganMs + ACCEPT_MS;
  let problem = "nothing was looked at";
  while (bus.nowMs - beganMs < LIMIT_MS) {
    await world.run(LOOK_MS);
    for (const actor of bus.actors.values()) {
      // Restart any actor that was still shutting down when the faults ended.
      actor.start();
    }
    problem = unsettled(world);
    if (problem === "") {
      performer.mendDisks();
      problem = unstored(world) || (await misreported(world));
    }
    if (problem === "") return;
    if (world.mayBeHeld && bus.nowMs >= acceptMs) {
      acceptMs = bus.nowMs + ACCEPT_MS;
      world.wish(0, { kind: "accept", commits: () => world.checker.config.commits });
      ask(world);
    }
  }
  throw new Violation("I4", `${problem}; ${sayings(world)}`);
}

/** Reapplies the desired state: the whole tree and every workload declaration. */
export function ask(world: World): void {
  world.wish(0, { kind: "files", files: [...world.tree.values()], whole: true });
  // Each declaration goes through its original operator. A different one could race with a request
  // that is still running.
  for (const wish of [...world.declared.values()]) world.declare(wish);
}

/** Describes the first reason why the world has not converged, or returns "". */
export function unsettled(world: World): string {
  const { bus, checker } = world;
  for (const { operator, actor } of world.operators) {
    if (!operator.idle) return `${actor.name} has no answer yet`;
  }
  const tree = checker.config.tree(checker.config.head);
  const [registry] = checker.registry.statesAt(bus.stream("REGISTRY").lastSequence).toReversed();
  if (tree === undefined || registry === undefined) return "CONFIG has no commit";
  const overdue = overdueRuleset(tree, bus.wallMs);
  if (overdue !== undefined) return `no commit has ended the rule of ${overdue}`;
  const bodies = checker.renders.bodies(tree, registry);
  const { inputs, waiting, open } = checker.versions.fold;
  if (inputs === undefined || hex(inputs.commitId) !== tree.id || open)
    return `the log has not reached commit ${short(tree.id)}`;
  if (inputs.generation !== checker.config.generation)
    return `the log has not reached generation ${checker.config.generation}`;
  if (waiting.size > 0) return `${[...waiting]} wait for their versions`;
  const difference = checker.differenceFrom(bodies, inputs);
  return difference || unsettledHost(world, bodies) || unsettledGuest(world, bodies);
}

/** Returns a grant that is past its deadline, or a ruleset whose rule has ended since the head was committed. */
function overdueRuleset({ configuration, timeMs }: TreeState, nowMs: number): string | undefined {
  return configuration.rulesets.find(({ name, rules = [], outbound = [] }) =>
    [...rules, ...outbound]
      .map((rule) => 1000 * deadlineOf(rule))
      .some((ms) => ms > (name.startsWith("grant.") ? 0 : timeMs) && ms <= nowMs),
  )?.name;
}

function unsettledHost(world: World, bodies: ReadonlyMap<string, string | undefined>): string {
  for (const { workload, host } of world.members.values()) {
    const wanted = bodies.get(workload);
    if (wanted === undefined) continue;
    const digest = host.kernel.body;
    const parked = [...host.kernel.refuses].some((refused) => refused === wanted);
    if (digest !== wanted && !parked) {
      return `${workload} has ${short(digest ?? "")}, a full render gives ${short(wanted)}`;
    }
  }
  return "";
}

/**
 * Describes the first host whose policy on disk differs from the one in force, or returns "". Skips
 * hosts that receive no further policy, because after an agent restart only their kernel may have
 * it.
 */
function unstored(world: World): string {
  for (const { workload, host } of world.members.values()) {
    if (!world.checker.registry.current.has(workload) || host.kernel.refuses.size > 0) continue;
    const stored = host.stored === undefined ? undefined : hex(host.stored.digest);
    if (stored !== host.kernel.body) {
      return `${workload} has ${short(host.kernel.body ?? "")} in force, on disk ${short(stored ?? "")}`;
    }
  }
  return "";
}

/** Asks a gateway for the guests' states. Describes the first wrong one, or returns "". */
async function misreported(world: World): Promise<string> {
  if (world.checker.guests.hosts.size === 0) return "";
  world.statuses = [];
  const listed = (rows: World["statuses"]) => {
    world.statuses = rows;
  };
  world.wish(0, { kind: "status", listed });
  await world.run(LOOK_MS);
  return misreportedGuest(world);
}

/** Summarizes service readiness and agent status for error messages. */
export function sayings(world: World): string {
  const agents = [...world.bus.stream("STATUS").records].flatMap(({ payload }) =>
    fromBinary(StatusPageSchema, payload).workloads.map(
      ({ workload, gateway, state, detail }) =>
        `${workload} by ${gateway}: ${nameOf(state)} ${detail}`,
    ),
  );
  const said = [...world.services.values()].flatMap(({ name, readiness }) =>
    readiness.ready ? [] : [`${name}: ${readiness.reason}`],
  );
  const services = said.length === 0 ? "every service says that it is ready" : said.join("; ");
  return [services, ...agents].join("; ");
}

function nameOf(state: AgentState): string {
  return Object.entries(AgentState).find(([, value]) => value === state)?.[0] ?? `${state}`;
}
