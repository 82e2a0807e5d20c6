import { expect, it } from "vitest";
import { explainRefusedGroups } from "./groups.ts";
import { roleOf } from "./roles.ts";

const GRANTED = { viewer: ["engineering"], observer: ["/security"] };

it("a group path has a role only if it is listed as a path", () => {
  for (const group of ["/engineering", "/other/engineering", "security", "/security/interns"])
    expect(roleOf([group], GRANTED), group).toBeUndefined();
  expect(roleOf(["/security"], GRANTED)).toBe("observer");
});

it("a refusal suggests a top-level path, and no nested one", () => {
  expect(explainRefusedGroups(["/engineering"], GRANTED)).toContain('To admit "/engineering"');
  expect(explainRefusedGroups(["/other/engineering"], GRANTED)).toBe(
    'no group of theirs has a role; the provider sent "/other/engineering"',
  );
});

it("a refusal lists groups on one line of bounded length, with invisible characters escaped", () => {
  const groups = Array.from({ length: 500 }, () => `a"\n\u001b[2J\u202e${"x".repeat(5_000)}`);
  const line = explainRefusedGroups(groups, GRANTED);
  expect(line).toContain(String.raw`"a\"\n\u001b[2J\u{202e}xx`);
  expect(line).toMatch(/^\P{C}{1,5000} and 480 more$/u);
});
