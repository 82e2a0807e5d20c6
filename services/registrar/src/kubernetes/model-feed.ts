import { type Cluster, type Kind, readableVersions } from "./cluster.ts";
import { followCluster } from "./cluster-feed.ts";

const FORBIDDEN = 403;

/** Writes one log line. */
export type Log = (level: "info" | "warn" | "error", message: string, fields: object) => void;

/** Whether the model reflects the cluster. */
export type FeedState =
  | { readonly kind: "current" }
  /** Some kinds have not been listed yet, or reading them failed. */
  | { readonly kind: "behind"; readonly reason: string }
  /** RBAC denies some kinds. A denial does not tell whether an optional kind exists. */
  | { readonly kind: "forbidden"; readonly reason: string }
  /** Some kinds are installed, but only in API versions that the registrar cannot read. */
  | { readonly kind: "unsupported"; readonly reason: string };

/** Holds the objects of some kinds. */
interface ObjectModel {
  replace(kind: string, items: readonly unknown[]): void;
  put(object: unknown): void;
  delete(object: unknown): void;
}

/** The kinds that a feed reads. */
interface FeedSubject {
  /** What the log calls them. */
  readonly name: string;
  readonly kinds: readonly Kind[];
  /** Those of `kinds` that exist only where their CustomResourceDefinitions are installed. */
  readonly optionalKinds: readonly Kind[];
  /** The level at which the log reports that RBAC denies them. */
  readonly denialLevel: "info" | "warn";
}

/** Keeps a model of some kinds of a cluster, and knows whether it is complete. */
export class ModelFeed<Model extends ObjectModel> {
  readonly model: Model;
  readonly #subject: FeedSubject;
  readonly #log: Log;
  readonly #states: Map<Kind, FeedState["kind"]>;
  /** The reason for each kind that is unsupported. */
  readonly #unsupported = new Map<Kind, string>();
  readonly #listed = new Set<Kind>();
  #loggedDenial = "";

  constructor(model: Model, subject: FeedSubject, log: Log) {
    this.model = model;
    this.#subject = subject;
    this.#log = log;
    this.#states = new Map(subject.kinds.map((kind) => [kind, "behind"]));
  }

  get state(): FeedState {
    const [behind, forbidden] = [this.#kindsThatAre("behind"), this.#kindsThatAre("forbidden")];
    const unsupported = this.#subject.kinds.flatMap((kind) => this.#unsupported.get(kind) ?? []);
    if (unsupported.length > 0) return { kind: "unsupported", reason: unsupported.join("; ") };
    if (behind !== "") return { kind: "behind", reason: `the registrar cannot read ${behind}` };
    if (forbidden === "") return { kind: "current" };
    const reason = `the registrar's ClusterRole lacks list and watch on ${forbidden}`;
    return { kind: "forbidden", reason };
  }

  /** True once a kind was listed, or found to be absent. */
  wasListed(kind: Kind): boolean {
    return this.#listed.has(kind);
  }

  /**
   * Follows the cluster until `signal` aborts. Calls `changed` if the model or the state changes,
   * with the object if just one has changed.
   */
  run(cluster: Cluster, changed: (object?: unknown) => void, signal: AbortSignal): Promise<void> {
    const { kinds, optionalKinds } = this.#subject;
    const enter = (kind: Kind, state: FeedState["kind"]) => {
      this.#states.set(kind, state);
      this.#logDenial();
      changed();
    };
    const replace = (kind: Kind, items: readonly unknown[]) => {
      this.model.replace(kind, items);
      this.#unsupported.delete(kind);
      this.#listed.add(kind);
      enter(kind, "current");
    };
    const retry = (kind: Kind, detail: string) => {
      this.#log("warn", "Kubernetes can't be read; trying again", { kind, detail });
      enter(kind, "behind");
    };
    return followCluster(
      cluster,
      {
        // The list shows when the model has caught up again, which a resumed watch does not.
        relistsAfterFailure: true,
        optionalKinds,
        listed: replace,
        changed: ({ type, object }) => {
          if (type === "DELETED") this.model.delete(object);
          else this.model.put(object);
          changed(object);
        },
        failed: (kind, detail, status) =>
          status === FORBIDDEN ? enter(kind, "forbidden") : retry(kind, detail),
        missing: (kind, served) => {
          const readable = readableVersions(kind);
          // Discovery can list the version while the definition is being installed or removed.
          if (!optionalKinds.includes(kind) || served.some((each) => readable.includes(each))) {
            return retry(kind, "not found");
          }
          if (served.length === 0) return replace(kind, []);
          const reason = `the cluster serves ${kind} as ${served.join(", ")}, but the registrar reads only ${readable.join(", ")}`;
          this.#unsupported.set(kind, reason);
          enter(kind, "unsupported");
        },
      },
      signal,
      kinds,
    );
  }

  #kindsThatAre(state: FeedState["kind"]): string {
    return this.#subject.kinds.filter((kind) => this.#states.get(kind) === state).join(", ");
  }

  #logDenial(): void {
    const { state } = this;
    if (state.kind === "current") this.#loggedDenial = "";
    if (state.kind === "current" || state.kind === "behind") return;
    if (state.reason === this.#loggedDenial) return;
    this.#loggedDenial = state.reason;
    const { name, denialLevel } = this.#subject;
    const level = state.kind === "forbidden" ? denialLevel : "warn";
    this.#log(level, `the cluster's ${name} are not followed`, { reason: state.reason });
  }
}
