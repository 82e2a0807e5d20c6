import { apply, bodyDigest, type Canonical, canonical, RenderedError } from "@ringwall/rendered";
import { copyInputs, isBelow } from "@ringwall/streams";
import type { BodyDigest, Down, Inputs, PolicyDelta, WorkloadPolicy } from "@ringwall/wire";
import { digestToHex } from "../digest.ts";
import type { PolicyRecord } from "../record.ts";

/** The decision on a push: accept it, or report to the gateway that the agent is out of step. */
export type PushVerdict =
  | { readonly kind: "take"; readonly record: PolicyRecord }
  | { readonly kind: "out-of-step"; readonly detail: string };

/** The content of a push. */
export type PushBody =
  | { readonly kind: "snapshot"; readonly policy: WorkloadPolicy }
  | { readonly kind: "delta"; readonly delta: PolicyDelta };

/**
 * Validates a push against the agent's state, without relying on delivery order. A push is accepted
 * only if all of these hold:
 * - It has a newer epoch, a higher version in the same epoch, or the same version and digest.
 * - Its inputs are not older than those of `latest`.
 * - The resulting body has the digest that the push names.
 *
 * `have` is the stored policy, which deltas apply to. `latest` is the lower bound for a push. They
 * differ only while a newer policy has not been stored.
 */
export function validatePush(
  have: PolicyRecord | undefined,
  down: Down,
  body: PushBody,
  latest: PolicyRecord | undefined = have,
): PushVerdict {
  const digest = digestToHex(down.digest);
  if (digest === undefined) {
    return outOfStep(`push has a digest of ${down.digest.length} bytes, expected 32`);
  }
  const old = latest === undefined ? undefined : staleReason(latest, down, digest);
  if (old !== undefined) return outOfStep(old);
  const result = resultOf(have, body);
  if (typeof result === "string") return outOfStep(result);
  if (result.version !== down.headVersion) {
    return outOfStep(`push for version ${down.headVersion} contains version ${result.version}`);
  }
  const actual = bodyDigest(result);
  if (actual !== digest) return outOfStep(`body has digest ${actual}, expected ${digest}`);
  const { workloadId: workload, epoch } = down;
  const inputs = copyInputs(down.inputs);
  return { kind: "take", record: { workload, epoch, digest: actual, inputs, policy: result } };
}

function staleReason(have: PolicyRecord, down: Down, digest: BodyDigest): string | undefined {
  // A newer epoch does not justify older inputs: the sending gateway may not know yet what has been
  // applied in the meantime.
  if (isBelow(down.inputs, have.inputs)) {
    return `push has inputs ${formatInputs(down.inputs)}, the agent has ${formatInputs(have.inputs)}`;
  }
  if (down.epoch > have.epoch) return undefined;
  if (down.epoch < have.epoch) return `push has epoch ${down.epoch}, the agent has ${have.epoch}`;
  if (down.headVersion < have.policy.version) {
    return `push has version ${down.headVersion}, the agent has ${have.policy.version}`;
  }
  if (down.headVersion === have.policy.version && digest !== have.digest) {
    return `version ${down.headVersion} has a different digest on this agent`;
  }
  return undefined;
}

function formatInputs(inputs: Inputs | undefined): string {
  return inputs === undefined
    ? "none"
    : `${inputs.generation}/${inputs.configSequence}/${inputs.registryRevision}`;
}

/** The cached result of a push. It lives only as long as an agent references the policy. */
interface CachedResult {
  readonly fromVersion: bigint | undefined;
  readonly fromDigest: string | undefined;
  readonly policy: WeakRef<Canonical<WorkloadPolicy>>;
}

const results = new WeakMap<WorkloadPolicy | PolicyDelta, CachedResult>();

/**
 * Returns the policy that a push produces, or an error message. Agents in one process that get the
 * same push for the same base share one computed policy object.
 */
function resultOf(
  have: PolicyRecord | undefined,
  body: PushBody,
): Canonical<WorkloadPolicy> | string {
  const push = body.kind === "snapshot" ? body.policy : body.delta;
  const from = body.kind === "snapshot" ? undefined : have;
  const [fromVersion, fromDigest] = [from?.policy.version, from?.digest];
  const known = results.get(push);
  const fits = known?.fromVersion === fromVersion && known?.fromDigest === fromDigest;
  const shared = fits ? known?.policy.deref() : undefined;
  if (shared !== undefined) return shared;
  const policy = computePolicy(have, body);
  if (typeof policy === "string") return policy;
  results.set(push, { fromVersion, fromDigest, policy: new WeakRef(policy) });
  return policy;
}

function computePolicy(
  have: PolicyRecord | undefined,
  body: PushBody,
): Canonical<WorkloadPolicy> | string {
  try {
    if (body.kind === "snapshot") return canonical(body.policy);
    if (have !== undefined) return apply(have.policy, body.delta);
    return `delta from version ${body.delta.fromVersion}, but the agent has no policy`;
  } catch (thrown) {
    if (thrown instanceof RenderedError) return thrown.message;
    throw thrown;
  }
}

function outOfStep(detail: string): PushVerdict {
  return { kind: "out-of-step", detail };
}
