import { OperatorError } from "@ringwall/basics";
import { expect, it } from "vitest";
import { countOtherDenials, readFilterFleet } from "./filtered-flows.ts";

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
  const warn = () => expect.unreachable();
  await expect(countOtherDenials({ call }, REQUEST, [], warn)).rejects.toBe(error);
  await expect(readFilterFleet({ call }, { ...REQUEST, peer: "web" }, warn)).rejects.toBe(error);
});
