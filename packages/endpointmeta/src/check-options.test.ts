import { expect, it } from "vitest";
import { checkTiming, DEFAULT_CHECK_TIMING } from "./check-options.ts";
import { CHECK_ANNOTATION, healthCheck } from "./health-check.ts";
import { strictCheck } from "./strict-check.ts";

function annotate(options: Record<string, string>, check = "tcp") {
  const entries = Object.entries(options).map(([key, value]) => [
    `${CHECK_ANNOTATION}-${key}`,
    value,
  ]);
  return { [CHECK_ANNOTATION]: check, ...Object.fromEntries(entries) };
}

it("reads a check's timing and texts", () => {
  const timing = { interval: "0.5s", timeout: "100ms", failures: "100", successes: "1" };
  const annotations = annotate({ ...timing, send: "PING\r\n", expect: "+PONG" });
  expect(checkTiming(annotations)).toEqual({
    intervalMs: 500,
    timeoutMs: 100,
    failures: 100,
    successes: 1,
  });
  expect(healthCheck(annotations)).toStrictEqual({
    kind: "tcp",
    send: "PING\r\n",
    expect: "+PONG",
  });
  expect(strictCheck(annotations)).toEqual([]);
});

it.each([
  ...["499ms", "61s", "2", "2 s", "1m", "-1s", ""].map((value) => ["interval", value]),
  ...["99ms", "30.001s"].map((value) => ["timeout", value]),
  ...["0", "101", "1.5", "1e1"].map((value) => ["failures", value]),
  ["successes", "two"],
])("reports the %s %j, and keeps the default", (key, value) => {
  const annotations = annotate({ [key]: value });
  expect(checkTiming(annotations)).toEqual(DEFAULT_CHECK_TIMING);
  expect(strictCheck(annotations)).toMatchObject([
    { code: "check", annotation: `${CHECK_ANNOTATION}-${key}` },
  ]);
});

it.each([
  annotate({ send: "hunter2" }),
  annotate({ send: "hunter2", expect: "" }),
  annotate({ expect: `hunter2${"é".repeat(125)}` }),
  annotate({ expect: "hunter2" }, "http:/"),
])("refuses a text without quoting it (%#)", (annotations) => {
  expect(() => healthCheck(annotations)).toThrow("is not valid");
  expect(JSON.stringify(strictCheck(annotations))).not.toContain("hunter2");
});

it("reports an option without a check", () => {
  const [problem] = strictCheck({ [`${CHECK_ANNOTATION}-expect`]: "a" });
  expect(problem?.message).toContain("has no effect");
});
