import assert from "node:assert/strict";
import type { Head } from "@ringwall/engine";
import {
  type OracleHead,
  type OracleResult,
  renderByDefinition,
} from "../../support/oracle/render.ts";
import type { SourceState } from "./source-state.ts";

/** Renders the inputs with the reference renderer. */
export function expectedOf({ configuration, workloads }: SourceState): OracleResult {
  return renderByDefinition(configuration, workloads.values());
}

/** Converts a reference renderer's head to the engine's type. */
export function headOf(head: OracleHead): Head {
  const { mode } = head;
  return head.kind === "body"
    ? { kind: "body", digest: head.digest, mode }
    : { kind: "refused", reason: head.reason, exceeded: head.exceeded, mode };
}

/** Fails unless two sets of objects are equal, byte for byte. */
export function assertSameObjects(
  actual: ReadonlyMap<string, Uint8Array>,
  wanted: ReadonlyMap<string, Uint8Array>,
): void {
  assert.deepEqual([...actual.keys()].sort(), [...wanted.keys()].sort(), "objects of a body");
  for (const [digest, bytes] of wanted) {
    assert(Buffer.from(bytes).equals(actual.get(digest) ?? new Uint8Array()), `bytes of ${digest}`);
  }
}
