import { JetStreamApiError, StorageType, type StreamInfo } from "@nats-io/jetstream";
import { abbreviateLines, messageOf, OperatorError } from "@ringwall/basics";
import {
  PARTITIONS,
  RESTORE_METADATA,
  STREAMS,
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
import { deleteContentCopy, hasContentCopy, restoreContent, saveContent } from "./content-copy.ts";
import { chooseReplicas, mostReplicas } from "./replicas.ts";
import { diffStream, type KeptLimit, type SettingChange } from "./stream-differences.ts";

/** One difference between the desired and the actual stream configuration. */
export type TopologyChange =
  | { readonly kind: "create"; readonly stream: string }
  /** An interrupted run has left the stream's records in a temporary copy. */
  | { readonly kind: "refill"; readonly stream: string }
  | SettingChange
  | KeptLimit;

/** Options of topology operations. */
export interface TopologyOptions {
  /** Replicas of every stream. Default: see `chooseReplicas`. */
  readonly replicas?: number | undefined;
}

/** One stream's desired settings, its state unless it is missing, and how they differ. */
interface StreamPlan {
  readonly settings: StreamSettings;
  readonly info: StreamInfo | undefined;
  readonly changes: readonly TopologyChange[];
}

const UNCHANGED = "nothing was changed";
const MAX_LINES = 12;

/**
 * Creates missing streams and buckets, with at least as many replicas as an existing one has. Returns
 * how the existing ones differ from the desired configuration, without changing them. Throws BusError
 * `partitions-mismatch` if a stream was created for a different partition count, and `topology` if the
 * server refuses or if a stream is missing and `mayCreate` is false.
 */
export async function ensureTopology(
  bus: Bus,
  { mayCreate = true, replicas }: TopologyOptions & { readonly mayCreate?: boolean } = {},
): Promise<SettingChange[]> {
  const infos = await fetchStreams(bus);
  const wanted = replicas ?? chooseReplicas(bus.nc, undefined, infos);
  const plans = planStreams(bus, infos, Math.max(wanted, mostReplicas(infos)));
  const missing = plans.flatMap(({ settings, info }) => (info === undefined ? settings : []));
  if (missing.length > 0 && !mayCreate)
    throw new MissingStreamsError(missing.map(({ name }) => name));
  for (const settings of missing) await create(bus, settings);
  // The servers' report covers the replica count, on which CONTENT's persist mode depends.
  const reported = ["num_replicas", "persist_mode"];
  return updatesOf(plans).filter(({ setting }) => !reported.includes(setting));
}

/** Returns the changes that `applyTopology` would make. Throws BusError `partitions-mismatch`. */
export async function diffTopology(
  bus: Bus,
  options: TopologyOptions = {},
): Promise<TopologyChange[]> {
  return (await planTopology(bus, options)).changes;
}

/**
 * Creates missing streams and updates those that differ, and returns the differences. Deletes no
 * record. Throws OperatorError before the first change if one is impossible, or if one would lower a
 * replica count without `lowerReplicas`.
 */
export async function applyTopology(
  bus: Bus,
  options: TopologyOptions & { readonly lowerReplicas?: boolean | undefined } = {},
): Promise<TopologyChange[]> {
  const { replicas, plans, changes, hasCopy } = await planTopology(bus, options);
  checkPossible(updatesOf(plans));
  if (!options.lowerReplicas) checkNotLowered(plans, replicas);
  if (replicas > 1 && plans.some(({ info }) => (info?.config.num_replicas ?? 0) < replicas))
    await checkPlacement(bus, replicas);
  const recreated = plans.find((plan) => updatesOf([plan]).some(({ recreates }) => recreates));
  if (recreated !== undefined) await checkContentSaved(bus, replicas, hasCopy);

  for (const plan of plans) {
    if (plan.info === undefined) await create(bus, plan.settings);
    else if (plan !== recreated) await update(bus, plan.settings, plan.info, updatesOf([plan]));
  }
  // CONTENT goes last: a version-keeper that creates it first then gives it the others' replicas.
  if (recreated !== undefined) {
    await saveContent(bus, replicas);
    await bus.jsm.streams.delete(recreated.settings.name);
    await create(bus, withKeptLimits(recreated));
  }
  if (recreated !== undefined || hasCopy) await restoreContent(bus);
  return changes;
}

async function planTopology(bus: Bus, options: TopologyOptions) {
  const [infos, hasCopy] = await Promise.all([fetchStreams(bus), hasContentCopy(bus)]);
  const replicas = chooseReplicas(bus.nc, options.replicas, infos);
  const plans = planStreams(bus, infos, replicas);
  const changes = plans.flatMap((plan) => plan.changes);
  if (hasCopy) changes.push({ kind: "refill", stream: bus.names.stream("CONTENT") });
  return { replicas, plans, changes, hasCopy };
}

function planStreams(
  { names }: Bus,
  infos: readonly (StreamInfo | undefined)[],
  replicas: number,
): StreamPlan[] {
  return [...streamSettings(names, replicas)].map(([name, settings]) => {
    const info = infos.find((each) => each?.config.name === settings.name);
    const changes: readonly TopologyChange[] =
      info === undefined
        ? [{ kind: "create", stream: settings.name }]
        : diffStream(settings, info, name === "CONTENT");
    return { settings, info, changes };
  });
}

function updatesOf(plans: readonly StreamPlan[]): SettingChange[] {
  return plans.flatMap(({ changes }) => changes.filter((change) => change.kind === "update"));
}

function withKeptLimits({ settings, changes }: StreamPlan): StreamSettings {
  const kept = changes.flatMap((each) => (each.kind === "keep" ? [[each.setting, each.is]] : []));
  return { ...settings, ...Object.fromEntries(kept) };
}

function checkPossible(updates: readonly SettingChange[]): void {
  const changes = updates.filter(({ possible }) => !possible);
  if (changes.length === 0) return;
  const lines = changes.map(
    ({ stream, setting, is, wanted }) =>
      `${stream} ${setting}: ${JSON.stringify(is)} → ${JSON.stringify(wanted)}`,
  );
  throw new OperatorError("refused", `NATS can't change these settings, so ${UNCHANGED}:`, {
    lines: abbreviateLines(lines, MAX_LINES),
    data: { changes },
    hint: "run `ringwall backup FILE --flows`, and restore that file into a new store",
  });
}

function checkNotLowered(plans: readonly StreamPlan[], replicas: number): void {
  const most = mostReplicas(plans.map(({ info }) => info));
  if (most <= replicas) return;
  throw new OperatorError(
    "refused",
    `this would lower the replicas from ${most} to ${replicas}; ${UNCHANGED}`,
    { hint: `leave out --replicas to keep ${most}, or add --lower-replicas` },
  );
}

/** Only the servers know whether enough of them are available, so this creates an empty stream. */
async function checkPlacement({ jsm, names }: Bus, replicas: number): Promise<void> {
  const name = names.stream(`PROBE_${replicas}`);
  try {
    await jsm.streams.add({ name, storage: StorageType.Memory, num_replicas: replicas });
  } catch (error) {
    if (!(error instanceof JetStreamApiError)) throw error;
    throw new OperatorError("refused", `NATS can't place ${replicas} replicas; ${UNCHANGED}`, {
      lines: [error.message],
      hint: "each replica needs a working server of its own; see `ringwall doctor`",
    });
  }
  await jsm.streams.delete(name);
}

/** Makes the copy before any other change, because the store may have no room for it. */
async function checkContentSaved(bus: Bus, replicas: number, hadCopy: boolean): Promise<void> {
  try {
    await saveContent(bus, replicas);
  } catch (error) {
    // An earlier run's copy may hold the only instance of an object.
    if (!hadCopy) await deleteContentCopy(bus);
    throw new OperatorError("refused", `can't make a copy of CONTENT; ${UNCHANGED}`, {
      lines: [messageOf(error)],
      hint: "each server needs room for CONTENT twice; see `ringwall doctor`",
    });
  }
}

function fetchStreams(bus: Bus): Promise<(StreamInfo | undefined)[]> {
  return Promise.all(STREAMS.map((name) => fetchStreamInfo(bus, bus.names.stream(name))));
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

async function update(
  bus: Bus,
  settings: StreamSettings,
  { config }: StreamInfo,
  changes: readonly SettingChange[],
): Promise<void> {
  if (changes.length === 0) return;
  const values = Object.fromEntries(changes.map(({ setting, wanted }) => [setting, wanted]));
  const metadata = { ...config.metadata, ...settings.metadata };
  await bus.jsm.streams
    .update(settings.name, { ...config, ...values, metadata })
    .catch((error: unknown) => {
      throw topologyError("change", settings.name, error);
    });
}

function topologyError(what: string, name: string, error: unknown): BusError {
  const code = error instanceof JetStreamApiError ? ` (${error.code})` : "";
  const errorText = `${messageOf(error)}${code}`;
  return new BusError("topology", `the server refused to ${what} stream ${name}: ${errorText}`, {
    cause: error,
  });
}
