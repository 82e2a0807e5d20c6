import type { SourcePatch } from "../patch-sources.ts";
import { FIRST_CLOCK_SEED } from "../schedule/clock-steps.ts";
import { FIRST_MARKER_SEED } from "../schedule/markers.ts";
import { FIRST_RETURN_SEED } from "../schedule/returns.ts";
import { FIRST_SNAPSHOT_SEED } from "../schedule/snapshots.ts";
import type { Mutation } from "./mutation.ts";

const KEEPER = "version-keeper/src";
const RENDERER = "renderer/src";
const REGISTRAR = "registrar/src";

/**
 * Makes the renderer and the keeper accept batches whose inputs are older than the last batch's.
 */
const ANY_INPUTS: readonly SourcePatch[] = [
  {
    file: `${RENDERER}/log/log-writer.ts`,
    find: "!isBelow(inputs, position.inputs)",
    replace: "isBelow !== undefined",
  },
  {
    file: `${KEEPER}/versions/log-writer.ts`,
    find: "last !== undefined && isBelow(batch.inputs, last)",
    replace: "last !== undefined && isBelow === undefined",
  },
];

/**
 * Bugs injected into the registrar, renderer and version-keeper, before a policy gets its version.
 */
export const STORING: readonly Mutation[] = [
  {
    name: "skip-the-fence",
    description: "the keeper writes VERSIONS and CONFIG without a fence",
    patches: [
      {
        file: "packages/runtime/streams/src/append.ts",
        find: "  return { expect, write };\n",
        replace: "  return expect.filter === undefined ? { write } : { expect, write };\n",
      },
    ],
  },
  {
    name: "skip-the-renderers-fence",
    description: "the renderer writes RENDERED without a fence",
    patches: [
      {
        file: `${RENDERER}/log/log-writer.ts`,
        find: "      fence: { sequence, write: context.nextWrite() },\n",
        replace: "",
      },
    ],
  },
  {
    name: "leave-out-what-waits",
    description: "the renderer does not say that a batch leaves a workload out",
    patches: [
      {
        file: `${RENDERER}/log/batch-draft.ts`,
        find: "isWaiting: true })) this.waiting.push(id);",
        replace: "isWaiting: true })) return;",
      },
    ],
  },
  {
    name: "answer-before-storing",
    description: "the registrar answers a write before it is stored",
    patches: [
      {
        file: `${REGISTRAR}/writes/partition-writer.ts`,
        find: "      const sequence = yield* this.#append({ ...last, ...before, isUrgent: urgent }, fence);\n",
        replace:
          "      for (const { jobs, results } of written) completeJobs(jobs, results, fence + 1);\n      const sequence = yield* this.#append({ ...last, ...before, isUrgent: urgent }, fence);\n",
      },
    ],
  },
  {
    name: "ignore-inputs-order",
    description: "the renderer and the keeper accept batches with older inputs",
    patches: [...ANY_INPUTS],
  },
  {
    name: "drop-tombstones",
    description: "the keeper does not record removals",
    patches: [
      {
        file: `${KEEPER}/versions/advance.ts`,
        find: "      tombstones.push({ workload, version: head.version });\n",
        replace: "",
      },
    ],
  },
  {
    name: "ignore-floor",
    description: "the keeper starts a forgotten workload at version 1",
    firstSeed: FIRST_RETURN_SEED,
    patches: [{ file: `${KEEPER}/versions/advance.ts`, find: "?? log.floor", replace: "?? 0" }],
  },
  {
    name: "lose-floor",
    description: "checkpoints omit the highest forgotten version",
    firstSeed: FIRST_RETURN_SEED,
    patches: [
      {
        file: "packages/runtime/streams/src/versions/version-log.ts",
        find: "if (floor > 0)",
        replace: "if (false)",
      },
    ],
  },
  {
    name: "full-batch-as-delta",
    description: "the keeper keeps workloads that a full batch omits",
    patches: [
      {
        file: `${KEEPER}/versions/advance.ts`,
        find: "batch.full ? yield* findUnlisted(log, named) : named.removed",
        replace: "batch.full && findUnlisted === undefined ? [] : named.removed",
      },
    ],
  },
  {
    name: "go-on-in-a-lost-log",
    description: "the keeper does not start a new epoch after its log was lost",
    patches: [
      {
        file: `${KEEPER}/versions/open-log.ts`,
        find: "if (log.suspicion !== undefined) return log.suspicion;",
        replace: "if (log.suspicion !== undefined) return undefined;",
      },
      {
        file: `${KEEPER}/versions/log-writer.ts`,
        find: "!this.#queue.isLost && this.#log.suspicion === undefined",
        replace: "!this.#queue.isLost",
      },
    ],
  },
  {
    name: "commit-without-admission",
    description: "the keeper stores trees that admission refuses",
    patches: [
      {
        file: "packages/runtime/config-tree/src/admission.ts",
        find: "    return hasErrors(findings)\n",
        replace: "    return hasErrors([])\n",
      },
    ],
  },
  {
    name: "a-lost-mode-is-visibility",
    description: "an enforced workload without a mode falls back to visibility",
    patches: [
      {
        file: "packages/model/engine/src/workloads/roles.ts",
        find: 'const mode = enforced ? "enforced" : (declaredMode ?? "visibility");',
        replace:
          'const mode = enforced === undefined ? "enforced" : (declaredMode ?? "visibility");',
      },
      {
        file: "packages/model/policy/src/inventory/effective.ts",
        find: 'if (workload.enforced && mode !== "enforced") {',
        replace: 'if (workload.enforced && mode === "simulation") {',
      },
    ],
  },
  {
    name: "no-mark-before-enforcing",
    description: "the renderer emits enforced bodies before the registry shows the mark",
    patches: [
      {
        file: `${RENDERER}/log/log-writer.ts`,
        find: "if (waiting.has(id)) {",
        replace: "if (waiting === undefined) {",
      },
    ],
  },
  {
    name: "forget-who-was-enforced",
    description: "the registrar forgets that a removed workload was enforced",
    patches: [
      {
        file: `${REGISTRAR}/writes/evaluate-jobs.ts`,
        find: "    ownerKey.remember(removed);\n",
        replace: "    ownerKey.forget(removed.id);\n",
      },
    ],
  },
  {
    name: "empty-configuration-is-no-rules",
    description:
      "the keeper and the renderer continue when CONFIG lacks a commit that later records name",
    patches: [
      {
        file: `${KEEPER}/held/hold-verdict.ts`,
        find: "    const reason = commitProblem(config, named) ?? registryProblem(facts, named);",
        replace:
          "    const reason = commitProblem === undefined ? registryProblem(facts, named) : undefined;",
      },
      ...ANY_INPUTS,
    ],
  },
  {
    name: "skip-the-registrars-fence",
    description: "the registrar writes REGISTRY without a fence",
    patches: [
      {
        file: `${REGISTRAR}/writes/partition-writer.ts`,
        find: "      sequence: behind,\n      filter: context.names.registryPartition(this.#partition),\n",
        replace:
          "      sequence: 0,\n      filter: context.names.registryWorkload(this.#partition, context.nextWrite()),\n",
      },
    ],
  },
  {
    name: "lose-a-blobs-problem",
    description: "a tree reader ignores an unreadable blob if another one is readable",
    patches: [
      {
        file: "packages/runtime/actor/src/tasks/parallel.ts",
        find: "          errors.push(outcome.error);\n",
        replace: "          results[index] = undefined;\n",
      },
      {
        file: "packages/runtime/config-tree/src/admission.ts",
        find: "      if (reading?.ok !== true) {\n",
        replace: "      if (reading?.ok !== true) {\n        continue;\n",
      },
    ],
  },
  {
    name: "end-a-step-with-a-late-answer",
    description: "a reply that has no receiver aborts the rest of a service's step",
    patches: [
      {
        file: "packages/runtime/actor/src/chain.ts",
        find: 'return kind === "publish" || kind === "reply";',
        replace: 'return kind === "publish";',
      },
    ],
  },
  {
    name: "trust-a-foreign-snapshot",
    description:
      "a service starts from a snapshot of REGISTRY that belongs to another start record",
    firstSeed: FIRST_SNAPSHOT_SEED,
    patches: [
      {
        file: "packages/runtime/streams/src/registry/snapshot.ts",
        find: "if (reader.string() !== startId(start)) return undefined;",
        replace: "reader.string();",
      },
    ],
  },
  {
    name: "trust-an-old-gap",
    description: "a service does not read REGISTRY again after a removal marker may have expired",
    firstSeed: FIRST_MARKER_SEED,
    patches: [
      {
        file: "packages/runtime/streams/src/registry/registry-follower.ts",
        find: "if (elapsedMs > MARKER_TTL_MS / 2) this.#reread();",
        replace: "",
      },
    ],
  },
  {
    name: "trust-any-history",
    description: "services do not notice that REGISTRY was rolled back and has grown again",
    firstSeed: FIRST_CLOCK_SEED,
    patches: [
      {
        file: "packages/runtime/streams/src/registry/takeover-history.ts",
        find: "    let isFound = false;\n",
        replace: '    let isFound = false;\n    if (takenAt > 0) return "kept";\n',
      },
    ],
  },
  {
    name: "trust-the-clock",
    description: "inputs name no takeover, so times decide whether REGISTRY was rolled back",
    firstSeed: FIRST_CLOCK_SEED,
    patches: [
      {
        file: `${RENDERER}/render-run.ts`,
        find: "          ...(takeover && { registryTakeover: takeover }),\n",
        replace: "",
      },
    ],
  },
  {
    name: "forget-removals-in-a-first-batch",
    description: "a new renderer leaves out the workloads that were removed while none ran",
    patches: [
      {
        file: "renderer/src/log/batch-draft.ts",
        find: "if (!this.emitted.has(id) && !unamended.has(id)) this.removed.push(id);",
        replace: ";",
      },
    ],
  },
];
