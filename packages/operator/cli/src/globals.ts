import type { ConnectionFlags } from "@ringwall/keys";
import { DEFAULT_NATS_URL } from "@ringwall/keys/default-url";
import { type Command, Option } from "commander";

/** Options that every command takes, before or after its name. */
export interface Globals extends ConnectionFlags {
  /**
   * Name or file of a NATS context, or a folder of keys. If unset, `findContext` picks a default.
   */
  readonly context: string | undefined;
  readonly prefix: string;
  /** Expected environment. If unset, the one that the control plane reports is used. */
  readonly environment: string | undefined;
  readonly json: boolean;
  readonly colour: boolean;
  /** If false, exit with code 4 instead of retrying a connection or a request. */
  readonly retry: boolean;
  /** Set by a command that retries a connection or a request for less time than the others. */
  readonly patienceMs?: number;
}

const CONNECTION_OPTIONS = [
  ["natsUrl", "url", "<url>", `NATS servers (default: the context's, else ${DEFAULT_NATS_URL})`],
  ["natsCreds", "creds", "<file>", "NATS credentials; overrides the context's"],
  ["natsCa", "ca", "<file>", "CA certificate; overrides the context's"],
  ["natsCert", "cert", "<file>", "client certificate, for mutual TLS"],
  ["natsKey", "key", "<file>", "private key of --nats-cert"],
  [
    "natsInboxPrefix",
    "inbox-prefix",
    "<prefix>",
    "prefix of inbox subjects, below _INBOX.<own key>",
  ],
] as const;

/** Returns the `--nats-*` flags that were set, as arguments for another program. */
export function connectionArguments(flags: ConnectionFlags): string[] {
  return CONNECTION_OPTIONS.flatMap(([key, name]) => {
    const value = flags[key];
    return value ? [`--nats-${name}`, value] : [];
  });
}

/** Returns the options for a control plane that this command started: no `--nats-*` flag applies. */
export function localGlobals(globals: Globals, keysFolder: string): Globals {
  const { prefix, environment, json, colour, retry } = globals;
  return { context: keysFolder, prefix, environment, json, colour, retry };
}

/** Adds the global options. Each RINGWALL_* variable applies if its flag is not given. */
export function addGlobalOptions(program: Command): void {
  program.addOption(
    new Option(
      "--context <context>",
      "credentials and server: a NATS context's name or file, or a folder of keys",
    ).env("RINGWALL_CONTEXT"),
  );
  for (const [, name, value, help] of CONNECTION_OPTIONS) {
    const variable = `RINGWALL_NATS_${name.replaceAll("-", "_").toUpperCase()}`;
    program.addOption(new Option(`--nats-${name} ${value}`, help).env(variable));
  }
  program
    .addOption(
      new Option("--prefix <prefix>", "prefix of the control plane's subjects and streams")
        .env("RINGWALL_PREFIX")
        .default("rw"),
    )
    .addOption(
      new Option(
        "--env <environment>",
        "expected environment of the control plane; fail if it differs",
      ).env("RINGWALL_ENVIRONMENT"),
    )
    .option("--json", "write one JSON document, or one per line for streams")
    .option("--no-color", "disable colours (or set NO_COLOR=1)")
    .option("--no-retry", "exit with code 4 instead of retrying a connection or request");
}

/** Reads the global options from any subcommand. */
export function globalsOf(command: Command): Globals {
  const options = command.optsWithGlobals<
    ConnectionFlags & {
      context?: string;
      prefix: string;
      env?: string;
      json?: boolean;
      color: boolean;
      retry: boolean;
    }
  >();
  return {
    context: options.context || undefined,
    ...Object.fromEntries(CONNECTION_OPTIONS.map(([key]) => [key, options[key] || undefined])),
    prefix: options.prefix,
    environment: options.env === "" ? undefined : options.env,
    json: options.json === true,
    colour: options.color,
    retry: options.retry,
  };
}
