import type { Budgets } from "@ringwall/kubernetes";
import { PolicyModel } from "@ringwall/kubernetes/policies";
import { type Cluster, type Kind, resourceOf } from "./cluster.ts";
import { followCluster } from "./cluster-feed.ts";

/** The kinds that exist only where their CustomResourceDefinitions are installed. */
const OPTIONAL_KINDS: readonly Kind[] = [
  "ClusterNetworkPolicy",
  "AdminNetworkPolicy",
  "BaselineAdminNetworkPolicy",
];
const POLICY_KINDS: readonly Kind[] = ["Namespace", "NetworkPolicy", ...OPTIONAL_KINDS];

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

/** Keeps a model of a cluster's namespaces and policies, and knows whether it is complete. */
export class PolicyFeed {
  readonly model: PolicyModel;
  readonly #log: Log;
  readonly #kinds = new Map<Kind, FeedState["kind"]>(POLICY_KINDS.map((kind) => [kind, "behind"]));
  /** The reason for each kind that is unsupported. */
  readonly #unsupported = new Map<Kind, string>();
  #wasGranted = false;
  #loggedDenial = "";

  constructor(log: Log, budgets?: Budgets) {
    this.model = new PolicyModel(budgets);
    this.#log = log;
  }

  /** True once NetworkPolicies were listed. Without that right, nobody means to follow them. */
  get wasGranted(): boolean {
    return this.#wasGranted;
  }

  get state(): FeedState {
    const [behind, forbidden] = [this.#kindsThatAre("behind"), this.#kindsThatAre("forbidden")];
    const unsupported = POLICY_KINDS.flatMap((kind) => this.#unsupported.get(kind) ?? []);
    if (unsupported.length > 0) return { kind: "unsupported", reason: unsupported.join("; ") };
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
      this.#unsupported.delete(kind);
      this.#wasGranted ||= kind === "NetworkPolicy";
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
        optionalKinds: OPTIONAL_KINDS,
        listed: replace,
        changed: ({ type, object }) => {
          if (type === "DELETED") this.model.delete(object);
          else this.model.put(object);
          changed();
        },
        failed: (kind, detail, status) =>
          status === FORBIDDEN ? enter(kind, "forbidden") : retry(kind, detail),
        missing: (kind, served) => {
          const { version } = resourceOf(kind);
          // Discovery can list the version while the definition is being installed or removed.
          if (!OPTIONAL_KINDS.includes(kind) || served.includes(version)) {
            return retry(kind, "not found");
          }
          if (served.length === 0) return replace(kind, []);
          const reason = `the cluster serves ${kind} as ${served.join(", ")}, but the registrar reads only ${version}`;
          this.#unsupported.set(kind, reason);
          enter(kind, "unsupported");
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
    if (state.kind === "current" || state.kind === "behind") return;
    if (state.reason === this.#loggedDenial) return;
    this.#loggedDenial = state.reason;
    const level = state.kind === "forbidden" ? "info" : "warn";
    this.#log(level, "the cluster's network policies are not followed", { reason: state.reason });
  }
}
