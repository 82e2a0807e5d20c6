import * as fc from "fast-check";
import { beforeAll, describe, expect, it } from "vitest";
import {
  accountToken,
  createPerson,
  createRoot,
  matches,
  RequestAuthenticator,
  signRequest,
  withPlane,
} from "./index.ts";

const NOW = Date.UTC(2030, 0, 1);
const REQUEST = { subject: "rw.api.config.commit", payload: Buffer.from("x"), atMs: NOW };
const root = withPlane(await createRoot(NOW), "rw");
const times = { nowMs: NOW, endsMs: NOW + 1000 };
const ann = createPerson(root, "rw", { name: "ann", role: "author", ...times });

let senders: RequestAuthenticator;
beforeAll(() => {
  const account = root.planes.get("rw")?.control;
  if (account === undefined) throw new Error("no control plane");
  const system = root.system.key.publicKey;
  senders = new RequestAuthenticator(accountToken(root.operator, account, system, NOW), NOW);
});

describe("the sender of a request", () => {
  it("is the signer, with the role from their credentials", () => {
    const sender = senders.authenticate(signRequest(ann, REQUEST), REQUEST);
    expect(sender).toMatchObject({ name: "ann", role: "author" });
    expect(sender.refused).toBeUndefined();
  });

  it("is refused as stale on clock skew, with the service's time in the message", () => {
    const header = signRequest(ann, { ...REQUEST, atMs: NOW + 3_600_000 });
    expect(senders.authenticate(header, REQUEST).refused).toMatchObject({
      code: "stale-request",
      message: expect.stringContaining("ahead of this service's clock (2030-01-01T00:00:00"),
    });
  });

  it("is refused for any malformed or altered header", async () => {
    const header = signRequest(ann, REQUEST);
    const text = fc.oneof(
      fc.string(),
      fc.array(fc.string({ unit: "grapheme" }), { minLength: 3 }).map((parts) => parts.join(" ")),
      fc
        .record({ at: fc.nat(header.length - 1), by: fc.constantFrom("A", "e", ".", " ", "9") })
        // Skip the last base64 digit, which has unused bits.
        .filter(({ at, by }) => header[at] !== by && at < header.length - 1)
        .map(({ at, by }) => header.slice(0, at) + by + header.slice(at + 1)),
    );
    await fc.assert(
      fc.property(text, (each) => {
        expect(senders.authenticate(each, REQUEST).refused).toBeDefined();
      }),
    );
  });
});

describe("permission patterns", () => {
  it("match subjects as NATS wildcards do", () => {
    const takes = (pattern: string, subject: string) => matches(pattern, subject);
    expect(takes("a.*.c", "a.b.c")).toBe(true);
    expect(takes("a.*", "a.b.c")).toBe(false);
    expect(takes("a.>", "a.b.c")).toBe(true);
    expect(takes("a.>", "a")).toBe(false);
    expect(takes(">", "a")).toBe(true);
    expect(takes("a.b", "a.b.c")).toBe(false);
  });
});
