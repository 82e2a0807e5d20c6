import { create } from "@bufbuild/protobuf";
import { EffectFailed } from "@ringwall/actor";
import { abbreviateLines } from "@ringwall/basics";
import type { RecordStore } from "@ringwall/bus";
import { type KubernetesModel, type Pod, podWorkloadId, type Service } from "@ringwall/kubernetes";
import { quarantineKey } from "@ringwall/policy";
import type { Names } from "@ringwall/streams";
import { type QuarantineNotice, QuarantineNoticeSchema, readMessage } from "@ringwall/wire";
import type { Cluster } from "./cluster.ts";
import { EventWriter, type WantedEvent } from "./event-writer.ts";
import type { Log } from "./model-feed.ts";
import { pause } from "./pause.ts";

const POLL_INTERVAL_MS = 2_000;

/** More names could push the command out of the message. */
const SERVICES_NAMED = 5;

const NO_QUARANTINES = create(QuarantineNoticeSchema);

/** What the Events of quarantines need from the adapter. */
export interface QuarantineEventDeps {
  readonly cluster: Cluster;
  /** OWNERS, where a version-keeper lists the quarantines. */
  readonly owners: Pick<RecordStore, "readLast">;
  readonly names: Names;
  readonly log: Log;
}

type Model = Pick<KubernetesModel, "pods" | "servicesOf">;

/** Keeps an Event on each quarantined pod, and writes one at its release. */
export class QuarantineEvents {
  readonly #deps: QuarantineEventDeps;
  readonly #writer: EventWriter;
  /** The pod of each key in the last notice; undefined for a host or a deleted pod. */
  #pods = new Map<string, Pod | undefined>();

  constructor(deps: QuarantineEventDeps) {
    this.#deps = deps;
    this.#writer = new EventWriter(deps.log);
  }

  /** Must be called for each change to the model's pods. */
  podChanged(before: Pod | undefined, after: Pod | undefined): void {
    const pod = after ?? before;
    if (pod === undefined || this.#pods.size === 0) return;
    const key = keyOf(pod);
    if (this.#pods.has(key)) this.#pods.set(key, after);
  }

  /** Runs until the signal aborts. `completeModel` returns undefined while the cluster is being listed. */
  async run(completeModel: () => Model | undefined, signal: AbortSignal): Promise<void> {
    const writing = this.#writer.run(this.#deps.cluster, signal);
    while (!signal.aborted) {
      await pause(POLL_INTERVAL_MS, signal);
      const notice = signal.aborted ? undefined : await this.#readNotice();
      const model = completeModel();
      if (notice !== undefined && model !== undefined) this.#update(notice, model);
    }
    await writing;
  }

  /** Returns undefined if NATS does not answer, which the rest of the adapter reports. */
  async #readNotice(): Promise<QuarantineNotice | undefined> {
    const { owners, names } = this.#deps;
    try {
      const record = await owners.readLast(names.quarantines);
      return record ? readMessage(QuarantineNoticeSchema, record.payload) : NO_QUARANTINES;
    } catch (error) {
      if (error instanceof EffectFailed) return undefined;
      throw error;
    }
  }

  #update({ quarantined, releasedUnixMs }: QuarantineNotice, model: Model): void {
    const keys = [...quarantined, ...Object.keys(releasedUnixMs)];
    // A long id's key is a digest, so only a search finds its pod.
    const known = keys.every((key) => this.#pods.has(key))
      ? this.#pods
      : new Map(model.pods().map((pod) => [keyOf(pod), pod]));
    this.#pods = new Map(keys.map((key) => [key, known.get(key)]));
    this.#writer.replace([
      ...quarantined
        .flatMap((key) => known.get(key) ?? [])
        .map((pod) => quarantinedEvent(pod, model.servicesOf(pod))),
      ...Object.entries(releasedUnixMs).flatMap(([key, unixMs]) => {
        const pod = known.get(key);
        // A later pod of the same name was never quarantined.
        return pod !== undefined && pod.createdUnixMs <= unixMs ? releasedEvent(pod) : [];
      }),
    ]);
  }
}

function keyOf({ namespace, name }: Pod): string {
  return quarantineKey(podWorkloadId(namespace, name));
}

function referenceTo({ namespace, name, uid }: Pod): WantedEvent["object"] {
  return { kind: "Pod", namespace, name, uid };
}

function quarantinedEvent(pod: Pod, services: readonly Service[]): WantedEvent {
  const sentences = [
    "An operator has quarantined this pod with Ringwall, which denies its traffic.",
  ];
  if (services.length > 0) {
    const named = abbreviateLines(
      services.map(({ name }) => name),
      SERVICES_NAMED,
    );
    const labels = labelsToRemove(services).map((key) => `${key}-`);
    sentences.push(
      `While it is Ready, it still gets calls of these Services, which fail: ${named.join(", ")}.`,
      `To take it out of them, run: kubectl -n ${pod.namespace} label pod ${pod.name} ${labels.join(" ")}`,
    );
  }
  const message = sentences.join(" ");
  return { object: referenceTo(pod), type: "Warning", reason: "Quarantined", message };
}

function releasedEvent(pod: Pod): WantedEvent {
  const message = "Ringwall has released this pod from its quarantine.";
  return { object: referenceTo(pod), type: "Normal", reason: "QuarantineReleased", message };
}

/** Returns label keys without which none of the Services selects a pod. */
function labelsToRemove(services: readonly Service[]): string[] {
  const removed: string[] = [];
  for (const { selector } of services) {
    const keys = Object.keys(selector).sort();
    if (!keys.some((key) => removed.includes(key))) removed.push(...keys.slice(0, 1));
  }
  return removed;
}
