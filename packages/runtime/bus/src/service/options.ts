import { randomBytes } from "node:crypto";
import { parseArgs } from "node:util";
import { messageOf } from "@ringwall/basics";
import { DEFAULT_NATS_URL } from "@ringwall/keys";
import { DEFAULT_PREFIX } from "@ringwall/streams";
import { BusError } from "../errors.ts";
import {
  count,
  kebab,
  type OwnOptions,
  type OwnValues,
  ownOptions,
  parseOptions,
  text,
  word,
} from "./own-options.ts";

type Common = Omit<OwnValues<typeof COMMON>, "env" | "httpPort" | "natsMonitorUrl" | "replicas">;

/** A service's parsed options: the common ones, and its own. */
export interface ServiceOptions<Own extends object = object> extends Common {
  readonly environment: string;
  /** Port of /livez, /readyz and /metrics; undefined disables them. */
  readonly httpPort: number | undefined;
  /** The least replica count of new streams; undefined leaves it to `chooseReplicas`. */
  readonly replicas: number | undefined;
  readonly failFast: boolean;
  /** The NATS server's monitoring URL; undefined disables the checks that need it. */
  readonly monitorUrl: string | undefined;
  /** Values of the service's own options. */
  readonly own: Own;
  /** The process environment, for telemetry. */
  readonly processEnvironment: Readonly<Record<string, string | undefined>>;
}

const PORT = count(0, { most: 65_535 }, "port of /livez, /readyz and /metrics");
const REPLICAS = count(
  1,
  { least: 1, most: 5 },
  "replicas of new streams (default: 3 in a cluster)",
);

const COMMON = ownOptions("RINGWALL_", {
  natsUrl: text("", `NATS servers (default: those in --keys, else ${DEFAULT_NATS_URL})`),
  prefix: word(DEFAULT_PREFIX, 16, "prefix of all subjects and stream names"),
  env: {
    ...word("prod", 32, "environment that this control plane serves"),
    variable: "RINGWALL_ENVIRONMENT",
  },
  httpPort: {
    ...PORT,
    default: "",
    read: (given: string) => (given === "" ? "none" : PORT.read(given)),
  },
  httpHost: text("127.0.0.1", "listen address for --http-port; :: is every address"),
  instance: {
    default: "",
    help: "id of this instance (default: random)",
    allowed: "1 to 32 of [a-z0-9_-]",
    read: (given: string) => (/^[a-z0-9_-]{0,32}$/.test(given) ? given : undefined),
  },
  replicas: {
    ...REPLICAS,
    default: "",
    read: (given: string) => (given === "" ? "auto" : REPLICAS.read(given)),
  },
  keys: text("", "key folder, from `ringwall keys init`"),
  natsCreds: text("", "NATS credentials file; overrides the one in --keys"),
  natsCa: text("", "CA certificate file; overrides the one in --keys"),
  natsCert: text("", "client certificate file, for mutual TLS"),
  natsKey: text("", "private key file of --nats-cert"),
  natsInboxPrefix: text("", "prefix of inbox subjects, below _INBOX.<own key>"),
  natsMonitorUrl: text("", "NATS monitoring URL, for storage checks"),
});

/**
 * Parses a service's options. Flags override environment variables, which override defaults. Throws
 * BusError `invalid-option`, naming the option, its value and the allowed values.
 */
export function serviceOptions<Own extends object = object>(
  argv: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
  own = {} as OwnOptions<Own>, // By default, a service has no options of its own.
): ServiceOptions<Own> {
  const flags = parse(argv, own);
  const { env, httpPort, natsMonitorUrl, replicas, ...common } = parseOptions(
    COMMON,
    flags,
    environment,
  );
  return {
    ...common,
    environment: env,
    instance: common.instance || randomBytes(4).toString("hex"),
    httpPort: httpPort === "none" ? undefined : httpPort,
    replicas: replicas === "auto" ? undefined : replicas,
    failFast: flags["fail-fast"] === true || environment.RINGWALL_FAIL_FAST === "true",
    monitorUrl: natsMonitorUrl || undefined,
    own: parseOptions(own, flags, environment),
    processEnvironment: environment,
  };
}

/** Returns a service's `--help` text. */
export function optionsHelp<Own extends object>(service: string, own: OwnOptions<Own>): string {
  const lines = Object.entries({ ...COMMON, ...own }).map(([key, option]) => {
    const fallback = option.default === "" ? "" : ` (default ${option.default})`;
    return `  --${kebab(key).padEnd(22)} ${option.help}${fallback} [${option.variable}]`;
  });
  return [
    `usage: ${service} [options]`,
    ...lines,
    "  --fail-fast              exit if NATS is unreachable at startup [RINGWALL_FAIL_FAST=true]",
    "  --help                   show this help",
    "",
  ].join("\n");
}

function parse(argv: readonly string[], own: object): Readonly<Record<string, unknown>> {
  const texts = Object.keys({ ...COMMON, ...own }).map((key) => [kebab(key), { type: "string" }]);
  const options = { ...Object.fromEntries(texts), "fail-fast": { type: "boolean" } };
  try {
    return parseArgs({ args: [...argv], options }).values;
  } catch (error) {
    throw new BusError("invalid-option", messageOf(error));
  }
}
