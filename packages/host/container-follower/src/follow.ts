/** Merges the lists of all engines, and keeps the result in a file for the agent. */
import { mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import type { Server } from "node:net";
import { dirname } from "node:path";
import { create, toJsonString } from "@bufbuild/protobuf";
import { messageOf } from "@ringwall/basics";
import { type ContainerList, ContainerListSchema } from "@ringwall/wire";
import { CONTAINER_LIST_INTERVAL_MS, censusSocketOf } from "@ringwall/wire/node";
import { serveCensus } from "./census-server.ts";
import { EngineFollower, SLOW } from "./engine-follower.ts";
import { ImageMemory } from "./image-memory.ts";
import { findContainerProcesses } from "./processes.ts";
import type { FollowerSettings } from "./settings.ts";

/** Leaves room for a write that waits for an engine's answer. */
const REFRESH_MS = CONTAINER_LIST_INTERVAL_MS - 5_000;

/**
 * Follows the engines until `stop`, and then removes the list.
 * @throws if the list cannot be written. An old list must not stay as if it were current.
 */
export async function follow(
  settings: FollowerSettings,
  log: (line: string) => void,
  stop: AbortSignal,
): Promise<void> {
  const { sockets, listPath } = settings;
  const ended = Promise.withResolvers<void>();
  stop.addEventListener("abort", () => ended.resolve());
  let { rootlessUsers } = findContainerProcesses();
  const done = new AbortController();
  let written = "";
  let logged: string | undefined;
  let server: Server | undefined;

  const publish = (): void => {
    if (done.signal.aborted || engines.some(({ state }) => state.is === "listing")) return;
    const list = mergeLists(engines, settings, rootlessUsers);
    const text = toJsonString(ContainerListSchema, list);
    if (text === written) return;
    try {
      writeList(listPath, text);
    } catch (error) {
      ended.reject(new Error(`cannot write ${listPath}: ${messageOf(error)}`));
      return;
    }
    written = text;
    server ??= serveCensus(
      censusSocketOf(listPath),
      () => takeCensus(engines),
      (error) =>
        log(`image builds beside enforced containers have no network: ${messageOf(error)}`),
    );
    const followed = engines.filter(({ state }) => state.is === "current");
    const summary = list.problem || `following ${followed.map(({ socket }) => socket).join(", ")}`;
    if (summary !== logged) log(summary);
    logged = summary;
  };

  // Events come in bursts, and one version of the file can have them all.
  let queued: NodeJS.Immediate | undefined;
  const publishSoon = (): void => {
    clearImmediate(queued);
    queued = setImmediate(publish);
  };
  const images = new ImageMemory(settings.stateDirectory, log);
  const engines = sockets.map(
    (socket, index) => new EngineFollower(socket, sockets.slice(0, index), images, publishSoon),
  );
  const refresh = setInterval(() => {
    ({ rootlessUsers } = findContainerProcesses());
    written = "";
    publish();
    for (const engine of engines) engine.verify();
  }, REFRESH_MS);
  const runs = engines.map((engine) => engine.run(done.signal));
  try {
    await Promise.race([ended.promise, ...runs]);
  } finally {
    clearInterval(refresh);
    done.abort();
    server?.close();
    await Promise.allSettled(runs);
    if (logged !== undefined) rmSync(listPath, { force: true });
  }
}

async function takeCensus(engines: readonly EngineFollower[]): Promise<ContainerList> {
  const parts = await Promise.all(engines.map((engine) => engine.census()));
  return create(ContainerListSchema, {
    containers: parts.flatMap(({ containers }) => containers),
    networks: parts.flatMap(({ networks }) => networks),
  });
}

function mergeLists(
  engines: readonly EngineFollower[],
  { sockets, needsAll }: FollowerSettings,
  rootlessUsers: string[],
): ContainerList {
  const problems = engines.flatMap(({ socket, state }) => {
    if (state.is === "outdated") return [`${socket}: ${state.problem}`];
    return state.is === "absent" && needsAll ? [`${socket}: no such socket`] : [];
  });
  if (!needsAll && engines.every(({ state }) => state.is === "absent")) {
    problems.push(`no engine listens on ${sockets.join(" or ")}`);
  }
  const late = engines.filter(({ state }) => state.is === "current" && state.isLate);
  const listings = engines.map(({ listing }) => listing);
  return create(ContainerListSchema, {
    containers: listings.flatMap(({ containers }) => containers),
    ended: listings.flatMap(({ ended }) => ended),
    networks: listings.flatMap(({ networks }) => networks),
    problem: [...problems, ...late.map(({ socket }) => `${socket}: ${SLOW}`)].join("; "),
    isLate: problems.length === 0 && late.length > 0,
    rootlessUsers,
  });
}

/** Synchronous, so that no event is seen between the check of the engines' states and the rename. */
function writeList(path: string, text: string): void {
  // The agent runs as another user.
  const umask = process.umask(0o022);
  try {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(`${path}.tmp`, `${text}\n`);
    renameSync(`${path}.tmp`, path);
  } finally {
    process.umask(umask);
  }
}
