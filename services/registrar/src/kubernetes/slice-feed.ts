import type { KubernetesModel } from "@ringwall/kubernetes";
import type { Cluster } from "./cluster.ts";
import { followCluster } from "./cluster-feed.ts";
import type { Log } from "./model-feed.ts";

const FORBIDDEN = 403;

type SliceModel = Pick<KubernetesModel, "replaceSlices" | "updateSlice">;

/** Keeps a model's hand-written EndpointSlices up to date. Pods are followed without them too. */
export class SliceFeed {
  readonly #model: SliceModel;
  readonly #log: Log;
  /**
   * - `starting`: the first list has neither arrived nor failed.
   * - `current`: the model has the cluster's slices.
   * - `behind`: the model has slices, but reading their changes has failed.
   * - `unread`: the model has none, and its Services say so.
   */
  #state: "starting" | "current" | "behind" | "unread" = "starting";
  #hasLoggedDenial = false;

  constructor(model: SliceModel, log: Log) {
    this.#model = model;
    this.#log = log;
  }

  /** Until this is false, storing the Services would hand working routes to kube-proxy. */
  get isStarting(): boolean {
    return this.#state === "starting";
  }

  /** True while the stored slices may be out of date. */
  get isBehind(): boolean {
    return this.isStarting || this.#state === "behind";
  }

  /** Follows the cluster until `signal` aborts. Calls `changed` if the model changes. */
  run(cluster: Cluster, changed: () => void, signal: AbortSignal): Promise<void> {
    const replace = (items: readonly unknown[] | undefined) => {
      this.#state = items === undefined ? "unread" : "current";
      this.#model.replaceSlices(items);
      changed();
    };
    return followCluster(
      cluster,
      {
        relistsAfterFailure: true,
        listed: (_kind, items) => {
          this.#hasLoggedDenial = false;
          replace(items);
        },
        changed: ({ type, object }) => {
          this.#model.updateSlice(object, type === "DELETED");
          changed();
        },
        failed: (kind, detail, status) => {
          if (status === FORBIDDEN) this.#logDenial();
          else this.#log("warn", "Kubernetes can't be read; trying again", { kind, detail });
          if (this.#state === "unread") return;
          if (status === FORBIDDEN || this.isStarting) replace(undefined);
          else this.#state = "behind";
        },
      },
      signal,
      ["EndpointSlice"],
    );
  }

  #logDenial(): void {
    if (this.#hasLoggedDenial) return;
    this.#hasLoggedDenial = true;
    this.#log("warn", "the registrar may not read EndpointSlices", {
      effect: "routes leave the calls for Services without a selector to kube-proxy",
      what_to_do: "grant the registrar's ClusterRole list and watch on endpointslices",
    });
  }
}
