import { fromBinary, toBinary } from "@bufbuild/protobuf";
import { type Down, DownSchema } from "@ringwall/wire";

/**
 * Corrupts a push by adding a peer to its first rule or set, or a version to its first advance. Returns
 * undefined if it has none.
 */
export function garbled(payload: Uint8Array): Uint8Array | undefined {
  const down = fromBinary(DownSchema, payload);
  const { body } = down;
  if (body.case === "snapshot") {
    const rule = body.value.inboundRules[0];
    if (rule === undefined) return undefined;
    rule.peerCidrs.push("198.51.100.1/32");
    return toBinary(DownSchema, down);
  }
  if (body.case === "guests") {
    const advance = body.value.advances[0];
    if (advance !== undefined && down.seq % 2n === 0n) {
      advance.versions += 1n;
      return toBinary(DownSchema, down);
    }
    const set = body.value.sets[0];
    set?.added.push("198.51.100.1/32");
    return set && toBinary(DownSchema, down);
  }
  const change = body.case === "delta" ? body.value.changes[0]?.change : undefined;
  if (change?.case === "addPeers" || change?.case === "removePeers") {
    change.value.peerCidrs.push("198.51.100.1/32");
    return toBinary(DownSchema, down);
  }
  if (change?.case === "upsertRule") {
    change.value.peerCidrs.push("198.51.100.1/32");
    return toBinary(DownSchema, down);
  }
  return undefined;
}

/**
 * Returns the `foreign` push with the session id and sequence of `payload`. These can collide when
 * two sessions open in the same millisecond. Returns undefined unless both messages are pushes
 * for hosts, or pushes for the guests of two different hosts.
 */
export function misdelivered(
  payload: Uint8Array,
  foreign: Uint8Array | undefined,
): Uint8Array | undefined {
  const mine = fromBinary(DownSchema, payload);
  const other = foreign === undefined ? undefined : fromBinary(DownSchema, foreign);
  if (other === undefined) return undefined;
  const areForGuests = mine.body.case === "guests" && other.body.case === "guests";
  const fits = areForGuests ? other.workloadId !== mine.workloadId : isPush(mine) && isPush(other);
  if (!fits) return undefined;
  const { session, seq } = mine;
  return toBinary(DownSchema, { ...other, session, seq });
}

function isPush({ body }: Down): boolean {
  return body.case === "snapshot" || body.case === "delta";
}
