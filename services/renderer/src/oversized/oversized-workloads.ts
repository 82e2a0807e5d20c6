import type { Task } from "@ringwall/actor";
import type { BodyChanges, ContentObject, Engine } from "@ringwall/engine";
import type { Content } from "@ringwall/rendered";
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
  /** Each workload's last narrowed body. The engine could not restore it if CONTENT lost it. */
  readonly #narrowed = new Map<string, Content>();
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

  /** Narrows a workload's body `last` to `wanted`, and keeps the result. Throws EffectFailed. */
  *narrow(workload: string, wanted: OversizedBody, last: string): Task<Content | undefined> {
    const narrowed = yield* wanted.narrow(this.#context, last, this.#narrowed.get(workload));
    if (narrowed !== undefined) this.#narrowed.set(workload, narrowed);
    return narrowed;
  }

  /** Returns the objects of narrowed bodies that have these digests. */
  find(digests: readonly string[]): [string, Uint8Array][] {
    const wanted = new Set(digests);
    return [...new Set(this.#narrowed.values())].flatMap(({ objects }) =>
      [...objects].filter(([digest]) => wanted.has(digest)),
    );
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
    for (const id of this.#narrowed.keys()) if (!this.#bodies.has(id)) this.#narrowed.delete(id);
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
