import { create, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { headers } from "@nats-io/nats-core";
import { type Bus, connectBus, pushAccounts } from "@ringwall/bus";
import {
  createPerson,
  createUser,
  KeyPair,
  type Login,
  PERSON_ROLES,
  type PersonRole,
  type Root,
  readRoot,
  signRequest,
  withRevokedUser,
} from "@ringwall/keys";
import { partitionOf } from "@ringwall/streams";
import { eventually, testKeys } from "@ringwall/testkit";
import { AdmitWorkloadRequestSchema, CommitRequestSchema, Layer } from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { callersOf, LEAST_ROLE } from "./operations.ts";

const DAY_MS = 86_400_000;
const NOTHING = new Uint8Array();
/** Matches an encoded error response, whose first field is the error code. */
const DENIED = /^.{3,6}denied/s;

/**
 * Operations that need a signature. Read-only operations need none, because NATS permissions alone
 * authorize them.
 */
const SIGNED = Object.keys(LEAST_ROLE).filter(
  (operation) => !callersOf(operation).includes("observer"),
);

let plane: ControlPlane;
let root: Root;
/** NATS lets this connection publish anything, so every refusal comes from a service. */
let bus: Bus;
beforeAll(async () => {
  plane = await ControlPlane.start();
  bus = await connectBus({ ...plane.nats.access, name: "hostile" });
  const found = await readRoot(await testKeys());
  if (found === undefined) throw new Error("the test keys have no root");
  root = found;
});
afterAll(async () => {
  await bus?.close();
  await plane?.[Symbol.asyncDispose]();
});

function person(role: PersonRole, endsMs = Date.now() + DAY_MS): Login {
  const made = createPerson(root, "rw", { name: `some-${role}`, role, nowMs: Date.now(), endsMs });
  return { ...made, authority: root.authority.certificate };
}

/**
 * Sends a request with the given `Rw-Auth` header. Returns the raw response as text, in which error
 * codes are readable.
 */
async function ask(operation: string, payload: Uint8Array, auth?: string): Promise<string> {
  const sent = headers();
  if (auth !== undefined) sent.set("Rw-Auth", auth);
  const subject = `rw.api.${operation}`;
  const answer = await bus.nc.request(subject, payload, { timeout: 10_000, headers: sent });
  return answer.string();
}

function signed(operation: string, who: Login, payload = NOTHING, atMs = Date.now()): string {
  return signRequest(who, { subject: `rw.api.${operation}`, payload, atMs });
}

/** Returns every operation that the running services advertise, with one partition of each. */
async function served(): Promise<string[]> {
  const found = new Set<string>();
  const answers = await bus.nc.requestMany("$SRV.INFO", "", { strategy: "stall", maxWait: 2000 });
  for await (const answer of answers) {
    // The response format of NATS service discovery.
    const { endpoints } = answer.json() as { endpoints: { subject: string }[] };
    for (const { subject } of endpoints) found.add(subject.replace(/^rw\.api\./, ""));
  }
  return [...found].filter((name) => !/\.([1-9]\d*|[a-z]+-[^.]*\..*)$/.test(name));
}

describe("the services", () => {
  it("serve no operation that is missing from the role table", { tags: "core" }, async () => {
    const all = await eventually("the operations", served, (found) =>
      // Only the owners of slots serve these.
      ["lease.lift", "config.test-alert"].every((name) => found.includes(name)),
    );
    const strangers = all.filter((name) => !(name in LEAST_ROLE));
    expect(strangers.filter((name) => !name.startsWith("watch.credit"))).toEqual([]);
  });

  it.each(PERSON_ROLES)(
    "allow the role %s exactly the signed operations that the role table grants",
    { tags: "core" },
    async (role) => {
      const who = person(role);
      for (const operation of SIGNED) {
        const answer = await ask(operation, NOTHING, signed(operation, who));
        const isAllowed = callersOf(operation).includes(role);
        expect([operation, DENIED.test(answer)]).toEqual([operation, !isAllowed]);
      }
    },
  );

  it("let an operator, but not an author, change labels and modes", { tags: "core" }, async () => {
    const commit = (change: MessageInitShape<typeof CommitRequestSchema>) =>
      toBinary(
        CommitRequestSchema,
        create(CommitRequestSchema, { ...change, environment: "prod" }),
      );
    const put = { layer: Layer.CORE, sha256: new Uint8Array(32), size: 1n };
    const attempts = [
      commit({ puts: [{ ...put, path: "policy/inventory/web-1/inventory.yaml" }] }),
      commit({ weakens: ["web-1"] }),
    ];
    for (const payload of attempts) {
      const answers = ["author", "operator"].map((role) =>
        ask("config.commit", payload, signed("config.commit", person(role as PersonRole), payload)),
      );
      const [author, operator] = await Promise.all(answers);
      expect(author).toContain("some-author is author and may not change labels and modes");
      expect(operator).not.toContain("denied");
    }
  });
});

describe("a mutating request", () => {
  const revoke = `agent.revoke.${partitionOf("web-1")}`;
  const payload = Buffer.from("\n\u0005web-1");

  it.each<readonly [string, string, (admin: Login) => string | undefined]>([
    ["no signature", "unsigned", () => undefined],
    ["an empty one", "unsigned", () => ""],
    ["words for one", "unsigned", () => "let me in"],
    ["one of 61 s ago", "stale-request", (me) => signed(revoke, me, payload, Date.now() - 61_000)],
    [
      "one of the future",
      "stale-request",
      (me) => signed(revoke, me, payload, Date.now() + 65_000),
    ],
    ["another request's", "unsigned", (me) => signed("agent.revoke.1", me, payload)],
    ["another payload's", "unsigned", (me) => signed(revoke, me, Buffer.from("\n\u0005web-2"))],
    [
      "another time than was signed",
      "unsigned",
      (me) => signed(revoke, me, payload).replace(/ \d+ /, ` ${Date.now() + 1000} `),
    ],
    [
      "an admin's token and one's own signature",
      "unsigned",
      ({ token }) => signed(revoke, { ...person("viewer"), token }, payload),
    ],
    [
      "a token that one has signed oneself",
      "unsigned",
      (me) => {
        const mine = KeyPair.create("account");
        const parts = { name: "admin", nowMs: Date.now() };
        return signed(revoke, { ...me, ...createUser(mine.publicKey, mine, parts) }, payload);
      },
    ],
    [
      "a token for the right account, signed by a key that is not its",
      "denied",
      (me) => {
        const account = root.planes.get("rw")?.control.key.publicKey ?? "";
        const parts = { name: "admin", nowMs: Date.now() };
        const user = createUser(account, KeyPair.create("account"), parts);
        return signed(revoke, { ...me, ...user }, payload);
      },
    ],
    [
      "credentials that have ended",
      "denied",
      () => signed(revoke, person("admin", Date.now() - 1000), payload),
    ],
    [
      "more than 2 KiB",
      "unsigned",
      (me) => signed(revoke, me, payload).replace(/$/, "A".repeat(2048)),
    ],
    [
      "what a login signs for a server that asks for it",
      "unsigned",
      ({ token, key }) => {
        const now = Date.now();
        const nonce = Buffer.from(`rw.api.${revoke}\n${now}\n`);
        return `${token} ${now} ${Buffer.from(key.sign(nonce)).toString("base64url")}`;
      },
    ],
  ])("is refused with %s", { tags: "core" }, async (_what, code, auth) => {
    expect(await ask(revoke, payload, auth(person("admin")))).toContain(code);
    expect(await ask(revoke, payload, signed(revoke, person("admin"), payload))).toBe("");
  });

  it("is refused within seconds of its signer's revocation, even over another connection", {
    tags: "core",
  }, async () => {
    const thief = person("admin");
    expect(await ask(revoke, payload, signed(revoke, thief, payload))).toBe("");
    // nats-server keeps the newer of two account tokens, and compares their times in whole seconds.
    const nowMs = Date.now() + 1000;
    await pushAccounts(
      plane.nats.url,
      withRevokedUser(root, "rw", thief.key.publicKey, nowMs),
      nowMs,
    );
    const answer = () => ask(revoke, payload, signed(revoke, thief, payload));
    const refused = await eventually(
      "the refusal",
      answer,
      (text) => text.includes("denied"),
      5000,
    );
    expect(refused).toContain("the credentials of some-admin were revoked");
  });

  it("cannot outlive a revocation made with a slow clock, because that revocation fails", {
    tags: "core",
  }, async () => {
    const { publicKey } = person("admin").key;
    const nowMs = Date.now() - 3_600_000;
    const pushed = pushAccounts(
      plane.nats.url,
      withRevokedUser(root, "rw", publicKey, nowMs),
      nowMs,
    );
    await expect(pushed).rejects.toThrow("clock is 3600 s behind the server's");
  });
});

describe("the sender of a change", () => {
  const subject = `rw.api.workload.admit.${partitionOf("web-9")}`;
  const admission = (labels: Readonly<Record<string, string>>) =>
    toBinary(
      AdmitWorkloadRequestSchema,
      create(AdmitWorkloadRequestSchema, { id: "web-9", labels: { ...labels } }),
    );

  it("cannot evade the audit: requests without a reply subject or with a reused one are ignored", {
    tags: "core",
  }, async () => {
    const who = person("operator");
    const inbox = `${bus.inboxPrefix}.once`;
    const send = (payload: Uint8Array, reply?: string) => {
      const sent = headers();
      sent.set("Rw-Auth", signRequest(who, { subject, payload, atMs: Date.now() }));
      bus.nc.publish(subject, payload, {
        headers: sent,
        ...(reply === undefined ? {} : { reply }),
      });
    };
    send(admission({ hidden: "yes" }));
    let answers = 0;
    const subscription = bus.nc.subscribe(inbox, {
      callback: () => {
        answers += 1;
      },
    });
    send(admission({ told: "yes" }), inbox);
    send(admission({ hidden: "too" }), inbox);
    await eventually(
      "an answer",
      () => answers,
      (count) => count > 0,
    );
    subscription.unsubscribe();
    const list = JSON.parse(await plane.must(["get", "workloads", "--json"]));
    expect(list.workloads).toMatchObject([{ id: "web-9", labels: [{ key: "told" }] }]);
  });

  it("is listed by `ringwall audit`, even if the change was denied", { tags: "core" }, async () => {
    const listed = async (...options: string[]) =>
      JSON.parse(await plane.must(["audit", "--json", ...options])).records;
    const [admitted] = await listed("--who", "some-operator", "--verb", "workload.", "-n", "1");
    expect(admitted).toMatchObject({ role: "operator", target: "web-9", outcome: "done" });
    await ask("token.create", NOTHING, signed("token.create", person("viewer")));
    expect(await listed("--who", "some-viewer", "--verb", "token.create", "-n", "1")).toMatchObject(
      [{ outcome: "denied", detail: expect.stringContaining("some-viewer has the role viewer") }],
    );
    expect(await listed("--who", "nobody")).toEqual([]);
  });
});
