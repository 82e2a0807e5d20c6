import { create } from "@bufbuild/protobuf";
import { expect, it } from "vitest";
import { decodeReason, encodeReason, StatusReason, WorkloadStatusSchema } from "./index.ts";

const { AGENT_TOO_OLD, DUPLICATE, NOT_ENFORCED, OTHER, PARKED } = StatusReason;

it.each([
  ["0efa1bd and c95794e", "agent too old: it reads level 0, the policy needs 1", AGENT_TOO_OLD],
  ["0efa1bd and c95794e", "parked: the host refused this body", PARKED],
  [
    "0ebe184",
    "agent too old: it gets no updates until you upgrade it (schema level 1, the policy needs 2)",
    AGENT_TOO_OLD,
  ],
  ["0ebe184", "parked: the host refused this policy", PARKED],
  ["0ebe184", "copied: refusing a second agent at 10.0.0.9", DUPLICATE],
  ["0ebe184", "not enforced: waiting for the list of running guests", NOT_ENFORCED],
  [
    "0ebe184",
    "not enforced: waiting for the guests' policies; control plane is held: CONFIG has no commit",
    NOT_ENFORCED,
  ],
  ["0ebe184", "not rendered yet", OTHER],
  ["0ebe184", "retrying a policy that the host refused", OTHER],
  ["every release", "", OTHER],
])("reads and still writes the sentence of %s: %j", (_release, detail, expected) => {
  const { reason, cause } = decodeReason(create(WorkloadStatusSchema, { detail }));
  expect(reason).toBe(expected);
  expect(encodeReason(reason, cause || detail)).toMatchObject({ detail, cause });
});

it("trusts the code over the sentence, which may be a host's error output", () => {
  expect(decodeReason(encodeReason(OTHER, "parked: by nft")).reason).toBe(OTHER);
  const reworded = { reason: DUPLICATE, cause: "10.0.0.9", detail: "two agents" };
  expect(decodeReason(reworded)).toEqual({ reason: DUPLICATE, cause: "10.0.0.9" });
});

it("reads the sentence if a later release sends an unknown code", () => {
  const later = { reason: 99 as StatusReason, detail: "not enforced: no table" };
  expect(decodeReason(later)).toEqual({ reason: NOT_ENFORCED, cause: "no table" });
});
