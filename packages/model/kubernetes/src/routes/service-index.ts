import type { ClusterServiceSpec } from "@ringwall/policy";
import type { KubernetesModel } from "../workloads/kubernetes-model.ts";
import type { Pod } from "../workloads/pod.ts";
import type { Service } from "../workloads/service.ts";
import type { ServiceLookup } from "./resolve-refs.ts";

/** What routes need from the model of pods and Services. */
export type ServiceSource = Pick<KubernetesModel, "services" | "serviceObjects" | "selectedPods">;

/** Looks up the Services of one model, and counts a backend's pods again only if they may have changed. */
export class ServiceIndex {
  /** The pods of the Services that were asked about, by namespace. */
  readonly #counts = new Map<string, WeakMap<Service, number>>();
  #last: { specs: readonly ClusterServiceSpec[]; lookup: ServiceLookup } | undefined;

  /** Must be called for each change of a pod. */
  podChanged(before: Pod | undefined, after: Pod | undefined): void {
    const { namespace = "" } = before ?? after ?? {};
    if (!this.#counts.has(namespace)) return;
    if (JSON.stringify(before?.labels) === JSON.stringify(after?.labels)) return;
    this.#counts.delete(namespace);
    this.#last = undefined;
  }

  /** It is the same object until an answer may differ, and must not be used after that. */
  lookup(source: ServiceSource): ServiceLookup {
    const specs = source.services();
    if (this.#last?.specs !== specs) this.#last = { specs, lookup: this.#createLookup(source) };
    return this.#last.lookup;
  }

  #createLookup(source: ServiceSource): ServiceLookup {
    let objects: ReadonlyMap<string, Service> | undefined;
    let written: ReadonlyMap<string, number> | undefined;
    return {
      service: (name) => {
        objects ??= new Map(source.serviceObjects().map((each) => [each.routing.name, each]));
        return objects.get(name);
      },
      endpointCount: (service) => {
        written ??= new Map(source.services().map((each) => [each.name, countWritten(each)]));
        return this.#countPods(source, service) + (written.get(service.routing.name) ?? 0);
      },
    };
  }

  #countPods(source: ServiceSource, service: Service): number {
    const counts = this.#counts.get(service.namespace) ?? new WeakMap<Service, number>();
    const count = counts.get(service) ?? source.selectedPods(service).length;
    this.#counts.set(service.namespace, counts.set(service, count));
    return count;
  }
}

/** Counts the addresses in a Service's hand-written slices. */
function countWritten({ slices = [] }: ClusterServiceSpec): number {
  return slices.reduce((sum, { endpoints }) => sum + endpoints.length, 0);
}
