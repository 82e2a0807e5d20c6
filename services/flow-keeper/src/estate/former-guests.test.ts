import { create } from "@bufbuild/protobuf";
import { workloadSpec } from "@ringwall/policy";
import { WorkloadRecordSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { FormerGuests } from "./former-guests.ts";

it("forgets each host that a guest left long ago, and the guest with its last host", () => {
  const spec = workloadSpec(create(WorkloadRecordSchema, { id: "db-0" }));
  const former = new FormerGuests();
  former.add(spec, "node-1", 100);
  former.add(spec, "node-2", 200);
  former.forgetBefore(200);
  expect(former.leftS("db-0", "node-1")).toBeUndefined();
  expect(former.leftS("db-0", "node-2")).toBe(200);
  former.forgetBefore(201);
  expect(former.get("db-0")).toBeUndefined();
});
