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

type Version = Omit<PolicyPosition, "digest">;

/** Says why a pushed policy must not replace the one that the agent has. Returns undefined if it may. */
export function staleReason(have: PolicyPosition, push: PolicyPosition): string | undefined {
  const isSameVersion = push.epoch === have.epoch && push.version === have.version;
  const hasOtherBody = isSameVersion && push.digest !== have.digest;
  return olderReason(have, push) ?? (hasOtherBody ? otherDigestReason(push) : undefined);
}

/** Like `staleReason`, without comparing the bodies. */
export function olderReason(have: Version, push: Version): string | undefined {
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
  return undefined;
}

export function otherDigestReason({ version }: Version): string {
  return `version ${version} has a different digest on this agent`;
}

function formatInputs(inputs: Inputs | undefined): string {
  return inputs === undefined
    ? "none"
    : `${inputs.generation}/${inputs.configSequence}/${inputs.registryRevision}`;
}
