import type { BodyChanges, ContentObject, Engine } from "@ringwall/engine";
import {
  Checkpoints,
  PartitionLog,
  partitionOf,
  VersionLog,
  VersionReader,
} from "@ringwall/streams";
import type { RendererContext } from "../context.ts";
import { OversizedBody } from "./oversized-body.ts";

/**
 * Tracks the workloads whose policy exceeds a limit. Such a workload keeps its last policy, minus
 * whatever is no longer allowed, so that a revocation still reaches its host.
 */
export class OversizedWorkloads {
  readonly #context: RendererContext;
  readonly #revisit: (workloads: readonly string[]) => void;
  readonly #bodies = new Map<string, OversizedBody | undefined>();
  /** Read only once a workload needs it: a healthy fleet never does. */
  #versions: { log: VersionLog<PartitionLog>; reader: VersionReader<PartitionLog> } | undefined;

  /** `revisit` is called with workloads for which `versionedBody` may have a new result. */
  constructor(context: RendererContext, revisit: (workloads: readonly string[]) => void) {
    this.#context = context;
    this.#revisit = revisit;
  }

  /** The body that a workload would have without limits; undefined if it is within them. */
  bodyOf(workload: string): OversizedBody | undefined {
    return this.#bodies.get(workload);
  }

  /** Call right after a flush. Returns the workloads whose oversized body changed. */
  update({ steps, removed }: BodyChanges, engine: Engine): readonly string[] {
    for (const { to, workloads } of steps) {
      const isOversized = to.kind === "refused" && to.isHeld !== true;
      if (!isOversized && this.#bodies.size === 0) continue;
      for (const id of workloads) {
        if (!isOversized) this.#bodies.delete(id);
        else if (!this.#bodies.has(id)) this.#bodies.set(id, undefined);
      }
    }
    for (const id of removed) this.#bodies.delete(id);
    return this.#bodies.size === 0 ? [] : this.#refresh(engine);
  }

  /** Digest of a workload's newest version; undefined if it has none or VERSIONS is still being read. */
  versionedBody(workload: string): string | undefined {
    this.#versions ??= this.#followVersions();
    const { log, reader } = this.#versions;
    if (!reader.isCaughtUp) return undefined;
    return log.partition(partitionOf(workload)).heads.get(workload)?.digest || undefined;
  }

  #refresh(engine: Engine): readonly string[] {
    const known = new Map<string, OversizedBody>();
    const encoded = new Map<string, Uint8Array>();
    for (const body of new Set(this.#bodies.values())) {
      if (body === undefined) continue;
      known.set(body.digest, body);
      for (const [digest, bytes] of body.objects) encoded.set(digest, bytes);
    }
    const encodeOnce = ({ digest, encode }: ContentObject): [string, Uint8Array] => {
      const bytes = encoded.get(digest) ?? encode();
      encoded.set(digest, bytes);
      return [digest, bytes];
    };
    const changed: string[] = [];
    for (const [id, objects] of engine.unlimitedBodies([...this.#bodies.keys()])) {
      const digest = objects[0]?.digest ?? "";
      if (this.#bodies.get(id)?.digest === digest) continue;
      const body = known.get(digest) ?? new OversizedBody(digest, new Map(objects.map(encodeOnce)));
      known.set(digest, body);
      this.#bodies.set(id, body);
      changed.push(id);
    }
    return changed;
  }

  #followVersions(): { log: VersionLog<PartitionLog>; reader: VersionReader<PartitionLog> } {
    const context = this.#context;
    const log = new VersionLog(context.names, () => new PartitionLog());
    const revisitAll = () => this.#revisit([...this.#bodies.keys()]);
    const reader: VersionReader<PartitionLog> = new VersionReader({
      context,
      versions: log,
      checkpoints: new Checkpoints(context.names),
      from: "checkpoints",
      on: {
        version: (_record, taken) => {
          if (!reader.isCaughtUp || taken?.change === undefined) return;
          const advanced = taken.change.advances.map(({ workload }) => workload);
          if (taken.change.all) revisitAll();
          else this.#revisit(advanced.filter((id) => this.#bodies.has(id)));
        },
        caughtUp: revisitAll,
        lost: () => {
          for (const partition of log.partitions) partition.reset();
        },
      },
    });
    reader.start();
    return { log, reader };
  }
}
