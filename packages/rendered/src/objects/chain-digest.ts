import { hash } from "node:crypto";
import { create, toBinary } from "@bufbuild/protobuf";
import { type GuestPush, GuestPushSchema, type SetChange } from "@ringwall/wire";

/** What `GuestPush.digest` covers of one push. */
export interface Chained
  extends Pick<GuestPush, "heads" | "advances" | "rules" | "bodies" | "dropped"> {
  readonly sets: readonly Pick<SetChange, "name" | "to">[];
}

export const NO_DIGEST: Uint8Array<ArrayBuffer> = new Uint8Array();

/** Returns `GuestPush.digest`, given that of the push before. */
export function chainDigest(
  digest: Uint8Array<ArrayBuffer>,
  { heads, advances, rules, bodies, dropped, sets }: Chained,
): Uint8Array<ArrayBuffer> {
  const named = sets.map(({ name, to }) => ({ name, to }));
  const push = create(GuestPushSchema, {
    sets: named,
    heads,
    rules,
    bodies,
    dropped,
    advances,
    digest,
  });
  const bytes = toBinary(GuestPushSchema, push, { writeUnknownFields: false });
  return new Uint8Array(hash("sha256", bytes, "buffer"));
}
