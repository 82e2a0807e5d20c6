import assert from "node:assert/strict";
import {
  type BodyChanges,
  Engine,
  type EngineSizes,
  type Head,
  type SourceChange,
} from "@ringwall/engine";
import type { OracleResult } from "../../support/oracle/render.ts";
import { assertSameObjects, headOf } from "./expected.ts";

type Objects = ReadonlyMap<string, Uint8Array>;

/**
 * Wraps an engine and accumulates the results of its flushes, for comparison with the reference
 * renderer.
 */
export class EngineRun {
  readonly #engine = new Engine();
  readonly #heads = new Map<string, Head>();
  /** Objects of each body that is in force. */
  #bodies = new Map<string, Objects>();

  apply(changes: readonly SourceChange[]): void {
    this.#engine.apply(changes);
  }

  /** Flushes the engine, checking between work slices that the previous bodies stay readable. */
  flush(): BodyChanges {
    this.#engine.begin();
    for (;;) {
      const changes = this.#engine.work();
      if (changes !== undefined) {
        this.#take(changes);
        return changes;
      }
      for (const [digest, objects] of this.#bodies) {
        assertSameObjects(this.#objectsOf(digest), objects);
      }
    }
  }

  /** Asserts that every head and every object matches the reference result. */
  check({ heads, skippedRows }: OracleResult, changes: BodyChanges): void {
    assert.equal(changes.skippedRows, skippedRows, "skipped rows");
    assert.deepEqual([...this.#heads.keys()].sort(), [...heads.keys()].sort(), "workloads");
    for (const [id, head] of heads) {
      assert.deepEqual({ ...this.#heads.get(id) }, headOf(head), `head of ${id}`);
      if (head.kind === "body") {
        assertSameObjects(this.#bodies.get(head.digest) ?? new Map(), head.objects);
      }
    }
  }

  /** Returns the sizes of the engine's internal tables. */
  sizes(): EngineSizes {
    return this.#engine.sizes();
  }

  #take(changes: BodyChanges): void {
    for (const id of changes.removed) {
      assert(this.#heads.delete(id), `${id} was removed but unknown`);
    }
    for (const step of changes.steps) {
      for (const id of step.workloads) {
        assert.notDeepEqual(this.#heads.get(id), step.to, `step of ${id} leads nowhere`);
        this.#heads.set(id, step.to);
      }
    }
    this.#bodies = new Map();
    for (const head of this.#heads.values()) {
      if (head.kind === "body" && !this.#bodies.has(head.digest)) {
        this.#bodies.set(head.digest, this.#objectsOf(head.digest));
      }
    }
  }

  #objectsOf(digest: string): Objects {
    const objects = new Map<string, Uint8Array>();
    for (const each of this.#engine.objectsOf(digest)) objects.set(each.digest, each.encode());
    assertSameObjects(this.#engine.find([...objects.keys()]), objects);
    return objects;
  }
}
