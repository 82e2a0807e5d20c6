import { join, resolve } from "node:path";
import { OperatorError } from "@ringwall/basics";
import { count, timeText } from "@ringwall/client";
import {
  type AuthorScope,
  contextFile,
  createPerson,
  isKeysDirectory,
  isPublicKey,
  listPeople,
  PERSON_ROLES,
  type Root,
  readContext,
  recordPerson,
  SCOPED_AUTHOR,
  withRevokedUser,
  writeKeys,
  writeLogin,
} from "@ringwall/keys";
import { Command, Option } from "commander";
import { distributeAccounts } from "../../connection/distribute-accounts.ts";
import { readAuthorScope, type ScopeOptions } from "../../input/author-scope.ts";
import { withKeyErrors } from "../../input/key-errors.ts";
import { defaultKeysDirectories, notKeysDirectory, requireRoot } from "../../input/root-keys.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { readDuration } from "../shared/options.ts";

interface KeysOption {
  readonly keys?: string;
}

interface AddOptions extends KeysOption, ScopeOptions {
  /** Lifetime in milliseconds. */
  readonly expires: number;
  readonly out?: string;
}

const DAY_MS = 86_400_000;

/** `ringwall operator add|list|revoke`. */
export function operatorCommand(context: CommandContext): Command {
  const operator = new Command().description("Manages the users of this control plane.");
  const keys = () =>
    new Option(
      "--keys <directory>",
      "keys directory (default: ./keys, or else the one of `ringwall server init`)",
    );
  operator
    .command("add")
    .summary("create credentials for a person")
    .description(
      "Writes a folder with a person's credentials and a NATS context, for --context or " +
        "RINGWALL_CONTEXT. `nats --context` takes the same context file. Needs the root keys.",
    )
    .argument("<name>", "the person's name, as the history will show it")
    .addOption(
      new Option("--role <role>", "the person's role").choices([...PERSON_ROLES]).default("viewer"),
    )
    .option("--scope <selector>", "limit an author to the rules of these workloads: team=search")
    .option("--namespaces <names...>", "with --scope, the namespaces whose services it may route")
    .addOption(
      new Option("--expires <time>", "time until the credentials expire: 12h, 30d")
        .default(90 * DAY_MS, "90d")
        .argParser(readDuration),
    )
    .addOption(keys())
    .option("--out <folder>", "folder to write (default: the name)")
    .action((name: string, options: AddOptions, command: Command) =>
      withSession(context, command, (session) => withKeyErrors(() => add(session, name, options))),
    );
  operator
    .command("list")
    .summary("list the credentials issued to people")
    .description("Lists the credentials recorded in the keys directory. Needs no root keys.")
    .addOption(keys())
    .action((options: KeysOption, command: Command) =>
      withSession(context, command, (session) =>
        withKeyErrors(() => list(session, resolveKeysDirectory(options))),
      ),
    );
  operator
    .command("revoke")
    .summary("revoke the credentials of a person or a service immediately")
    .description(
      "Revokes a key on every NATS server, and in the servers' folders. Needs the root keys. Exits " +
        "with 7 if a server does not confirm it.",
    )
    .argument("<key>", "public key, from `ringwall operator list`")
    .addOption(keys())
    .action((key: string, options: KeysOption, command: Command) =>
      withSession(context, command, (session) =>
        withKeyErrors(() => revoke(session, key, resolveKeysDirectory(options))),
      ),
    );
  return operator;
}

function resolveKeysDirectory({ keys }: KeysOption): string {
  return keys ?? defaultKeysDirectories()[0] ?? "keys";
}

async function add(session: Session, name: string, options: AddOptions): Promise<void> {
  if (!/^[\w@.-]{1,64}$/.test(name)) {
    throw new OperatorError(
      "usage",
      `"${name}" is not a valid name: 1 to 64 letters, digits and @ . _ -`,
    );
  }
  const { out, globals } = session;
  const { role, expires } = options;
  const scope = readAuthorScope(options);
  const keys = resolveKeysDirectory(options);
  const root = await requireRoot(keys);
  const { url } = readContext(contextFile(join(keys, "admin")));
  if (scope !== undefined) requireScopedRole(root, globals.prefix, keys, url);
  const nowMs = Date.now();
  const person = createPerson(root, globals.prefix, {
    name,
    role,
    scope,
    nowMs,
    endsMs: nowMs + expires,
  });
  const folder = resolve(options.out ?? name);
  const login = { ...person, authority: root.authority.certificate };
  // Record first, so that no usable credentials are missing from the list.
  await recordPerson(keys, { role, token: person.token });
  await writeLogin(folder, "control", login, globals.natsUrl ?? url);
  const days = expires / DAY_MS;
  const lifetime = Number.isInteger(days)
    ? `for ${count(days, "day")}`
    : `until ${timeText(new Date(nowMs + expires).toISOString())} (UTC)`;
  const document = { name, role, scope, days, key: person.key.publicKey, folder };
  out.result(document, () => [
    `${name} is ${role} ${lifetime}; hand over ${folder}, which is secret`,
    ...scopeLines(scope),
    `to use it: ringwall --context ${options.out === undefined ? name : folder} status`,
  ]);
}

/** Throws OperatorError `refused` if the keys are from a release that had no scopes. */
function requireScopedRole(root: Root, prefix: string, keys: string, url: string): void {
  const signers = root.planes.get(prefix)?.control.signers;
  if (signers === undefined || signers.some(({ role }) => role === SCOPED_AUTHOR)) return;
  throw new OperatorError("refused", "these keys are from a release without scopes", {
    lines: [`ringwall keys init ${keys} --url ${url}`, `ringwall keys apply ${keys}`],
    hint: "run these commands, which keep the existing keys, and try again",
  });
}

function scopeLines(scope: AuthorScope | undefined): string[] {
  if (scope === undefined) return [];
  const { selector, namespaces } = scope;
  const routed = namespaces.length === 0 ? [] : [`  namespaces: ${namespaces.join(", ")}`];
  return [`  scope: ${selector}`, ...routed];
}

async function revoke(session: Session, key: string, keys: string): Promise<void> {
  if (!isPublicKey("user", key))
    throw new OperatorError("usage", `"${key}" is not a user's public key`);
  const nowMs = Date.now();
  const root = withRevokedUser(await requireRoot(keys), session.globals.prefix, key, nowMs);
  const url = session.globals.natsUrl ?? readContext(contextFile(join(keys, "admin"))).url;
  await writeKeys(keys, root, { url, nowMs });
  const { confirmed } = await distributeAccounts(session, { directory: keys, root, url });
  session.out.result({ key, revoked: true, servers: confirmed }, () => [`${key} is revoked`]);
}

async function list({ out, globals }: Session, keys: string): Promise<void> {
  if (!isKeysDirectory(keys)) throw notKeysDirectory(keys);
  const { people, unreadable } = await listPeople(keys, globals.prefix, Date.now());
  if (unreadable > 0) out.warn(`skipped unreadable records in ${keys}: ${unreadable}`);
  const operators = people.map(({ expiresMs, ...person }) => ({
    ...person,
    expiresAt: expiresMs === undefined ? null : new Date(expiresMs).toISOString(),
  }));
  // `operator revoke` needs the whole key, which leaves no room for columns beside it.
  out.result({ operators }, () =>
    operators.flatMap(({ name, role, scope, state, expiresAt, key }) => [
      `${name}: ${role}, ${state}${expiresAt === null ? "" : `, expiry ${expiresAt.slice(0, 10)}`}`,
      ...scopeLines(scope),
      `  ${out.paint.dim(key)}`,
    ]),
  );
}
