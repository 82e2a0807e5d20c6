import { fromBinary } from "@bufbuild/protobuf";
import { OperatorError } from "@ringwall/basics";
import {
  type GetPolicyResponse,
  toHex,
  type WorkloadPolicy,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { type Operator, unwrapResponse } from "../operator.ts";
import { concatBytes } from "../text/bytes.ts";

/** A rendered policy, and the API response with its metadata. */
export interface PolicyReading {
  readonly policy: WorkloadPolicy;
  readonly answer: GetPolicyResponse;
}

const PARTS_LIMIT = 128;
/** A policy that changes while its parts are read is read again. */
const ATTEMPTS = 10;

/** Fetches a workload's policy, reassembling it if it comes in chunks. Version 0 is the latest. */
export async function readPolicy(
  operator: Operator,
  workload: string,
  version: bigint,
): Promise<PolicyReading> {
  for (let attempt = 0; attempt < ATTEMPTS; attempt += 1) {
    const reading = await readOnce(operator, workload, version);
    if (reading !== undefined) return reading;
  }
  throw new OperatorError("transport", "policy.get: the policy keeps changing while it is read");
}

async function readOnce(
  operator: Operator,
  workload: string,
  version: bigint,
): Promise<PolicyReading | undefined> {
  const read = async (part: number) =>
    unwrapResponse(
      "policy.get",
      await operator.call("policy.get", {
        workload,
        version,
        part,
      }),
    );
  const answer = await read(0);
  if (answer.policy !== undefined) return { policy: answer.policy, answer };
  if (answer.count === 0 || answer.count > PARTS_LIMIT) {
    throw new OperatorError(
      "transport",
      `policy.get: the policy has ${answer.count} parts; expected 1 to ${PARTS_LIMIT}`,
    );
  }
  const parts = [answer.data];
  for (let part = 1; part < answer.count; part += 1) {
    const { digest, nodeVersion, data } = await read(part);
    if (toHex(digest) !== toHex(answer.digest) || nodeVersion !== answer.nodeVersion)
      return undefined;
    parts.push(data);
  }
  return { policy: fromBinary(WorkloadPolicySchema, concatBytes(parts)), answer };
}
