import { describe, expect, it } from "vitest";
import { describeError, reportError } from "./error-report.ts";
import { RingwallError } from "./ringwall-error.ts";

const causesOf = (cause: unknown) => reportError(new Error("failed", { cause })).causes;

describe("an error's report", () => {
  it("lists each cause with its name and code, also inside an AggregateError", () => {
    const closed = Object.assign(new Error("other side closed"), { code: "UND_ERR_SOCKET" });
    const all = new AggregateError([closed, new RangeError("no port", { cause: "it is 0" })]);
    expect(causesOf(all)).toEqual([
      "AggregateError",
      "other side closed (UND_ERR_SOCKET)",
      "RangeError: no port",
      "it is 0",
    ]);
  });

  it("omits a cause that is quoted or repeated, but not the causes behind it", () => {
    const cause = new AggregateError([new Error("disk full"), new Error("disk full")], "no write");
    expect(reportError(new Error("cannot save: no write", { cause })).causes).toEqual([
      "disk full",
    ]);
  });

  it("ends at a cycle", () => {
    const first = new Error("first");
    first.cause = new Error("second", { cause: first });
    expect(reportError(first).causes).toEqual(["second"]);
  });

  it("bounds the number of causes and the length of each", () => {
    const many = Array.from({ length: 20 }, (_, at) => new Error(`${at} ${"x".repeat(100_000)}`));
    const { causes } = reportError(new AggregateError(many));
    expect(causes.map(({ length }) => length).slice(0, -1)).toEqual(Array(8).fill(1001));
    expect(causes.at(-1)).toBe("and 12 more");
    let deep = new Error("root");
    for (let at = 0; at < 20_000; at += 1) deep = new Error(`level ${at}.`, { cause: deep });
    expect(reportError(deep).causes).toHaveLength(9);
  });

  it("escapes control characters, and takes no line of a message for a frame", () => {
    const { message, frames } = reportError(new Error("a\u001b[2J\u202e\n    at forged"));
    expect(message).toBe("a\ufffd[2J\ufffd\\n    at forged");
    expect(frames[0]).toContain("error-report.test.ts");
  });

  it.each([
    ["nats://admin:p@ss@nats:4222 refused", "nats://[redacted]@nats:4222 refused"],
    ["POST https://hooks.example/T1/B2?key=3 hung", "POST https://hooks.example/[redacted] hung"],
    [`bad seed SU${"A".repeat(56)}`, "bad seed [redacted]"],
    ["bad tokens eyJhbGci.eyJzdWIi.c2ln, rwj1.WyJhIl0", "bad tokens [redacted], [redacted]"],
    ['"Bearer abcdef123456" is no header', '"Bearer [redacted]" is no header'],
    ["Basic authentication failed", "Basic authentication failed"],
    ["it needs Bearer authentication.", "it needs Bearer authentication."],
    ["Bearer abcdefgh.ijkl, Basic dxnlcjpw==", "Bearer [redacted], Basic [redacted]"],
    ["-----BEGIN PRIVATE KEY-----\nMC4C\n-----END PRIVATE KEY----- is bad", "[redacted] is bad"],
  ])("redacts %j", (text, redacted) => {
    expect(reportError(new Error(text)).message).toBe(redacted);
    expect(causesOf(new Error(text))).toEqual([redacted]);
  });

  it("does not quote the input of JSON.parse", () => {
    expect.assertions(1);
    try {
      JSON.parse('{"a long key": 1, "password": hunter2, "another long key": 2}');
    } catch (error) {
      expect(causesOf(error)).toEqual([
        "SyntaxError: Unexpected token 'h', the input is not valid JSON",
      ]);
    }
  });

  it("prints no other property of an error, and no cause that is a plain object", () => {
    const cause = Object.assign(new Error("refused", { cause: { token: "x" } }), { body: "y" });
    expect(causesOf(cause)).toEqual(["refused"]);
    expect(describeError(Object.create(null))).toBe("a value without a message was thrown");
  });
});

it("describes an expected error by its message alone", () => {
  const error = new RingwallError("denied", "no permission", { cause: new Error("violation") });
  expect(describeError(error)).toBe("no permission");
});
