import type { Clock } from "@ringwall/actor";
import { Semaphore } from "@ringwall/basics";
import type { ContainerList } from "@ringwall/wire";
import {
  CONTAINER_LIST_MAX_AGE_MS,
  CONTAINER_LIST_TOO_OLD,
  readContainerList,
} from "./container-list.ts";
import { watchFile } from "./watch-file.ts";

export interface ListListener {
  /** Receives each version of the list that is current or only late. */
  loaded(list: ContainerList): void;
  /** Receives the reason why there is no current list, with its fix. */
  failed(problem: string): void;
}

/**
 * Reads the list of containers now, and whenever it changes. Resolves after the first reading, to a
 * function that stops this. Only the age of the first version comes from the wall clock.
 */
export async function watchContainerList(
  path: string,
  clock: Pick<Clock, "after">,
  listener: ListListener,
): Promise<() => void> {
  const mutex = new Semaphore(1);
  let isQueued = false;
  let isStopped = false;
  let version: string | undefined;
  let cancelExpiry: (() => void) | undefined;
  const read = async (isFirst: boolean): Promise<void> => {
    isQueued = false;
    const reading = await readContainerList(path);
    if (isStopped || (reading.kind === "valid" && reading.version === version)) return;
    cancelExpiry?.();
    version = reading.kind === "valid" ? reading.version : undefined;
    if (reading.kind !== "valid") return listener.failed(reading.problem);
    const leftMs = CONTAINER_LIST_MAX_AGE_MS - (isFirst ? reading.ageMs : 0);
    if (leftMs <= 0) return listener.failed(CONTAINER_LIST_TOO_OLD);
    cancelExpiry = clock.after(leftMs, () => {
      listener.failed(CONTAINER_LIST_TOO_OLD);
      // A directory that was mounted over sends no more events.
      unwatch();
      unwatch = watchFile(path, changed);
      changed();
    });
    listener.loaded(reading.list);
  };
  const changed = (): void => {
    if (isQueued) return;
    isQueued = true;
    void mutex.run(() => read(false));
  };
  let unwatch = watchFile(path, changed);
  await mutex.run(() => read(true));
  return () => {
    isStopped = true;
    cancelExpiry?.();
    unwatch();
  };
}
