import type { KubernetesModel } from "@ringwall/kubernetes";
import type { ReportWorkloadRequest } from "@ringwall/wire";

type OverlapModel = Pick<KubernetesModel, "overlapping" | "endOverlap">;

/**
 * Takes the former pods out of a Service with a new selector only once its new pods are stored. Pods are
 * written separately, so the Service could otherwise be empty for a moment, and a route would refuse its calls.
 */
export class SelectorOverlaps {
  readonly #model: OverlapModel;
  /** The ids of the pods whose writes each Service waits for, by its UID. */
  readonly #unwritten = new Map<string, Set<string>>();

  constructor(model: OverlapModel) {
    this.#model = model;
  }

  /** Takes all of the model's latest reports. May give the model new changes. */
  onQueued(reports: readonly ReportWorkloadRequest[]): void {
    for (const { uid, routing } of this.#model.overlapping) {
      if (this.#unwritten.has(uid)) continue;
      const own = reports.filter(({ services }) => services.includes(routing.name));
      if (own.length === 0) this.#model.endOverlap(uid);
      else this.#unwritten.set(uid, new Set(own.map(({ id }) => id)));
    }
  }

  /** Takes a pod whose latest write was answered. Returns true if the model may have new changes. */
  onWritten(id: string): boolean {
    const { size } = this.#unwritten;
    for (const [uid, ids] of this.#unwritten) {
      if (!ids.delete(id) || ids.size > 0) continue;
      this.#unwritten.delete(uid);
      this.#model.endOverlap(uid);
    }
    return this.#unwritten.size < size;
  }
}
