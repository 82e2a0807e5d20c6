import { isBelow } from "@ringwall/streams";
import type { BodyDigest, Inputs } from "@ringwall/wire";

/** A policy's position in its workload's version log. */
export interface PolicyPosition {
  readonly epoch: bigint;
  /** Only comparable within one epoch. */
  readonly version: bigint;
  readonly digest: BodyDigest;
  /** The config and registry state that the policy was rendered from. */
  readonly inputs: Inputs | undefined;
}

/**
 * Says why a pushed policy must not replace the one that the agent has, for a host or a guest.
 * Returns undefined if it may.
 */
export function staleReason(have: PolicyPosition, push: PolicyPosition): string | undefined {
  // A newer epoch does not justify older inputs: the sending gateway may not know yet what has been
  // applied in the meantime.
  if (isBelow(push.inputs, have.inputs)) {
    return `push has inputs ${formatInputs(push.inputs)}, the agent has ${formatInputs(have.inputs)}`;
  }
  if (push.epoch > have.epoch) return undefined;
  if (push.epoch < have.epoch) return `push has epoch ${push.epoch}, the agent has ${have.epoch}`;
  if (push.version < have.version) {
    return `push has version ${push.version}, the agent has ${have.version}`;
  }
  if (push.version === have.version && push.digest !== have.digest) {
    return `version ${push.version} has a different digest on this agent`;
  }
  return undefined;
}

/** Like `staleReason`, for a guest. Newer wide sets give its version another body. */
export function staleGuestReason(have: PolicyPosition, push: PolicyPosition): string | undefined {
  const mayHaveNewSets = push.inputs?.wideSets !== undefined && isBelow(have.inputs, push.inputs);
  if (!mayHaveNewSets) return staleReason(have, push);
  const { epoch, version, inputs } = push;
  return staleReason(have, { epoch, version, inputs, digest: have.digest });
}

function formatInputs(inputs: Inputs | undefined): string {
  return inputs === undefined
    ? "none"
    : `${inputs.generation}/${inputs.configSequence}/${inputs.registryRevision}`;
}
