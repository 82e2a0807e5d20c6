import { join, resolve } from "node:path";
import { messageOf, OperatorError, systemCode } from "@ringwall/basics";
import { BusError, copyStreams } from "@ringwall/bus/client";
import { count } from "@ringwall/client";
import {
  accountDirectory,
  listDirectory,
  listStreams,
  migrateStore,
  readControlAccount,
} from "@ringwall/server-setup";
import { Command, Option } from "commander";
import { connectOperator } from "../../connection/bus-operator.ts";
import { withKeyErrors } from "../../input/key-errors.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";

interface MigrateOptions {
  readonly store?: string;
  readonly keys?: string;
  readonly from?: string;
  readonly dryRun?: boolean;
  readonly assumeStopped?: boolean;
}

/** `ringwall migrate`. */
export function migrateCommand(context: CommandContext): Command {
  return new Command()
    .description(
      "Converts a store from format 1 (no keys) to the current format. For a single server, stop " +
        "it and pass --store and --keys. For a cluster, copy the streams to a new cluster with " +
        "--from and an admin's --context. Nothing is deleted, and you can repeat the command.",
    )
    .option("--store <dir>", "store_dir of the stopped nats-server")
    .option("--keys <dir>", "the server's keys, from `ringwall keys init`")
    .option("--assume-stopped", "ignore running servers whose store can't be determined")
    .addOption(
      new Option("--from <url>", "running NATS to copy from, as nats://user:password@host:4222")
        .env("RINGWALL_MIGRATE_FROM")
        .conflicts(["store", "keys", "assumeStopped"]),
    )
    .option("--dry-run", "only check, and show what would be migrated")
    .action((options: MigrateOptions, command: Command) =>
      withSession(context, command, (session) => migrate(session, options)),
    );
}

async function migrate(session: Session, options: MigrateOptions): Promise<void> {
  const { store, keys, from } = options;
  if (from !== undefined) return copy(session, from, options.dryRun === true);
  if (store === undefined || keys === undefined) {
    throw new OperatorError(
      "usage",
      "pass --store and --keys for one server, or --from for a cluster",
    );
  }
  try {
    await withKeyErrors(() => move(session, resolve(store), keys, options));
  } catch (error) {
    if (error instanceof OperatorError || systemCode(error) === undefined) throw error;
    const denied = ["EACCES", "EPERM"].includes(systemCode(error) ?? "");
    throw new OperatorError(denied ? "denied" : "refused", messageOf(error), {
      hint: denied
        ? "run this command as root or as the owner of the store"
        : "no data was lost; fix the cause and run this command again",
    });
  }
}

async function move(session: Session, store: string, keys: string, options: MigrateOptions) {
  const { prefix } = session.globals;
  const dryRun = options.dryRun === true;
  const account = await readControlAccount(keys, prefix);
  const assumeStopped = options.assumeStopped === true;
  const migration = { store, prefix, account, dryRun, assumeStopped };
  const { streams, setAside } = await migrateStore(migration);
  if (streams.length === 0) await checkCurrent(store, account, prefix);
  session.out.result({ dryRun, streams, setAside }, () => [
    ...describe(streams, dryRun),
    ...(setAside === null
      ? []
      : [
          `existing format 2 streams hold no configuration and ${dryRun ? "would be" : "were"} moved to`,
          `  ${setAside}`,
        ]),
  ]);
}

/** A wrong path, prefix or set of keys must not look like a store that is up to date. */
async function checkCurrent(store: string, account: string, prefix: string): Promise<void> {
  const holders: string[] = [];
  for (const name of await listDirectory(join(store, "jetstream"))) {
    const streams = await listStreams(join(accountDirectory(store, name), "streams"), prefix);
    if (streams.length > 0) holders.push(name);
  }
  if (holders.includes(account)) return;
  if (holders.length === 0) {
    throw new OperatorError("usage", `${store} has no streams with the prefix "${prefix}"`, {
      hint: "pass the store_dir from nats.conf, which contains the folder jetstream",
    });
  }
  throw new OperatorError(
    "refused",
    "the streams belong to an account that these keys don't have",
    {
      lines: holders,
      hint: "pass that account's keys, or copy the streams with --from",
    },
  );
}

async function copy(session: Session, from: string, dryRun: boolean): Promise<void> {
  await using operator = await connectOperator(session.globals, session.out, session.interrupted);
  const { copied } = await copyStreams(operator.bus, { from, dryRun }).catch((error: unknown) => {
    throw copyFailure(error);
  });
  const streams = [...copied].sort();
  const next = [
    "next: restart the new NATS servers and start the services; if the control",
    "plane is held, check `ringwall history` and run `ringwall accept-state`",
  ];
  session.out.result({ dryRun, streams, setAside: null }, () => [
    ...describe(streams, dryRun),
    ...(dryRun ? [] : next),
  ]);
}

function copyFailure(error: unknown): OperatorError {
  const code = error instanceof BusError ? error.code : undefined;
  if (code === "copy-refused") {
    return new OperatorError("refused", messageOf(error), {
      hint: "stop all Ringwall services, and copy into a NATS with an empty store",
    });
  }
  if (code === "invalid-option") return new OperatorError("usage", messageOf(error));
  const denied = code === "denied" || /permissions violation/i.test(messageOf(error));
  return new OperatorError(denied ? "denied" : "transport", messageOf(error), {
    hint: denied
      ? "you need the services' user on the old NATS and an admin's --context"
      : "the old NATS cluster is unchanged; run this command again to continue",
  });
}

function describe(streams: readonly string[], dryRun: boolean): string[] {
  if (streams.length === 0) return ["nothing to migrate: the streams are in the current format"];
  return [
    `${dryRun ? "would migrate" : "migrated"} ${count(streams.length, "stream")}:`,
    ...streams.map((name) => `  ${name}`),
  ];
}
