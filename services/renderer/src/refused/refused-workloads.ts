import type { Task } from "@ringwall/actor";
import type { BodyChanges, ContentObject, Engine } from "@ringwall/engine";
import type { Content } from "@ringwall/rendered";
import type { Inputs } from "@ringwall/wire";
import type { RendererContext } from "../context.ts";
import type { VersionedBodies } from "../log/versioned-bodies.ts";
import { WantedBody } from "./wanted-body.ts";
import { WholeBodies } from "./whole-bodies.ts";

/** What the writer knows about the body that a workload had last. */
export interface LastBody {
  /** The digest that the writer has emitted itself, if any. */
  readonly emitted: string | undefined;
  /** Inputs of the batch that was last in the log when the writer started. */
  readonly inherited: Inputs | undefined;
  /** The digest of the list of wide sets that went with the body. Empty if the body names none. */
  readonly wideSets: string;
}

/**
 * Tracks the workloads whose policy exceeds a limit, or lacks a cluster's policies. Such a workload
 * keeps its last body, with the current quarantines. An oversized one also loses whatever is no
 * longer allowed, so that a revocation still reaches its host.
 */
export class RefusedWorkloads {
  readonly #context: RendererContext;
  readonly #versioned: VersionedBodies;
  readonly #whole: WholeBodies;
  readonly #wanted = new Map<string, WantedBody>();
  readonly #oversized = new Set<string>();
  /** Each workload's last amended body. The engine could not restore it if CONTENT lost it. */
  readonly #amended = new Map<string, Content>();
  #hasSeenQuarantine = false;

  constructor(context: RendererContext, versioned: VersionedBodies) {
    this.#context = context;
    this.#versioned = versioned;
    this.#whole = new WholeBodies(context);
  }

  /** What a workload's body should be; undefined unless the last flush refused it. */
  wantedOf(workload: string): WantedBody | undefined {
    return this.#wanted.get(workload);
  }

  /**
   * Returns the body that a refused workload gets, or undefined if it must keep its version. Throws
   * EffectFailed.
   */
  *amend(workload: string, wanted: WantedBody, last: LastBody): Task<Content | undefined> {
    const { emitted, inherited, wideSets } = last;
    const needsAmending =
      wanted.oversized !== undefined || this.#hasSeenQuarantine || wideSets !== "";
    // Spares a large cluster from reading every body whenever its policies are briefly unavailable.
    if (emitted !== undefined && !needsAmending) {
      return { digest: emitted, objects: new Map() };
    }
    const found = emitted ? { digest: emitted } : this.#versioned.find(workload, inherited);
    if (found === undefined) return undefined;
    const whole =
      found.digest && wideSets ? yield* this.#whole.join(found.digest, wideSets) : undefined;
    const kept = whole ?? this.#amended.get(workload);
    const amended = yield* wanted.amend(this.#context, whole?.digest ?? found.digest, kept);
    if (amended !== undefined && this.#wanted.has(workload)) this.#amended.set(workload, amended);
    return amended;
  }

  /** Returns the objects of amended bodies that have these digests. */
  find(digests: readonly string[]): [string, Uint8Array][] {
    const wanted = new Set(digests);
    return [...new Set(this.#amended.values())].flatMap(({ objects }) =>
      [...objects].filter(([digest]) => wanted.has(digest)),
    );
  }

  /** Call right after a flush. Returns the workloads whose oversized body changed. */
  update({ steps, removed }: BodyChanges, engine: Engine): readonly string[] {
    this.#hasSeenQuarantine ||= engine.hasQuarantineRules;
    for (const { to, workloads } of steps) {
      if (to.kind !== "refused") {
        if (this.#wanted.size > 0) for (const id of workloads) this.#forget(id);
      } else if (to.isHeld === true) {
        // The workloads of one step have the same quarantines.
        const wanted = wantedBody(engine, workloads[0] ?? "", undefined, new Map());
        for (const id of workloads) {
          this.#oversized.delete(id);
          this.#wanted.set(id, wanted);
        }
      } else {
        for (const id of workloads) this.#oversized.add(id);
      }
    }
    for (const id of removed) this.#forget(id);
    return this.#oversized.size === 0 ? [] : this.#refreshOversized(engine);
  }

  #forget(workload: string): void {
    this.#wanted.delete(workload);
    this.#oversized.delete(workload);
    this.#amended.delete(workload);
  }

  #refreshOversized(engine: Engine): readonly string[] {
    const known = new Map<string, WantedBody>();
    const encoded = new Map<string, Uint8Array>();
    for (const body of new Set([...this.#oversized].map((id) => this.#wanted.get(id)))) {
      if (body?.oversized === undefined) continue;
      known.set(body.oversized.digest, body);
      for (const [digest, bytes] of body.oversized.objects) encoded.set(digest, bytes);
    }
    const changed: string[] = [];
    for (const [id, objects] of engine.unlimitedBodies([...this.#oversized])) {
      const digest = objects[0]?.digest ?? "";
      if (this.#wanted.get(id)?.oversized?.digest === digest) continue;
      const body = known.get(digest) ?? wantedBody(engine, id, objects, encoded);
      known.set(digest, body);
      this.#wanted.set(id, body);
      changed.push(id);
    }
    return changed;
  }
}

/** Copies a workload's objects out of the engine. `encoded` caches their bytes by digest. */
function wantedBody(
  engine: Engine,
  workload: string,
  oversized: readonly ContentObject[] | undefined,
  encoded: Map<string, Uint8Array>,
): WantedBody {
  const encodeOnce = ({ digest, encode }: ContentObject): [string, Uint8Array] => {
    const bytes = encoded.get(digest) ?? encode();
    encoded.set(digest, bytes);
    return [digest, bytes];
  };
  const copy = (objects: readonly ContentObject[]): Content => ({
    digest: objects[0]?.digest ?? "",
    objects: new Map(objects.map(encodeOnce)),
  });
  const { objects, ruleIds } = engine.quarantinePart(workload);
  return new WantedBody(copy(objects), ruleIds, oversized && copy(oversized));
}
