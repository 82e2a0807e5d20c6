import { expect, it } from "vitest";
import { openConnectionLines } from "./open-connections.ts";

const closes = [{ called: ["db"] }];

it.each([
  ["nothing", { closes: [], outbound: { opens: [{}], closes: [] } }, 0],
  ["a host's port", { closes }, 2],
  ["a guest's port", { closes, guests: ["db"] }, 1],
  ["an outside address", { closes: [], outbound: { closes: [{}] } }, 1],
])("the notice for closing %s names only the remedies that apply", (_, effect, remedies) => {
  const lines = openConnectionLines(effect as never);
  expect(lines).toHaveLength(remedies);
  expect(lines.join().includes("--cut-established")).toBe(remedies === 2);
});
