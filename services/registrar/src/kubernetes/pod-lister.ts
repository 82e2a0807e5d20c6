import { rm } from "node:fs/promises";
import { join } from "node:path";
import { messageOf, systemCode } from "@ringwall/basics";
import { asObject, type Pod, readPod } from "@ringwall/kubernetes";
import type { Cluster, ClusterList } from "./cluster.ts";
import type { Log } from "./model-feed.ts";
import { pause } from "./pause.ts";
import { readPodCache, writePodCache } from "./pod-cache-file.ts";
import { replayPods } from "./pod-replay.ts";

/** The name of the cache in the state directory. */
export const POD_CACHE_FILE = "kubernetes-pods.zst";

/** A replay may wait 2 s for a bookmark. Fewer pods than this are listed in less time. */
const CACHE_FROM_PODS = 5_000;

/** Serves a restart after a crash. A busy API server keeps only a few minutes of changes. */
const SAVE_INTERVAL_MS = 60_000;

/** What listing the pods needs from the adapter. */
export interface PodListerDeps {
  readonly cluster: Cluster;
  readonly log: Log;
  /** Without it, there is no cache. */
  readonly stateDirectory?: string | undefined;
  /** Overrides `CACHE_FROM_PODS`. */
  readonly cacheFromPods?: number;
  /** Overrides `SAVE_INTERVAL_MS`. */
  readonly saveIntervalMs?: number;
}

/** Gets the cluster's pods. For the first list, it tries a cached one and the changes since. */
export class PodLister {
  readonly #deps: PodListerDeps;
  readonly #path: string | undefined;
  readonly #currentPods: () => readonly Pod[] | undefined;
  #hasTriedCache = false;
  #hasChanged = false;
  #loggedFailure = "";

  /** `currentPods` returns all pods as of one version, or undefined while a list is applied. */
  constructor(deps: PodListerDeps, currentPods: () => readonly Pod[] | undefined) {
    this.#deps = deps;
    this.#path = deps.stateDirectory && join(deps.stateDirectory, POD_CACHE_FILE);
    this.#currentPods = currentPods;
  }

  /** Returns the pods that the cluster has now. Rejects if it can't be read. */
  async list(signal: AbortSignal): Promise<ClusterList<Pod>> {
    const resumed = this.#hasTriedCache ? undefined : await this.#resume(signal);
    this.#hasTriedCache = true;
    const list = resumed ?? (await this.#listAll(signal));
    this.#hasChanged = true;
    return list;
  }

  /** Must be called for each change to the result of `currentPods` after a list. */
  podChanged(): void {
    this.#hasChanged = true;
  }

  /** Writes the cache periodically, and once more when the signal aborts. */
  async keepCache(signal: AbortSignal): Promise<void> {
    if (this.#path === undefined) return;
    while (!signal.aborted) {
      await this.#save(this.#path);
      await pause(this.#deps.saveIntervalMs ?? SAVE_INTERVAL_MS, signal);
    }
    await this.#save(this.#path);
  }

  async #listAll(signal: AbortSignal): Promise<ClusterList<Pod>> {
    const list = await this.#deps.cluster.list("Pod", signal, (each) => readPod(asObject(each)));
    return { ...list, items: list.items.filter((pod): pod is Pod => pod !== undefined) };
  }

  async #resume(signal: AbortSignal): Promise<ClusterList<Pod> | undefined> {
    if (this.#path === undefined) return undefined;
    const { cluster, log } = this.#deps;
    const refuse = (reason: string): undefined => {
      if (!signal.aborted) log("info", "the cached pods can't be used; listing them", { reason });
    };
    const cached = await readPodCache(this.#path, signal).catch((error: unknown) =>
      systemCode(error) === "ENOENT" ? undefined : refuse(messageOf(error)),
    );
    if (cached === undefined) return undefined;
    const replayed = await replayPods(cluster, cached, signal);
    if ("reason" in replayed) return refuse(replayed.reason);
    log("info", "the watch of pods was resumed from the cache", { pods: replayed.items.length });
    return replayed;
  }

  async #save(path: string): Promise<void> {
    const pods = this.#hasChanged ? this.#currentPods() : undefined;
    if (pods === undefined) return;
    this.#hasChanged = false;
    try {
      const isSmall = pods.length < (this.#deps.cacheFromPods ?? CACHE_FROM_PODS);
      if (isSmall) await rm(path, { force: true }).catch(() => undefined);
      else await writePodCache(path, pods);
      this.#loggedFailure = "";
    } catch (error) {
      const detail = messageOf(error);
      if (detail === this.#loggedFailure) return;
      this.#loggedFailure = detail;
      this.#deps.log("warn", "the pods can't be cached, so a restart will list them", { detail });
    }
  }
}
