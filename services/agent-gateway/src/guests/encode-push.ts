import { create, toBinary } from "@bufbuild/protobuf";
import { type EncodedGuests, WireWriter } from "@ringwall/rendered";
import { type GuestPush, GuestPushSchema } from "@ringwall/wire";
import type { SetChangeCache } from "../content/set-change-cache.ts";
import type { ForeignClosing } from "./foreign-closing.ts";

/** Protobuf tags of `GuestPush.sets` and `SetChange.name`. */
const SET_TAG = 0x12;
const SET_NAME_TAG = 0x32;

const writer = new WireWriter();

/** What a push says apart from the guests' policies. */
interface PushRest extends ForeignClosing {
  readonly fleetAddresses: GuestPush["fleetAddresses"];
  /** Separated by commas; undefined if they are unchanged. */
  readonly networks: string | undefined;
}

/** Returns the bytes of a GuestPush. Those of a set's change are shared by all hosts. */
export function encodePush(
  { sets, ...guests }: EncodedGuests,
  { networks, ...others }: PushRest,
  changes: SetChangeCache,
): Uint8Array {
  writer.reset();
  for (const set of sets) {
    const begun = writer.begin(SET_TAG);
    writer.fields(changes.encode(set));
    writer.text(SET_NAME_TAG, set.name);
    writer.end(begun);
  }
  const rest = create(GuestPushSchema, {
    ...guests,
    ...others,
    ...(networks !== undefined && { networks: { cidrs: splitList(networks) } }),
  });
  writer.fields(toBinary(GuestPushSchema, rest));
  return writer.takeBytes();
}

export function splitList(text: string): string[] {
  return text === "" ? [] : text.split(",");
}
