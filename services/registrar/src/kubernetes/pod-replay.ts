import { isDeepStrictEqual } from "node:util";
import { asObject, isOlder, type Pod, readPod } from "@ringwall/kubernetes";
import type { Cluster, ClusterEvent, ClusterList } from "./cluster.ts";

/** The shortest timeout that yields a bookmark, which the API server schedules 2 s before the end. */
const WATCH_SECONDS = 3;

/** Ends a watch that the server keeps open for longer. */
const WATCH_DEADLINE_MS = 5_000;

/** Either what a list would have returned, or why the pods must be listed. */
type Replayed = ClusterList<Pod> | { readonly reason: string };

/**
 * Brings the pods of an earlier moment up to the cluster's present version, by watching the changes
 * in between. No state in between is returned, because the registry may already have a newer one.
 * Rejects if the API server does not tell its version.
 *
 * A version alone names no history: another cluster, or one restored from a backup, uses the same
 * numbers. So the watch starts early enough to repeat the newest change among the given pods. If it
 * does, all of them belong to this history. Only pods whose later deletion a restore has undone can
 * then be missing, and the cluster's count reveals those.
 */
export async function replayPods(
  cluster: Cluster,
  pods: readonly Pod[],
  signal: AbortSignal,
): Promise<Replayed> {
  const { resourceVersion, count } = await cluster.summary("Pod", signal);
  if (count === undefined) return { reason: "the API server does not count its pods" };
  const [newest, second] = twoNewest(pods);
  if (!newest || !second || !isOlder(second.resourceVersion, newest.resourceVersion))
    return { reason: "its versions can't be compared" };
  if (isOlder(resourceVersion, newest.resourceVersion))
    return { reason: "it is newer than the cluster" };
  const replay = new Replay(pods, newest, resourceVersion);
  const failure = await replay.run(cluster, second.resourceVersion, signal);
  if (failure !== undefined) return { reason: failure };
  if (!replay.isSameHistory) return { reason: "the cluster has another history" };
  if (replay.pods.size !== count)
    return { reason: `it leads to ${replay.pods.size} pods, but the cluster has ${count}` };
  return { items: [...replay.pods.values()], resourceVersion };
}

function twoNewest(pods: readonly Pod[]): [Pod | undefined, Pod | undefined] {
  let newest: Pod | undefined;
  let second: Pod | undefined;
  for (const pod of pods) {
    if (second !== undefined && !isOlder(second.resourceVersion, pod.resourceVersion)) continue;
    if (newest === undefined || isOlder(newest.resourceVersion, pod.resourceVersion))
      [newest, second] = [pod, newest];
    else second = pod;
  }
  return [newest, second];
}

class Replay {
  /** By UID. */
  readonly pods = new Map<string, Pod>();
  /** True once the watch has repeated the change that produced `witness`. */
  isSameHistory = false;
  readonly #witness: Pod;
  readonly #target: string;
  readonly #reached = new AbortController();
  #changes = 0;

  constructor(pods: readonly Pod[], witness: Pod, target: string) {
    for (const pod of pods) this.pods.set(pod.uid, pod);
    this.#witness = witness;
    this.#target = target;
  }

  /** Applies the changes after `from`, up to the target. Returns the reason if that fails. */
  async run(cluster: Cluster, from: string, signal: AbortSignal): Promise<string | undefined> {
    const reached = this.#reached.signal;
    const before = this.#changes;
    const end = await cluster.watch(
      "Pod",
      from,
      AbortSignal.any([signal, reached, AbortSignal.timeout(WATCH_DEADLINE_MS)]),
      (event) => this.#apply(event),
      { timeoutSeconds: WATCH_SECONDS, onBookmark: (version) => this.#advance(version) },
    );
    if (reached.aborted) return undefined;
    if (end.kind === "expired") return "its version has expired";
    if (end.kind === "failed") return `the watch failed: ${end.detail}`;
    if (this.#changes === before || signal.aborted)
      return "the API server did not confirm that it has sent all changes";
    return this.run(cluster, end.resourceVersion, signal);
  }

  #apply({ type, object }: ClusterEvent): void {
    const pod = readPod(asObject(object));
    if (pod === undefined) return;
    this.#advance(pod.resourceVersion);
    // The count holds for the target. The watch after the list delivers later changes again.
    if (isOlder(this.#target, pod.resourceVersion)) return;
    this.#changes += 1;
    if (type === "DELETED") this.pods.delete(pod.uid);
    else this.pods.set(pod.uid, pod);
    this.isSameHistory ||= type !== "DELETED" && isDeepStrictEqual(pod, this.#witness);
  }

  #advance(version: string): void {
    if (version === this.#target || isOlder(this.#target, version)) this.#reached.abort();
  }
}
