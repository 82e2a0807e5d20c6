import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parseAlwaysAccept, parseAnnotations, parseFleetFile } from "@ringwall/agent";
import { AgentError } from "@ringwall/basics";
import {
  DEFAULT_PORT,
  EndpointError,
  PORTS_ANNOTATION,
  portProtocols,
  ports,
} from "@ringwall/endpointmeta";
import {
  accountToken,
  createUser,
  formatCredentials,
  formatJoinToken,
  KeyPair,
  KeysError,
  parseCredentials,
  parseJoinToken,
  RequestAuthenticator,
  readToken,
  roles,
  signRequest,
} from "@ringwall/keys";
import { admitTree, readTree } from "@ringwall/policy";
import { podTokenFault } from "@ringwall/registrar";
import { ClusterServer } from "@ringwall/testkit";
import { ROOT } from "../../support/plane/paths.ts";

/** A fuzz target: a parser of untrusted text, with valid samples to mutate. */
export interface Reader {
  readonly name: string;
  readonly samples: readonly string[];
  /** Parses the text. May throw only an instance of `expects`. */
  readonly read: (text: string) => unknown;
  readonly expects: new (...args: never[]) => Error;
}

const ACCOUNT = KeyPair.create("account");
const SYSTEM = KeyPair.create("account").publicKey;
const SIGNED = { role: "author", key: KeyPair.create("account"), permissions: roles("rw").author };
const CONTROL = accountToken(
  KeyPair.create("operator"),
  { name: "rw", key: ACCOUNT, storageBytes: 0, signers: [SIGNED], revoked: {} },
  SYSTEM,
  Date.now(),
);
const USER = createUser(ACCOUNT.publicKey, SIGNED.key, { name: "fuzz", nowMs: Date.now() });
const LOGIN = { ...USER, authority: "-----BEGIN CERTIFICATE-----" };
const REQUEST = { subject: "rw.api.config.commit", payload: new Uint8Array(9), atMs: Date.now() };
/** The `expects` of parsers that must never throw, because they return errors as results. */
class Nothing extends Error {}

/** All parsers of untrusted text. Protobuf messages are fuzzed in bus.ts. */
export const READERS: readonly Reader[] = [
  {
    name: "join lines",
    samples: [formatJoinToken({ url: "nats://127.0.0.1", prefix: "rw", login: LOGIN })],
    read: parseJoinToken,
    expects: KeysError,
  },
  {
    name: "credentials",
    samples: [formatCredentials(USER)],
    read: parseCredentials,
    expects: KeysError,
  },
  {
    name: "tokens",
    samples: [USER.token],
    read: (text) => readToken(text, Date.now()),
    expects: KeysError,
  },
  {
    name: "signatures of requests",
    samples: [signRequest(USER, REQUEST)],
    read: (text) => new RequestAuthenticator(CONTROL, Date.now()).authenticate(text, REQUEST),
    expects: KeysError,
  },
  {
    name: "tokens of pods",
    samples: [new ClusterServer().tokens.issue({ namespace: "a", account: "b", pod: "c" })],
    read: (text) => podTokenFault(text, Date.now()),
    expects: Nothing,
  },
  {
    name: "declared documents",
    samples: documents(join(ROOT, "examples", "shop")),
    read: (text) =>
      admitTree(readTree([{ layer: "core", path: "policy/ruleset/a/ruleset.yaml", text }])),
    expects: Nothing,
  },
  {
    name: "endpoint annotations",
    samples: ["8080=h2,9100=tcp,9200-9300=udp", "443", "5432=postgres"],
    read: (text) => {
      const annotations = { [PORTS_ANNOTATION]: text };
      return [ports(annotations, DEFAULT_PORT), portProtocols(annotations)];
    },
    expects: EndpointError,
  },
  {
    name: "annotation files",
    samples: [
      '{"endpoint.aether.io/port":"443"}',
      "endpoint.aether.io/port=443\n# none\n",
      '{"shop/a":{"b":"1"}}',
      "[shop/a]\nb=1\n[shop/c]\n",
    ],
    read: parseAnnotations,
    expects: AgentError,
  },
  {
    name: "estate files",
    samples: ['[{"workload":"a","services":["shop/a"],"addresses":["10.0.0.1"]}]'],
    read: parseFleetFile,
    expects: AgentError,
  },
  {
    name: "ports that stay open",
    samples: ["tcp/22,udp/53", "tcp/22\n10.0.0.0/8 tcp/443\n"],
    read: parseAlwaysAccept,
    expects: AgentError,
  },
];

function documents(directory: string): string[] {
  return readdirSync(directory, { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".yaml"))
    .map((path) => readFileSync(join(directory, path), "utf8"));
}
