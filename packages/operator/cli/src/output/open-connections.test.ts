import { expect, it } from "vitest";
import { openConnectionLines } from "./open-connections.ts";

const closes = [{ called: ["db"] }];

it.each([
  ["nothing", { closes: [], outbound: { opens: [{}], closes: [] } }, 0],
  ["a host's port", { closes }, 1],
  ["an outside address", { closes: [], outbound: { closes: [{}] } }, 1],
])("a change that closes %s says so about open connections", (_, effect, lines) => {
  expect(openConnectionLines(effect as never)).toHaveLength(lines);
});
