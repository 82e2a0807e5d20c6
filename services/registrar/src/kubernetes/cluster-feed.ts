import { Backoff, messageOf } from "@ringwall/basics";
import { isOlder } from "@ringwall/kubernetes";
import { type Cluster, type ClusterEvent, KINDS, type Kind, statusOf } from "./cluster.ts";
import { pause } from "./pause.ts";

const BACKOFF_FIRST_MS = 1_000;
const BACKOFF_MAX_MS = 30_000;

/** How often to look for a kind that the cluster does not have yet. */
const ABSENT_KIND_MS = 5_000;
const NOT_FOUND = 404;

/** A watch that stays open for this long was working, even if the cluster had no changes. */
const HEALTHY_WATCH_MS = 1_000;

/** Callbacks of a cluster feed. */
interface FeedEvents {
  /** If true, a kind is listed again after a failure, instead of resuming its watch. */
  readonly relistsAfterFailure?: boolean;
  /** The kinds that a cluster may lack. After `missing`, only API discovery is polled for them. */
  readonly optionalKinds?: readonly Kind[];
  /** Delivers the complete list of a kind, which replaces all earlier state. The watch waits for it. */
  listed(kind: Kind, items: readonly unknown[]): unknown;
  /** Delivers a change to one object after the list. */
  changed(event: ClusterEvent): void;
  /** Reports that the API server has answered, and that a watch starts. */
  watching?(kind: Kind): void;
  /** Reports a failed read, which will be retried. `status` is the HTTP status, if any. */
  failed(kind: Kind, detail: string, status: number | undefined): void;
  /** If present, replaces `failed` for a list that is not found, with the result of API discovery. */
  missing?(kind: Kind, servedVersions: readonly string[]): void;
}

/** Runs the Kubernetes list-and-watch loop for each kind until `signal` aborts. */
export async function followCluster(
  cluster: Cluster,
  events: FeedEvents,
  signal: AbortSignal,
  kinds: readonly Kind[] = KINDS,
): Promise<void> {
  await Promise.all(kinds.map((kind) => new KindFeed(cluster, events, kind).run(signal)));
}

class KindFeed {
  readonly #cluster: Cluster;
  readonly #events: FeedEvents;
  readonly #kind: Kind;
  readonly #backoff = new Backoff(BACKOFF_FIRST_MS, BACKOFF_MAX_MS);
  #isAbsent = false;

  constructor(cluster: Cluster, events: FeedEvents, kind: Kind) {
    this.#cluster = cluster;
    this.#events = events;
    this.#kind = kind;
  }

  async run(signal: AbortSignal): Promise<void> {
    let version: string | undefined;
    while (!signal.aborted) {
      try {
        if (version !== undefined && (await this.#wasRestored(version, signal)))
          version = undefined;
        version ??= await this.#list(signal);
        this.#events.watching?.(this.#kind);
        version = await this.#watch(version, signal);
      } catch (error) {
        if (signal.aborted) return;
        await this.#report(error, signal);
        if (this.#events.relistsAfterFailure === true) version = undefined;
        await this.#pause(signal, statusOf(error) === NOT_FOUND ? ABSENT_KIND_MS : BACKOFF_MAX_MS);
        await this.#waitWhileAbsent(signal);
      }
    }
  }

  /** Also returns if discovery fails, so that the next list reports the failure. */
  async #waitWhileAbsent(signal: AbortSignal): Promise<void> {
    while (this.#isAbsent && !signal.aborted) {
      const served = await this.#cluster.servedVersions(this.#kind, signal).catch(() => undefined);
      this.#isAbsent = served?.length === 0;
      if (this.#isAbsent) await pause(ABSENT_KIND_MS, signal);
    }
  }

  async #report(error: unknown, signal: AbortSignal): Promise<void> {
    const status = statusOf(error);
    if (status !== NOT_FOUND || this.#events.missing === undefined) {
      return this.#events.failed(this.#kind, messageOf(error), status);
    }
    try {
      const served = await this.#cluster.servedVersions(this.#kind, signal);
      this.#events.missing(this.#kind, served);
      this.#isAbsent =
        served.length === 0 && this.#events.optionalKinds?.includes(this.#kind) === true;
    } catch (cause) {
      if (signal.aborted) return;
      this.#events.failed(this.#kind, `API discovery failed: ${messageOf(cause)}`, undefined);
    }
  }

  async #list(signal: AbortSignal): Promise<string> {
    const { items, resourceVersion } = await this.#cluster.list(this.#kind, signal);
    this.#backoff.reset();
    await this.#events.listed(this.#kind, items);
    return resourceVersion;
  }

  /**
   * Watches from a resource version. Returns the version to resume from, or undefined to relist.
   */
  async #watch(version: string, signal: AbortSignal): Promise<string | undefined> {
    const startedMs = performance.now();
    let heard = false;
    const end = await this.#cluster.watch(this.#kind, version, signal, (event) => {
      heard = true;
      this.#events.changed(event);
    });
    const wasHealthy = heard || performance.now() - startedMs >= HEALTHY_WATCH_MS;
    if (wasHealthy) this.#backoff.reset();
    switch (end.kind) {
      case "expired":
        return undefined;
      case "failed":
        this.#events.failed(this.#kind, end.detail, end.status);
        await this.#pause(signal);
        return this.#events.relistsAfterFailure === true ? undefined : version;
      case "closed":
        // Back off, to avoid a busy loop against a server that closes immediately.
        if (!wasHealthy) await this.#pause(signal);
        return end.resourceVersion;
      default:
        return end satisfies never;
    }
  }

  /**
   * Returns true if the cluster's current version is older than `version`. Such a cluster was
   * restored from a backup, and a watch would deliver nothing until it reached `version` again.
   * The request also tells a quiet cluster from a dead connection: it rejects for the latter.
   */
  async #wasRestored(version: string, signal: AbortSignal): Promise<boolean> {
    return isOlder((await this.#cluster.summary(this.#kind, signal)).resourceVersion, version);
  }

  async #pause(signal: AbortSignal, maxMs = BACKOFF_MAX_MS): Promise<void> {
    await pause(Math.min(this.#backoff.nextMs(), maxMs) * (0.5 + Math.random() / 2), signal);
  }
}
