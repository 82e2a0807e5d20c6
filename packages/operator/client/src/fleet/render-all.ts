import type { Engine, Head } from "@ringwall/engine";

/** Renders the changes that an engine has queued. Returns the new head of each workload that they change. */
export function renderAll(engine: Engine): Map<string, Head> {
  engine.begin();
  let done = engine.work();
  while (done === undefined) done = engine.work();
  return new Map(done.steps.flatMap(({ to, workloads }) => workloads.map((id) => [id, to])));
}
