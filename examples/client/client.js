// A client that lists workloads and commits, and makes a commit.
// docs/contributing/protocol.md describes the requests.
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { connect, credsAuthenticator, headers, nkeys } from "@nats-io/transport-node";
import { AUTH_HEADER, answerOf, Layer, requestBytes, subjects } from "@ringwall/wire";
import { parseCredentialsFile, signRequest } from "@ringwall/wire/node";

const COMMANDS = { workloads: listWorkloads, commits: listCommits, allow: allowSsh };
const [folder, command, ...cidrs] = process.argv.slice(2);
if (!Object.hasOwn(COMMANDS, command) || (command === "allow") !== cidrs.length > 0) {
  console.error("usage: node client.js KEYS_DIR workloads | commits | allow CIDR...");
  process.exit(2);
}
const context = JSON.parse(readFileSync(join(folder, "context.json"), "utf8"));
const creds = readFileSync(context.creds);
const { token, seed } = parseCredentialsFile(creds.toString());
const key = nkeys.fromSeed(Buffer.from(seed));
const nats = await connect({
  servers: context.url.split(","),
  authenticator: credsAuthenticator(creds),
  tls: { caFile: context.ca, servername: "ringwall-nats" },
  inboxPrefix: `_INBOX.${key.getPublicKey()}`,
});

/** Sends a signed request and returns the response. Only changes need the signature. */
async function call(operation, request) {
  const subject = subjects(process.env.RINGWALL_PREFIX).api(operation);
  const payload = requestBytes(operation, request);
  const auth = headers();
  auth.set(AUTH_HEADER, signRequest({ token, key }, { subject, payload, atMs: Date.now() }));
  const reply = await nats.request(subject, payload, { headers: auth, timeout: 30_000 });
  const response = answerOf(operation, reply.data);
  const error = response.result?.case === "error" ? response.result.value : response.error;
  if (error !== undefined) throw new Error(`${operation}: ${error.message} (${error.code})`);
  return response;
}

async function listWorkloads() {
  let page;
  do {
    page = await call("workload.list", { after: page?.workloads.at(-1).id });
    for (const { id, addresses } of page.workloads) console.log(id, ...addresses);
  } while (page.more);
}

async function listCommits() {
  const { commits } = await call("config.commits", { limit: 10 });
  for (const { inputs, author, message } of commits) {
    console.log(`${inputs.configSequence} ${author}: ${message}`);
  }
}

/** Commits a ruleset that lets these prefixes reach port 22 of the workloads with role=example. */
async function allowSsh() {
  const rule = { name: "ssh", peers: cidrs.map((cidr) => ({ cidr })), services: ["ssh"] };
  const ruleset = { kind: "Ruleset", name: "example", scope: "role=example", rules: [rule] };
  const data = Buffer.from(`${JSON.stringify(ruleset, null, 2)}\n`); // JSON is valid YAML.
  const sha256 = createHash("sha256").update(data).digest();
  const path = "policy/ruleset/example/ruleset.yaml";

  const head = await call("config.tree", { limit: 1 });
  await call("config.blob", { sha256, index: 0, count: 1, data });
  const { result } = await call("config.commit", {
    expectedParent: head.commit?.inputs.commitId,
    environment: head.environment,
    message: `Allow SSH from ${cidrs.join(", ")}`,
    puts: [{ layer: Layer.CORE, path, sha256, size: BigInt(data.length) }],
    keepQuarantines: true,
  });
  if (result.case === "conflict") throw new Error("another commit came first; try again");
  if (result.case === "rejected") {
    throw new Error(result.value.findings.map(({ message }) => message).join("\n"));
  }
  const { unchanged, inputs } = result.value;
  console.log(unchanged ? "nothing changed" : `stored commit ${inputs.configSequence}`);
}

try {
  await COMMANDS[command]();
} catch (error) {
  console.error(error.message);
  process.exitCode = 1;
} finally {
  await nats.close();
}
