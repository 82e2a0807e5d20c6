import { createHash } from "node:crypto";
import { rmSync } from "node:fs";
import { copyFile, mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  type Account,
  type AuthorScope,
  createPerson,
  createUser,
  initKeys,
  KeyPair,
  type Keys,
  keysIn,
  type PersonRole,
  type Root,
  readRoot,
  writeKeys,
  writeLogin,
} from "@ringwall/keys";

/** Name of the key folder that has full permissions in both accounts. */
const EVERYTHING = "everything";
const SIGNERS = "signers.json";
const LIFE_MS = 86_400_000;
const VARIABLE = "RINGWALL_TEST_KEYS";

const AGENT = KeyPair.create("user", createHash("sha256").update("agents of tests").digest());

/** The default public key of agents in tests. */
export const AGENT_KEY = AGENT.publicKey;

let made: Promise<string> | undefined;

/**
 * Returns the key folder that all test servers of this process and its children trust, laid out as
 * by `ringwall keys init`. It is created once and deleted when the process exits.
 */
export function testKeys(): Promise<string> {
  const inherited = process.env[VARIABLE];
  made ??= inherited === undefined ? makeKeys() : Promise.resolve(inherited);
  return made;
}

/** Returns `connectBus` arguments with full permissions for the test server at `url`. */
export async function accessTo(
  url: string,
  account: "control" | "agents" = "control",
): Promise<{ readonly url: string; readonly keys: Keys }> {
  return { url, keys: keysIn(join(await testKeys(), EVERYTHING), account) };
}

/** Creates an operator with a role, like `ringwall operator add`. Returns the --context folder. */
export async function createTestPerson(
  url: string,
  name: string,
  role: PersonRole,
  scope?: AuthorScope,
): Promise<string> {
  const directory = await testKeys();
  const root = await readRoot(directory);
  if (root === undefined) throw new Error("the test keys have no root");
  const nowMs = Date.now();
  const person = createPerson(root, "rw", { name, role, scope, nowMs, endsMs: nowMs + LIFE_MS });
  const folder = join(directory, "people", `${name}-${role}`);
  const login = { ...person, authority: root.authority.certificate };
  await writeLogin(folder, "control", login, url);
  return folder;
}

async function makeKeys(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), "ringwall-keys-"));
  process.once("exit", () => rmSync(directory, { recursive: true, force: true }));
  const options = { prefix: "rw", url: "nats://127.0.0.1", nowMs: Date.now() };
  const root = withTester(await initKeys(directory, { ...options, routeHosts: ["127.0.0.1"] }));
  await writeKeys(directory, root, options);
  for (const { control, agents } of root.planes.values()) {
    for (const [name, account] of Object.entries({ control, agents })) {
      const signer = account.signers.at(-1)?.key ?? account.key;
      const own = account === agents ? { key: AGENT } : {};
      const parts = { name: "test", nowMs: options.nowMs, ...own };
      const user = createUser(account.key.publicKey, signer, parts);
      const login = { ...user, authority: root.authority.certificate };
      const home = name === "control" ? "control" : "agents";
      await writeLogin(join(directory, EVERYTHING), home, login, options.url);
    }
  }
  await copyFile(join(directory, "registrar", SIGNERS), join(directory, EVERYTHING, SIGNERS));
  process.env[VARIABLE] = directory;
  return directory;
}

/** Adds a role with full permissions to each account. */
function withTester(root: Root): Root {
  const permissions = { publish: [">"], subscribe: [">"] };
  const add = (account: Account): Account => {
    const tester = { role: "test", key: KeyPair.create("account"), permissions };
    return { ...account, signers: [...account.signers, tester] };
  };
  const planes = [...root.planes].map(
    ([prefix, { control, agents }]) =>
      [prefix, { control: add(control), agents: add(agents) }] as const,
  );
  return { ...root, planes: new Map(planes) };
}
