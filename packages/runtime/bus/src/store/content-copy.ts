/**
 * A temporary stream that holds the objects of CONTENT while that stream is recreated. It is on the
 * servers, so a run that was interrupted loses nothing, and the next one continues.
 */
import { headers } from "@nats-io/nats-core";
import type { Bus } from "../connection/connect.ts";
import { BusError, isStreamNotFound } from "../errors.ts";

/** Maximum number of records in flight. Each has up to 512 KiB. */
const CONCURRENCY = 16;
const WRITE_TIMEOUT_MS = 30_000;

/** A stream, and the text with which all of its subjects begin. */
interface Place {
  readonly stream: string;
  readonly prefix: string;
}

function places({ names }: Bus): { readonly content: Place; readonly copy: Place } {
  return {
    content: { stream: names.stream("CONTENT"), prefix: `${names.prefix}.content.` },
    copy: { stream: names.stream("CONTENT_COPY"), prefix: `${names.prefix}.content-copy.` },
  };
}

/** Returns whether a copy exists. */
export async function hasContentCopy(bus: Bus): Promise<boolean> {
  try {
    await bus.jsm.streams.info(places(bus).copy.stream);
    return true;
  } catch (error) {
    if (isStreamNotFound(error)) return false;
    throw error;
  }
}

/** Creates the copy unless it exists, and adds the objects that it lacks. */
export async function saveContent(bus: Bus, replicas: number): Promise<void> {
  const { content, copy } = places(bus);
  if (!(await hasContentCopy(bus))) {
    await bus.jsm.streams.add({
      name: copy.stream,
      description: "The objects of CONTENT, until `ringwall topology apply` has recreated it",
      subjects: [`${copy.prefix}>`],
      num_replicas: replicas,
    });
  }
  await copyMissing(bus, content, copy);
}

/** Adds the copy's objects to CONTENT, and then deletes the copy. */
export async function restoreContent(bus: Bus): Promise<void> {
  const { content, copy } = places(bus);
  await copyMissing(bus, copy, content);
  await deleteContentCopy(bus);
}

/** Deletes the copy, if there is one. */
export async function deleteContentCopy(bus: Bus): Promise<void> {
  if (await hasContentCopy(bus)) await bus.jsm.streams.delete(places(bus).copy.stream);
}

/** A subject names its bytes by their digest, so a record that the target has is never outdated. */
async function copyMissing(bus: Bus, from: Place, to: Place): Promise<void> {
  const present = new Set(await listKeys(bus, to));
  const missing = (await listKeys(bus, from)).filter((key) => !present.has(key)).values();
  // The workers share one iterator. Each runs to its end, so that nothing is written after a failure.
  const work = async () => {
    for (const key of missing) await copyRecord(bus, from, to, key);
  };
  const results = await Promise.allSettled(Array.from({ length: CONCURRENCY }, work));
  for (const result of results) if (result.status === "rejected") throw result.reason;
}

async function listKeys({ jsm }: Bus, { stream, prefix }: Place): Promise<string[]> {
  const { state } = await jsm.streams.info(stream, { subjects_filter: `${prefix}>` });
  return Object.keys(state.subjects ?? {}).map((subject) => subject.slice(prefix.length));
}

async function copyRecord({ jsm, nc }: Bus, from: Place, to: Place, key: string): Promise<void> {
  const record = await jsm.streams.getMessage(from.stream, { last_by_subj: from.prefix + key });
  // The garbage collector has deleted it since.
  if (record === null) return;
  const own = headers();
  // NATS's own headers are conditions of the first write, such as the name of its stream.
  for (const [name, [value = ""]] of record.header)
    if (!name.startsWith("Nats-")) own.set(name, value);
  const answer = await nc.request(to.prefix + key, record.data, {
    headers: own,
    timeout: WRITE_TIMEOUT_MS,
  });
  const { error } = answer.json<{ readonly error?: { readonly description: string } }>();
  if (error !== undefined)
    throw new BusError("topology", `${to.stream} refused a record: ${error.description}`);
}
