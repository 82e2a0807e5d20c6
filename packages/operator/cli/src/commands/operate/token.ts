import { setTimeout as delay } from "node:timers/promises";
import { OperatorError } from "@ringwall/basics";
import { readPrefixes, timeText, unwrapResponse } from "@ringwall/client";
import { type TokenRecord, tokenState, usesOf } from "@ringwall/wire";
import { Command, Option } from "commander";
import { parseClusterUrl } from "../../connection/cluster-url.ts";
import { findContext } from "../../connection/context.ts";
import { readServiceList, serviceListText } from "../../input/service-list.ts";
import { labelText } from "../../output/labels.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { readLabelChanges } from "../change/label.ts";
import { readDuration, readPositive } from "../shared/options.ts";
import { createToken } from "./create-token.ts";

interface CreateOptions {
  readonly namespace?: string;
  readonly labels: readonly string[];
  readonly id?: string;
  readonly ids: readonly string[];
  readonly uses: number;
  readonly serviceAccount?: string;
  readonly expires: number;
  readonly subnets: readonly string[];
  readonly services?: readonly string[];
  readonly agentsUrl?: string;
  readonly replace?: true;
  readonly disposable?: true;
}

export const KEY_PREFIX_LENGTH = 12;
const STARTUP_WAIT_MS = 30_000;
const POLL_INTERVAL_MS = 250;

/** `ringwall token create|list|revoke`. */
export function tokenCommand(context: CommandContext): Command {
  const token = new Command();
  token
    .command("create")
    .summary("create a join token and print it")
    .description(
      "Creates a join token and prints it as one line for `ringwall agent join`. Anyone who " +
        "has the token can join a host until the token is used up or expires.",
    )
    .option("--namespace <name>", "namespace whose services the hosts may serve; needs --services")
    .option(
      "--services <services...>",
      "the only services that the hosts may serve: shop/api, 'shop/*' or none",
    )
    .option("--labels <labels...>", "key=value labels to give the workloads that join", [])
    .option("--id <id>", "single workload id; can take over a workload that has no agent")
    .option("--ids <patterns...>", "workload ids; a pattern with * admits only new workloads", [])
    .option("--replace", "let a new machine take over an exact id from a host that has joined")
    .option("--disposable", "remove the hosts when they shut down, or when their lease expires")
    .addOption(
      new Option("--uses <count>", "number of hosts that may join with the token")
        .default(1)
        .argParser(readPositive),
    )
    .addOption(
      new Option("--expires <time>", "time until the token expires: 30m, 24h, 7d")
        .default(readDuration("24h"), "24h")
        .argParser(readDuration),
    )
    .addOption(
      new Option(
        "--service-account <account>",
        "<namespace>/<name>: only its Kubernetes pods may join, any number, each for its own node",
      ).conflicts(["id", "uses", "replace", "disposable"]),
    )
    .option("--subnets <subnets...>", "subnets that must contain the hosts' addresses", [])
    .option("--agents-url <url>", "NATS URL for the hosts (default: the context's)")
    .action((options: CreateOptions, command: Command) =>
      withSession(context, command, (session) => create(session, options)),
    );
  token
    .command("list")
    .summary("list join tokens")
    .action((_options: unknown, command: Command) => withSession(context, command, list));
  token
    .command("revoke")
    .summary("revoke a join token; joined hosts stay")
    .description(
      "Revokes a join token. The hosts that have joined with it stay, but a disposable one can no " +
        "longer return after a reboot or a long outage.",
    )
    .argument("<key>", "public key of the token, or its first characters")
    .action((key: string, _options: unknown, command: Command) =>
      withSession(context, command, (session) => revoke(session, key)),
    );
  return token;
}

async function create(session: Session, options: CreateOptions): Promise<void> {
  const { globals, out } = session;
  const ids = [...(options.id === undefined ? [] : [options.id]), ...options.ids];
  if (ids.length === 0) {
    throw new OperatorError("usage", "specify which hosts may join: --id web-1, or --ids 'web-*'");
  }
  const { set, remove } = readLabelChanges(options.labels);
  if (remove.length > 0) {
    throw new OperatorError("usage", "a join token cannot remove labels with key-", {
      hint: "list only the labels that the hosts get, as key=value",
    });
  }
  const patterns = options.services && readServiceList(options.services);
  if (patterns === "any") {
    throw new OperatorError("usage", "a join token cannot remove a list of services", {
      hint: "omit --services, or run `ringwall workload admit ID --services any`",
    });
  }
  const { url, keys } = findContext(globals);
  if (parseClusterUrl(options.agentsUrl ?? url) !== undefined) {
    throw new OperatorError("usage", "agents cannot reach NATS through your kubeconfig", {
      hint: "give the address that they use with --agents-url nats://HOST:PORT",
    });
  }
  if (globals.retry) await waitForRegistrar(session);
  const text = await createToken(
    await session.operator(),
    {
      namespace: options.namespace ?? "",
      labels: set,
      ids,
      replaces: options.replace === true,
      disposable: options.disposable === true,
      uses: options.serviceAccount === undefined ? options.uses : 0,
      serviceAccount: options.serviceAccount ?? "",
      expiresUnixMs: BigInt(Date.now() + options.expires),
      subnets: options.subnets.flatMap(readPrefixes),
      ...(patterns && { allowedServices: { patterns } }),
    },
    { url: options.agentsUrl ?? url, prefix: globals.prefix, authority: keys().authority },
  );
  out.result({ join: text }, () => [text]);
}

/** Waits for a control plane that is still starting, as it is right after its installation. */
async function waitForRegistrar(session: Session): Promise<void> {
  const operator = await session.operator();
  const deadline = Date.now() + STARTUP_WAIT_MS;
  for (let attempt = 0; Date.now() < deadline; attempt++) {
    try {
      unwrapResponse("token.list", await operator.call("token.list", {}));
      return;
    } catch (error) {
      // The request that follows reports any other failure.
      if (!(error instanceof OperatorError) || error.code !== "transport") return;
    }
    if (attempt === 0) session.out.note("waiting for the control plane to start");
    await delay(POLL_INTERVAL_MS);
  }
}

async function list(session: Session): Promise<void> {
  const { out } = session;
  const tokens = await readTokens(session);
  const document = tokens.map((token) => ({
    key: token.key,
    ids: token.ids,
    namespace: token.namespace,
    labels: token.labels,
    subnets: token.subnets,
    ...(token.allowedServices && { allowedServices: token.allowedServices.patterns }),
    uses: token.uses,
    serviceAccount: token.serviceAccount,
    ...(token.replaces && { replaces: true }),
    ...(token.disposable && { disposable: true }),
    used: usesOf(token),
    state: tokenState(token, Date.now()),
    expiresAt: new Date(Number(token.expiresUnixMs)).toISOString(),
  }));
  type Row = (typeof document)[number];
  const services = {
    title: "SERVICES",
    cell: (row: Row) => serviceListText(row.allowedServices),
    flexible: true,
  };
  out.result({ tokens: document }, () =>
    document.length === 0
      ? ["no join token; `ringwall token create` makes one"]
      : out.table<Row>(
          [
            { title: "TOKEN", cell: (row) => row.key.slice(0, KEY_PREFIX_LENGTH) },
            { title: "IDS", cell: idsText, flexible: true },
            { title: "LABELS", cell: (row) => labelText(row.labels), flexible: true },
            ...(document.some((row) => row.allowedServices) ? [services] : []),
            { title: "USED", cell: usedText, align: "right" },
            { title: "STATE", cell: (row) => row.state },
            { title: "UNTIL", cell: (row) => timeText(row.expiresAt) },
          ],
          document,
        ),
  );
}

async function revoke(session: Session, keyPrefix: string): Promise<void> {
  const found = (await readTokens(session)).filter(({ key }) => key.startsWith(keyPrefix));
  const [token, another] = found;
  if (token === undefined || another !== undefined) {
    const what = token === undefined ? "no join token begins" : `${found.length} join tokens begin`;
    throw new OperatorError("refused", `${what} with ${keyPrefix}`, {
      hint: "`ringwall token list`",
    });
  }
  const operator = await session.operator();
  unwrapResponse(
    "token.revoke",
    await operator.call("token.revoke", {
      key: token.key,
    }),
  );
  session.out.result({ key: token.key, revoked: true }, () => [`revoked ${token.key}`]);
}

async function readTokens(session: Session): Promise<readonly TokenRecord[]> {
  const operator = await session.operator();
  const answer = unwrapResponse("token.list", await operator.call("token.list", {}));
  return answer.tokens;
}

function usedText({ used, uses }: { readonly used: number; readonly uses: number }): string {
  return uses === 0 ? "by pods" : `${used}/${uses}`;
}

function idsText(row: { ids: string[]; replaces?: boolean; disposable?: boolean }): string {
  const kinds = [row.replaces && "(replaces)", row.disposable && "(disposable)"];
  return [...row.ids, ...kinds].filter(Boolean).join(" ");
}
