import { create } from "@bufbuild/protobuf";
import { type Inputs, InputsSchema } from "@ringwall/wire";
import { sameInputs, sameTakeover } from "./inputs.ts";

/** The most recent copy, cached only to save memory. */
let latest: Inputs | undefined;

/**
 * Copies decoded inputs for long-term retention; the original would keep its whole message buffer
 * alive. Consecutive equal inputs share one copy, since many agents report the same ones.
 */
export function copyInputs(inputs: Inputs | undefined): Inputs | undefined {
  if (inputs === undefined || (sameInputs(latest, inputs) && sameTakeover(latest, inputs))) {
    return inputs && latest;
  }
  latest = create(InputsSchema, { ...inputs, commitId: new Uint8Array(inputs.commitId) });
  if (inputs.wideSets !== undefined) latest.wideSets = new Uint8Array(inputs.wideSets);
  return latest;
}

/** Copies a substring for long-term retention; the original would keep its parent string alive. */
export function copyString(text: string): string {
  return Buffer.from(text).toString();
}
