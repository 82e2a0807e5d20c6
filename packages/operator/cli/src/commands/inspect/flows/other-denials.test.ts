import { OperatorError } from "@ringwall/basics";
import { countOtherDenials, readFilterFleet } from "@ringwall/client";
import { expect, it } from "vitest";
import type { Session } from "../../../session.ts";

const REQUEST = {
  selector: "",
  workload: "",
  peer: "",
  port: "",
  windowMs: 1,
  sinceMs: 1,
  onlyNotAllowed: true,
  outbound: false,
};

it("an interrupt ends `flows` while it reads optional data", async () => {
  const error = new OperatorError("interrupted", "interrupted");
  const call = () => Promise.reject(error);
  // Every request fails, so nothing else of the session is used.
  const session = { operator: async () => ({ call }) } as unknown as Session;
  await expect(countOtherDenials(session, REQUEST, [])).rejects.toBe(error);
  await expect(readFilterFleet(session, { ...REQUEST, peer: "web" })).rejects.toBe(error);
});
