// An agent that keeps one workload's policy in a file. It enforces nothing.
// docs/contributing/protocol.md describes the session.
import { randomBytes } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { create, fromBinary, fromJsonString, toBinary, toJsonString } from "@bufbuild/protobuf";
import { connect, credsAuthenticator } from "@nats-io/transport-node";
import { apply, bodyDigestBytes, describe, SCHEMA_LEVEL } from "@ringwall/rendered";
import * as wire from "@ringwall/wire";

const [folder, workload = "", ...addresses] = process.argv.slice(2);
if (!wire.isWorkloadId(workload)) {
  console.error("usage: node agent.js STATE_DIR WORKLOAD [ADDRESS...]");
  process.exit(2);
}
const policyFile = join(folder, "policy.json");
const context = JSON.parse(readFileSync(join(folder, "keys", "context.json"), "utf8"));
const authenticator = credsAuthenticator(readFileSync(context.creds));
const subjects = wire.subjects(process.env.RINGWALL_PREFIX).agent(authenticator().nkey, workload);
const nats = await connect({
  servers: context.url.split(","),
  authenticator,
  tls: { caFile: context.ca, servername: "ringwall-nats" },
  maxReconnectAttempts: -1,
});

let applied; // The last push that was applied.
let nonce; // The nonce of the last Hello.
let session; // The open session, if there is one.
let lastSession = 0n;
let timer; // Repeats the Hello, or sends heartbeats.

function send(subject, kind, value) {
  const up = create(wire.UpSchema, { session: lastSession, body: { case: kind, value } });
  nats.publish(subject, toBinary(wire.UpSchema, up));
}

function repeat(work, intervalMs) {
  clearInterval(timer);
  timer = setInterval(work, intervalMs);
}

/** Leaves the session, and sends Hello until a gateway answers. */
function sayHello() {
  console.log("waiting for a gateway");
  session = undefined;
  nonce = randomBytes(8).readBigUInt64LE();
  const { epoch, headVersion: appliedVersion, digest, inputs } = applied ?? {};
  const hello = {
    ...{ nonce, lastSession, epoch, appliedVersion, digest, inputs },
    schemaLevel: SCHEMA_LEVEL,
    // The CLI and the console then show "not enforcing", and know that no port is exempt.
    facts: { backend: "file", always_accept: "" },
    inventory: { addresses },
  };
  send(subjects.hello, "hello", hello);
  repeat(() => send(subjects.hello, "hello", hello), 2000 + Math.random() * 2000);
}

function openSession(down, { gateway, heartbeatIntervalMs, state, detail }) {
  lastSession = down.session;
  session = { up: subjects.up(gateway), lastSeq: down.seq, heardMs: performance.now() };
  console.log(`session opened ${state} ${detail}`.trim());
  repeat(() => {
    if (performance.now() - session.heardMs > 3 * heartbeatIntervalMs) return sayHello();
    const { epoch, headVersion: version, digest } = applied ?? {};
    send(session.up, "heartbeat", { epoch, version, digest, lastSeq: session.lastSeq });
  }, heartbeatIntervalMs);
}

function receive(down) {
  const { case: kind, value } = down.body;
  if (kind === "helloAck") {
    if (value.nonce === nonce && down.session > lastSession) openSession(down, value);
    return;
  }
  if (session === undefined || down.session !== lastSession) return;
  session.heardMs = performance.now();
  if (kind === "directive") {
    if (value.kind === wire.DirectiveKind.RECONNECT) sayHello();
    if (value.kind === wire.DirectiveKind.REENROL) console.log(`session ended: ${value.reason}`);
  } else if (kind === "pulse") {
    if (value.lastSeq > session.lastSeq) sayHello();
  } else if (down.seq > session.lastSeq + 1n) {
    sayHello();
  } else if (down.seq > session.lastSeq) {
    session.lastSeq = down.seq;
    if (kind === "chunk" && value.index + 1 < value.count) return;
    const { status, detail } = handlePush(down);
    const { epoch, headVersion: version, digest, seq } = down;
    send(session.up, "ack", { epoch, version, digest, seq, status, detail });
    const changes = kind === "delta" ? value.changes.map(describe).join("; ") : undefined;
    const { localName } = wire.AckStatusSchema.value[status];
    const outcome = [localName, detail ?? changes].filter(Boolean).join(": ");
    console.log(`${kind} for version ${version} ${outcome}`);
  }
}

/** Applies a push, and returns the status and detail of its acknowledgement. */
function handlePush(down) {
  const { APPLIED, REFUSED, OUT_OF_STEP } = wire.AckStatus;
  const { case: kind, value } = down.body;
  if (kind !== "snapshot" && kind !== "delta") {
    return { status: REFUSED, detail: "this example takes only policies that fit in one message" };
  }
  try {
    if (applied !== undefined && isStale(down)) throw new Error("the push is stale");
    // `apply` throws if the file does not hold the version that the delta starts from.
    const policy = kind === "snapshot" ? value : apply(readPolicy(), value);
    if (policy.version !== down.headVersion || !isSame(bodyDigestBytes(policy), down.digest)) {
      throw new Error("the result does not have the version and digest of the push");
    }
    if (policy.mode === wire.EnforcementMode.ENFORCED) {
      return { status: REFUSED, detail: "this example agent cannot enforce" };
    }
    // A real agent would install the policy in its firewall here.
    writeFileSync(policyFile, toJsonString(wire.WorkloadPolicySchema, policy, { prettySpaces: 2 }));
    applied = down;
    return { status: APPLIED };
  } catch (error) {
    return { status: OUT_OF_STEP, detail: error.message };
  }
}

/** True if a push would take this agent back to older state. */
function isStale({ inputs, epoch, headVersion, digest }) {
  const had = applied.inputs;
  if (inputs.generation < had.generation) return true;
  if (inputs.generation === had.generation) {
    if (inputs.configSequence < had.configSequence) return true;
    if (inputs.registryRevision < had.registryRevision) return true;
  }
  if (epoch !== applied.epoch) return epoch < applied.epoch;
  if (headVersion !== applied.headVersion) return headVersion < applied.headVersion;
  return !isSame(digest, applied.digest);
}

function isSame(a, b) {
  return Buffer.compare(a, b) === 0;
}

function readPolicy() {
  if (!existsSync(policyFile)) return undefined;
  return fromJsonString(wire.WorkloadPolicySchema, readFileSync(policyFile, "utf8"));
}

console.log(`not enforcing: this agent only writes its policy to ${policyFile}`);
const downs = nats.subscribe(subjects.down);
sayHello();
for await (const message of downs) receive(fromBinary(wire.DownSchema, message.data));
throw (await nats.closed()) ?? new Error("the connection to NATS was closed");
