import type { Configuration, WorkloadSpec } from "@ringwall/policy";
import { assemble, type Canonical } from "@ringwall/rendered";
import type { WorkloadPolicy } from "@ringwall/wire";
import type { BodyChanges, Head, SourceChange } from "../body-source.ts";
import { Engine } from "../engine.ts";

/** The changes of a flush, plus the new head of each changed workload. */
interface Flushed extends BodyChanges {
  readonly heads: ReadonlyMap<string, Head>;
}

/** Applies changes, runs one flush to completion and indexes the new heads by workload. */
export function flush(engine: Engine, changes: readonly SourceChange[] = []): Flushed {
  const done = runFlush(engine, changes);
  const heads = done.steps.flatMap(({ to, workloads }) => workloads.map((id) => [id, to] as const));
  return { ...done, heads: new Map(heads) };
}

/** Applies changes, runs one flush to completion and returns the engine's raw result. */
export function runFlush(engine: Engine, changes: readonly SourceChange[]): BodyChanges {
  engine.apply(changes);
  engine.begin();
  for (;;) {
    const done = engine.work();
    if (done !== undefined) return done;
  }
}

/**
 * Renders each wanted workload's policy with the engine, and assembles it as a gateway would.
 *
 * @throws Error if a policy exceeds a limit
 */
export function renderPolicies(
  configuration: Configuration,
  workloads: readonly WorkloadSpec[],
  isWanted: (id: string) => boolean = () => true,
): Map<string, Canonical<WorkloadPolicy>> {
  const engine = new Engine();
  const { heads } = flush(engine, [
    { kind: "configuration", configuration },
    ...workloads.map((workload): SourceChange => ({ kind: "workload", workload })),
  ]);
  const policies = new Map<string, Canonical<WorkloadPolicy>>();
  for (const [id, head] of heads) {
    if (!isWanted(id)) continue;
    const [manifest, ...sets] = head.kind === "body" ? engine.objectsOf(head.digest) : [];
    if (manifest === undefined) throw new Error(`${id} has no body: ${JSON.stringify(head)}`);
    const objects = new Map(sets.map(({ digest, encode }) => [digest, encode()]));
    policies.set(
      id,
      assemble(manifest.encode(), (digest) => objects.get(digest), 0n),
    );
  }
  return policies;
}
