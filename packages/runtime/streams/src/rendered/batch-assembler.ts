import type { Inputs, RenderBatch } from "@ringwall/wire";
import { sameInputs } from "../inputs.ts";

/** All parts of one RenderBatch. */
export interface CompleteBatch {
  readonly inputs: Inputs;
  readonly full: boolean;
  readonly parts: readonly RenderBatch[];
  /** Sequence of the last part in RENDERED. */
  readonly sequence: number;
  /** Trace context of the last part, if it was traced. */
  readonly trace?: string;
}

/** Maximum number of parts (messages) in one batch. */
const MAX_PARTS = 1_024;

/**
 * Reassembles split batches. A part that does not continue the previous one discards the incomplete
 * batch. That happens, for example, when a writer loses its fence midway.
 */
export class BatchAssembler {
  #parts: RenderBatch[] = [];

  /** Adds a part. Returns the complete batch if this was its last part. */
  add(part: RenderBatch, sequence: number, trace?: string): CompleteBatch | undefined {
    const inputs = part.inputs;
    if (part.index === 0 || !this.#continues(part)) this.#parts = [];
    const fits = part.index === this.#parts.length && part.count <= MAX_PARTS;
    if (inputs === undefined || !fits) {
      this.#parts = [];
      return undefined;
    }
    this.#parts.push(part);
    if (this.#parts.length < part.count) return undefined;
    const parts = this.#parts;
    this.#parts = [];
    const batch = { inputs, full: part.full, parts, sequence };
    return trace === undefined ? batch : { ...batch, trace };
  }

  #continues(part: RenderBatch): boolean {
    const first = this.#parts[0];
    return (
      first?.inputs !== undefined &&
      part.inputs !== undefined &&
      part.full === first.full &&
      part.count === first.count &&
      sameInputs(part.inputs, first.inputs)
    );
  }
}
