import { isDeepStrictEqual } from "node:util";
import { JetStreamApiError, type StreamInfo } from "@nats-io/jetstream";
import { messageOf } from "@ringwall/basics";
import {
  PARTITIONS,
  RESTORE_METADATA,
  type StreamSettings,
  streamSettings,
} from "@ringwall/streams";
import type { Bus } from "../connection/connect.ts";
import {
  BusError,
  isStreamNotFound,
  MissingStreamsError,
  UnfinishedRestoreError,
} from "../errors.ts";

/** One difference between the desired and the actual stream configuration. */
export type TopologyChange =
  | { readonly kind: "create"; readonly stream: string }
  | {
      readonly kind: "update";
      readonly stream: string;
      readonly setting: string;
      readonly is: unknown;
      readonly wanted: unknown;
      /** False if the server cannot make this change to an existing stream. */
      readonly possible: boolean;
      /** Set if the change replaces the stream with an empty one. Only CONTENT allows that. */
      readonly recreates?: true;
    };

/** Options of topology operations. */
export interface TopologyOptions {
  /** Replicas of every stream; default 1. */
  readonly replicas?: number;
}

// The server refuses to change these on an existing stream.
const IMMUTABLE_SETTINGS: ReadonlySet<string> = new Set(["storage", "retention", "persist_mode"]);
// Settings that the server can change in only one direction, each with its irreversible value.
const IRREVERSIBLE_SETTINGS: ReadonlyMap<string, unknown> = new Map([
  ["deny_delete", true],
  ["deny_purge", true],
  ["allow_msg_ttl", true],
]);
const RECREATE_ATTEMPTS = 3;
// The server omits settings that have their type's zero value.
const ZERO: Readonly<Record<string, unknown>> = { boolean: false, number: 0 };

/**
 * Creates missing streams and buckets. Returns how the existing ones differ from the desired
 * configuration, without changing them. Throws BusError `partitions-mismatch` if a stream was
 * created for a different partition count, and `topology` if the server refuses or if a stream is
 * missing and `mayCreate` is false.
 */
export async function ensureTopology(
  bus: Bus,
  { mayCreate = true, ...options }: TopologyOptions & { readonly mayCreate?: boolean } = {},
): Promise<TopologyChange[]> {
  const changes = await compare(bus, options, mayCreate ? "create" : "look");
  const missing = changes.flatMap((change) => (change.kind === "create" ? [change.stream] : []));
  if (missing.length > 0 && !mayCreate) throw new MissingStreamsError(missing);
  // The replica count is the operator's choice, and CONTENT's persist mode depends on it.
  const chosen = ["num_replicas", "persist_mode"];
  return changes.filter((change) => change.kind === "update" && !chosen.includes(change.setting));
}

/** Returns the changes that `applyTopology` would make. Throws BusError `partitions-mismatch`. */
export function diffTopology(bus: Bus, options: TopologyOptions = {}): Promise<TopologyChange[]> {
  return compare(bus, options, "look");
}

/**
 * Creates missing streams and updates those that differ. Returns all differences; those that the
 * server cannot change are skipped and marked `possible: false`.
 */
export function applyTopology(bus: Bus, options: TopologyOptions = {}): Promise<TopologyChange[]> {
  return compare(bus, options, "change");
}

/**
 * Returns the differences. "create" also creates missing streams; "change" also updates existing
 * ones.
 */
async function compare(
  bus: Bus,
  { replicas = 1 }: TopologyOptions,
  does: "look" | "create" | "change",
): Promise<TopologyChange[]> {
  const wanted = [...streamSettings(bus.names, replicas).values()];
  const infos = await Promise.all(wanted.map(({ name }) => fetchStreamInfo(bus, name)));
  const changes: TopologyChange[] = [];
  for (const [index, settings] of wanted.entries()) {
    const info = infos[index];
    if (info !== undefined) {
      const differences = diffSettings(settings, info);
      if (needsRecreation(settings, info)) {
        changes.push(
          ...differences.map((each) => ({ ...each, possible: true, recreates: true as const })),
        );
        if (does === "change") await recreate(bus, settings);
      } else {
        changes.push(...differences);
        if (does === "change") await update(bus, settings, info, differences);
      }
      continue;
    }
    changes.push({ kind: "create", stream: settings.name });
    if (does !== "look") await create(bus, settings);
  }
  return changes;
}

async function fetchStreamInfo(bus: Bus, name: string): Promise<StreamInfo | undefined> {
  try {
    const info = await bus.jsm.streams.info(name);
    if (info.config.metadata?.[RESTORE_METADATA.unfinished]) throw new UnfinishedRestoreError();
    const partitions = info.config.metadata?.["ringwall.partitions"];
    if (partitions !== String(PARTITIONS)) {
      throw new BusError(
        "partitions-mismatch",
        `stream ${name} has ${partitions ?? "an unknown number of"} partitions, this build has ` +
          `${PARTITIONS}; use a build with the same number or another prefix`,
      );
    }
    return info;
  } catch (error) {
    if (isStreamNotFound(error)) return undefined;
    throw error;
  }
}

async function create(bus: Bus, settings: StreamSettings): Promise<void> {
  try {
    await bus.jsm.streams.add(settings);
  } catch (error) {
    // Another service may have created the stream concurrently, with a different replica count.
    if ((await fetchStreamInfo(bus, settings.name)) === undefined) {
      throw topologyError("create", settings.name, error);
    }
  }
}

/**
 * The server cannot replicate a stream that writes asynchronously, or change that mode. Only CONTENT
 * does, and the services store its current objects again.
 */
function needsRecreation(settings: StreamSettings, { config }: StreamInfo): boolean {
  return config.persist_mode === "async" && settings.num_replicas > 1;
}

async function recreate(bus: Bus, settings: StreamSettings): Promise<void> {
  // A running service may create the missing stream first, with its own replica count.
  for (let attempt = 0; attempt < RECREATE_ATTEMPTS; attempt += 1) {
    await bus.jsm.streams.delete(settings.name);
    await create(bus, settings);
    const info = await fetchStreamInfo(bus, settings.name);
    if (info !== undefined && !needsRecreation(settings, info)) return;
  }
  throw new BusError(
    "topology",
    `a service keeps creating ${settings.name} with one replica; stop the services, and try again`,
  );
}

async function update(
  bus: Bus,
  settings: StreamSettings,
  { config }: StreamInfo,
  differences: readonly TopologyChange[],
): Promise<void> {
  const possible = differences.flatMap((each) =>
    each.kind === "update" && each.possible ? [[each.setting, each.wanted] as const] : [],
  );
  if (possible.length > 0) {
    const metadata = { ...config.metadata, ...settings.metadata };
    await bus.jsm.streams
      .update(settings.name, { ...config, ...Object.fromEntries(possible), metadata })
      .catch((error: unknown) => {
        throw topologyError("change", settings.name, error);
      });
  }
}

function diffSettings(settings: StreamSettings, info: StreamInfo): TopologyChange[] {
  const actual: Readonly<Record<string, unknown>> = info.config;
  const changes: TopologyChange[] = [];
  const compare = (setting: string, is: unknown, wanted: unknown) => {
    if (!isDeepStrictEqual(is, wanted)) {
      const possible =
        !IMMUTABLE_SETTINGS.has(setting) &&
        !(IRREVERSIBLE_SETTINGS.has(setting) && IRREVERSIBLE_SETTINGS.get(setting) === is);
      changes.push({ kind: "update", stream: settings.name, setting, is, wanted, possible });
    }
  };
  for (const [setting, wanted] of Object.entries(settings)) {
    if (setting !== "metadata") compare(setting, actual[setting] ?? ZERO[typeof wanted], wanted);
  }
  if (settings.persist_mode === undefined && actual.persist_mode === "async") {
    compare("persist_mode", "async", "default");
  }
  return changes;
}

function topologyError(what: string, name: string, error: unknown): BusError {
  const code = error instanceof JetStreamApiError ? ` (${error.code})` : "";
  const errorText = `${messageOf(error)}${code}`;
  return new BusError("topology", `the server refused to ${what} stream ${name}: ${errorText}`, {
    cause: error,
  });
}
