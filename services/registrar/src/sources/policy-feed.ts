import { PolicyModel } from "@ringwall/sources/policies";
import type { Cluster, Kind } from "./cluster.ts";
import { followCluster } from "./cluster-feed.ts";

/** The kinds that exist only where their CustomResourceDefinitions are installed. */
const OPTIONAL_KINDS: readonly Kind[] = [
  "ClusterNetworkPolicy",
  "AdminNetworkPolicy",
  "BaselineAdminNetworkPolicy",
];
const POLICY_KINDS: readonly Kind[] = ["Namespace", "NetworkPolicy", ...OPTIONAL_KINDS];

const FORBIDDEN = 403;
const NOT_FOUND = 404;

/** Writes one log line. */
export type Log = (level: "info" | "warn" | "error", message: string, fields: object) => void;

/** Whether the model reflects the cluster. */
export type FeedState =
  | { readonly kind: "current" }
  /** Some kinds have not been listed yet, or reading them failed. */
  | { readonly kind: "behind"; readonly reason: string }
  /** RBAC denies some kinds. A denial does not tell whether an optional kind exists. */
  | { readonly kind: "forbidden"; readonly reason: string };

/** Keeps a model of a cluster's namespaces and policies, and knows whether it is complete. */
export class PolicyFeed {
  readonly model = new PolicyModel();
  readonly #log: Log;
  readonly #kinds = new Map<Kind, FeedState["kind"]>(POLICY_KINDS.map((kind) => [kind, "behind"]));
  #wasGranted = false;
  #loggedDenial = "";

  constructor(log: Log) {
    this.#log = log;
  }

  /** True once NetworkPolicies were listed. Without that right, nobody means to follow them. */
  get wasGranted(): boolean {
    return this.#wasGranted;
  }

  get state(): FeedState {
    const [behind, forbidden] = [this.#kindsThatAre("behind"), this.#kindsThatAre("forbidden")];
    if (behind !== "") return { kind: "behind", reason: `the registrar cannot read ${behind}` };
    if (forbidden === "") return { kind: "current" };
    const reason = `the registrar's ClusterRole lacks list and watch on ${forbidden}`;
    return { kind: "forbidden", reason };
  }

  /** Follows the cluster until `signal` aborts. Calls `changed` if the model or the state changes. */
  run(cluster: Cluster, changed: () => void, signal: AbortSignal): Promise<void> {
    const enter = (kind: Kind, state: FeedState["kind"]) => {
      this.#kinds.set(kind, state);
      this.#logDenial();
      changed();
    };
    const replace = (kind: Kind, items: readonly unknown[]) => {
      this.model.replace(kind, items);
      this.#wasGranted ||= kind === "NetworkPolicy";
      enter(kind, "current");
    };
    return followCluster(
      cluster,
      {
        // The list shows when the model has caught up again, which a resumed watch does not.
        relistsAfterFailure: true,
        listed: replace,
        changed: ({ type, object }) => {
          if (type === "DELETED") this.model.delete(object);
          else this.model.put(object);
          changed();
        },
        failed: (kind, detail, status) => {
          if (status === NOT_FOUND && OPTIONAL_KINDS.includes(kind)) {
            replace(kind, []);
          } else if (status === FORBIDDEN) {
            enter(kind, "forbidden");
          } else {
            this.#log("warn", "Kubernetes can't be read; trying again", { kind, detail });
            enter(kind, "behind");
          }
        },
      },
      signal,
      POLICY_KINDS,
    );
  }

  #kindsThatAre(state: FeedState["kind"]): string {
    return POLICY_KINDS.filter((kind) => this.#kinds.get(kind) === state).join(", ");
  }

  #logDenial(): void {
    const { state } = this;
    if (state.kind === "current") this.#loggedDenial = "";
    if (state.kind !== "forbidden" || state.reason === this.#loggedDenial) return;
    this.#loggedDenial = state.reason;
    this.#log("info", "the cluster's network policies are not followed", { reason: state.reason });
  }
}
