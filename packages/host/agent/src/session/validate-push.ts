import { failure, type Result, success } from "@ringwall/basics";
import { apply, bodyDigest, type Canonical, canonical } from "@ringwall/rendered";
import { copyInputs } from "@ringwall/streams";
import type { Down, PolicyDelta, WorkloadPolicy } from "@ringwall/wire";
import { digestToHex } from "../digest.ts";
import { type PolicyPosition, staleReason } from "../policy-position.ts";
import type { PolicyRecord } from "../record.ts";
import { catchRendered } from "../rendered-result.ts";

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
  const pushed = { epoch: down.epoch, version: down.headVersion, digest, inputs: down.inputs };
  const old = latest && staleReason(positionOf(latest), pushed);
  if (old !== undefined) return outOfStep(old);
  const computed = computePolicy(have, body);
  if (!computed.ok) return outOfStep(computed.reason);
  const result = computed.value;
  if (result.version !== down.headVersion) {
    return outOfStep(`push for version ${down.headVersion} contains version ${result.version}`);
  }
  const actual = bodyDigest(result);
  if (actual !== digest) return outOfStep(`body has digest ${actual}, expected ${digest}`);
  const { workloadId: workload, epoch } = down;
  const inputs = copyInputs(down.inputs);
  return { kind: "take", record: { workload, epoch, digest: actual, inputs, policy: result } };
}

/** Returns the policy that a push produces. */
function computePolicy(
  have: PolicyRecord | undefined,
  body: PushBody,
): Result<Canonical<WorkloadPolicy>> {
  return catchRendered(() => {
    if (body.kind === "snapshot") return success(canonical(body.policy));
    if (have !== undefined) return success(apply(have.policy, body.delta));
    return failure(`delta from version ${body.delta.fromVersion}, but the agent has no policy`);
  });
}

function positionOf({ epoch, policy, digest, inputs }: PolicyRecord): PolicyPosition {
  return { epoch, version: policy.version, digest, inputs };
}

function outOfStep(detail: string): PushVerdict {
  return { kind: "out-of-step", detail };
}
