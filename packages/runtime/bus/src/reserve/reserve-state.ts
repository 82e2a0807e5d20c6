/** The OWNERS key by which all services know whether the reserve is in use. OWNERS is in memory. */
import { HEADER } from "@ringwall/streams";
import type { Bus } from "../connection/connect.ts";
import { append } from "../driver/append.ts";
import { readOne } from "../driver/read.ts";

/**
 * - `kept`: nothing has needed the reserve, or it has been filled again.
 * - `wanted`: NATS has refused an urgent write, which waits for a version-keeper to free the reserve.
 * - `freed`: only urgent writes may use the room.
 */
export type ReserveState = "kept" | "wanted" | "freed";

/** The key expires, so that it cannot block writes once no version-keeper maintains it. */
const TTL = "60s";

/** Returns the state and the sequence of its record, or undefined if OWNERS can't be read. */
export async function readReserveState(
  bus: Bus,
): Promise<{ readonly state: ReserveState; readonly sequence: number } | undefined> {
  const read = await readOne(bus, "OWNERS", { last_by_subj: bus.names.reserveState });
  if (!read.ok || read.message?.kind !== "read") return undefined;
  const { record } = read.message;
  const text = new TextDecoder().decode(record?.payload);
  const state = text === "wanted" || text === "freed" ? text : "kept";
  return { state, sequence: record?.sequence ?? 0 };
}

/** Stores the state. With `after`, it does so only if that sequence is still the key's last. */
export async function writeReserveState(
  bus: Bus,
  state: ReserveState,
  after?: number,
): Promise<void> {
  const effect = {
    kind: "append",
    tag: "",
    stream: "OWNERS",
    subject: bus.names.reserveState,
    payload: new TextEncoder().encode(state),
    headers: { [HEADER.ttl]: TTL },
    ...(after !== undefined && { expect: { sequence: after } }),
  } as const;
  await append(bus, effect, () => performance.now());
}
