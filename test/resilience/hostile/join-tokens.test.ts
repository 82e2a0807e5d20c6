import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { api, type Bus, connectBus, joinHost } from "@ringwall/bus";
import { type JoinToken, KeyPair, parseJoinToken, readSigners, readToken } from "@ringwall/keys";
import { eventually } from "@ringwall/testkit";
import { JoinRequestSchema, JoinResponseSchema, SignedJoinSchema } from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ControlPlane } from "../../support/plane/control-plane.ts";

const MINUTE_MS = 60_000;

let plane: ControlPlane;
let bus: Bus;
let before: Awaited<ReturnType<typeof victim>>;
beforeAll(async () => {
  plane = await ControlPlane.start();
  bus = await connectBus({ ...plane.nats.access, name: "looker" });
  await joinHost({ text: await token("--id", "victim"), workloads: ["victim"] });
  before = await victim();
});
afterAll(async () => {
  await bus?.close();
  await plane?.[Symbol.asyncDispose]();
});

async function token(...options: string[]): Promise<JoinToken> {
  return parseJoinToken(await plane.must(["token", "create", ...options]));
}

/** Returns the keys, labels and namespace of the host that has already joined. */
async function victim() {
  const answer = await api(bus).call("workload.list", { filter: { ids: ["victim"] } });
  return answer.workloads.map(({ keys, labels, namespace }) => ({ keys, labels, namespace }));
}

/**
 * Sends a hand-built join request, bypassing all client-side checks. Returns the error code, or
 * "joined".
 */
async function ask(
  text: JoinToken,
  wish: MessageInitShape<typeof JoinRequestSchema>,
  signers: { readonly token?: KeyPair; readonly host?: KeyPair } = {},
): Promise<string> {
  const host = KeyPair.create("user");
  const { key } = text.login;
  const request = toBinary(
    JoinRequestSchema,
    create(JoinRequestSchema, {
      token: key.publicKey,
      key: host.publicKey,
      timeUnixMs: BigInt(Date.now()),
      ...wish,
    }),
  );
  const signed = create(SignedJoinSchema, {
    request,
    tokenSignature: (signers.token ?? key).sign(request),
    keySignature: (signers.host ?? host).sign(request),
  });
  const own = await connectBus({ url: text.url, keys: () => text.login, name: "hostile" });
  try {
    const subjects = own.names.enrol(key.publicKey);
    const answers = own.nc.subscribe(subjects.answer, { max: 1 });
    own.nc.publish(subjects.ask, toBinary(SignedJoinSchema, signed));
    for await (const { data } of answers) {
      return fromBinary(JoinResponseSchema, data).error?.code ?? "joined";
    }
    return "no answer";
  } finally {
    await own.close();
  }
}

describe("the holder of a join token", () => {
  const mine = { workloads: ["mine-1"] };

  it.each<readonly [string, string, () => Promise<string>]>([
    [
      "take a host's place with a pattern that fits its id",
      "id-taken",
      async () => ask(await token("--ids", "*"), { workloads: ["victim"] }),
    ],
    [
      "join as a host that the token is not for",
      "denied",
      async () => ask(await token("--ids", "mine-*"), { workloads: ["mine-1", "yours-1"] }),
    ],
    [
      "use it after it was revoked",
      "token-revoked",
      async () => {
        const text = await token("--ids", "mine-*");
        await plane.must(["token", "revoke", text.login.key.publicKey]);
        return ask(text, mine);
      },
    ],
    [
      "use one that no admin made, signed with a stolen key",
      "token-unknown",
      async () => {
        const text = await token("--ids", "mine-*");
        const key = KeyPair.create("user");
        const signers = readSigners(plane.nats.keysOf("registrar"));
        const made = signers.sign("join", key.publicKey, { name: "join", nowMs: Date.now() });
        return ask({ ...text, login: { ...text.login, key, token: made } }, mine);
      },
    ],
    [
      "name another's token",
      "unsigned",
      async () => {
        const other = await token("--id", "victim");
        const text = await token("--ids", "mine-*");
        return ask(text, { token: other.login.key.publicKey, workloads: ["victim"] });
      },
    ],
    [
      "have a key let in that he has not",
      "unsigned",
      async () => ask(await token("--ids", "mine-*"), mine, { host: KeyPair.create("user") }),
    ],
    [
      "send what was signed long ago",
      "stale-request",
      async () => {
        const timeUnixMs = BigInt(Date.now() - 11 * MINUTE_MS);
        return ask(await token("--ids", "mine-*"), { ...mine, timeUnixMs });
      },
    ],
    [
      "say that it is the host's key, to be renewed",
      "key-revoked",
      async () => ask(await token("--ids", "*"), { workloads: ["victim"], renews: true }),
    ],
    [
      "be let in as a host that renews its key for no workload",
      "invalid",
      async () => ask(await token("--ids", "*"), { workloads: [], renews: true }),
    ],
  ])("cannot %s", { tags: "core" }, async (_what, code, attempt) => {
    expect(await attempt()).toBe(code);
    expect(await victim()).toEqual(before);
  });

  it("gets its own credentials when several hosts join with the token at once", {
    tags: "core",
  }, async () => {
    const text = await token("--ids", "many-*", "--uses", "2");
    const joins = [1, 2, 3, 4].map((each) => joinHost({ text, workloads: [`many-${each}`] }));
    const outcomes = await Promise.allSettled(joins);
    const logins = outcomes.flatMap((each) => (each.status === "fulfilled" ? [each.value] : []));
    expect(logins).toHaveLength(2);
    for (const login of logins) {
      expect(readToken(login.token, Date.now()).sub).toBe(login.key.publicKey);
    }
  });

  it("is rejected by NATS once the token has expired", { tags: "core" }, async () => {
    const text = await token("--ids", "mine-*", "--expires", "1m");
    const key = KeyPair.create("user");
    const signers = readSigners(plane.nats.keysOf("registrar"));
    const ended = signers.sign("join", key.publicKey, {
      name: "join",
      nowMs: Date.now(),
      endsMs: Date.now() - 1000,
    });
    const login = { ...text.login, key, token: ended };
    await expect(joinHost({ text: { ...text, login }, ...mine })).rejects.toMatchObject({
      code: "denied",
    });
  });

  it("leaves an AUDIT record for every attempt that reaches a service", {
    tags: "core",
  }, async () => {
    const read = async () =>
      JSON.parse(await plane.must(["audit", "--json", "--verb", "agent.join"])).records;
    type Line = { readonly who: string; readonly outcome: string };
    const lines: readonly Line[] = await eventually("all lines", read, ({ length }) => length > 12);
    expect(lines.every(({ who }) => /^(token|host) U/.test(who))).toBe(true);
    const outcomes = new Set(lines.map(({ outcome }) => outcome));
    for (const code of ["done", "id-taken", "token-revoked", "unsigned", "key-revoked"]) {
      expect(outcomes).toContain(code);
    }
  });
});
