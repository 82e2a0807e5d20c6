import { create } from "@bufbuild/protobuf";
import { type Inputs, InputsSchema } from "@ringwall/wire";

/** The most recent copy, cached only to save memory. */
let latest: Inputs | undefined;

/**
 * Copies decoded inputs for long-term retention; the original would keep its whole message buffer
 * alive. Consecutive equal inputs share one copy, since many agents report the same ones.
 */
export function keptInputs(inputs: Inputs | undefined): Inputs | undefined {
  if (inputs === undefined || (latest !== undefined && isEqual(latest, inputs))) {
    return inputs && latest;
  }
  latest = create(InputsSchema, { ...inputs, commitId: new Uint8Array(inputs.commitId) });
  return latest;
}

function isEqual(a: Inputs, b: Inputs): boolean {
  return (
    a.generation === b.generation &&
    a.configSequence === b.configSequence &&
    a.registryRevision === b.registryRevision &&
    a.registryTimeUnixMs === b.registryTimeUnixMs &&
    Buffer.compare(a.commitId, b.commitId) === 0
  );
}

/** Copies a substring for long-term retention; the original would keep its parent string alive. */
export function keptText(text: string): string {
  return Buffer.from(text).toString();
}
