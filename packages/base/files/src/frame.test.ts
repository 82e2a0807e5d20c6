import { describe, expect, it } from "vitest";
import { frame, unframe } from "./frame.ts";

const MAGIC = "RWTEST01";
const FRAMED = Buffer.from(frame(MAGIC, Buffer.from("abc")));
/** The SHA-256 of "abc". */
const CHECKSUM = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";

describe("a frame", () => {
  it("has the stored layout: magic, big-endian length, SHA-256 and payload", () => {
    expect(FRAMED.toString("hex")).toBe(`525754455354303100000003${CHECKSUM}616263`);
  });

  it.each(["", "abc"])("returns the payload %j from the middle of a larger buffer", (text) => {
    const padded = Buffer.concat([Buffer.of(1), frame(MAGIC, Buffer.from(text)), Buffer.of(2)]);
    expect(unframe(MAGIC, padded.subarray(1, -1))).toMatchObject({
      ok: true,
      value: Buffer.from(text),
    });
  });

  it("is refused after a change to any bit, and when it is cut at any byte", () => {
    for (const [at, byte] of FRAMED.entries()) {
      expect(unframe(MAGIC, FRAMED.subarray(0, at)).ok, `cut at ${at}`).toBe(false);
      for (let bit = 0; bit < 8; bit += 1)
        expect(unframe(MAGIC, FRAMED.with(at, byte ^ (1 << bit))).ok, `byte ${at}`).toBe(false);
    }
  });

  it.each([
    ["it is empty", Buffer.of()],
    ["it has 43 bytes, but the header alone needs 44", FRAMED.subarray(0, 43)],
    ["it does not begin with RWTEST01", frame("RWOTHER1", Buffer.from("abc"))],
    ["it has 4 payload bytes, not 3", Buffer.concat([FRAMED, Buffer.of(0)])],
    ["its SHA-256 does not match", FRAMED.with(-1, 0)],
  ])("is refused because %s", (reason, bytes) => {
    expect(unframe(MAGIC, bytes)).toEqual({ ok: false, reason });
  });
});
