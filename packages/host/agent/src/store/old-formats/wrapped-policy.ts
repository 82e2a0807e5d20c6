/**
 * Releases up to 0.8.0 stored a policy above schema level 1 in a field that Down does not use. The
 * message around that field is a weaker placeholder, which must never be installed.
 */
import { fromBinary } from "@bufbuild/protobuf";
import { BinaryReader } from "@bufbuild/protobuf/wire";
import { type Down, DownSchema } from "@ringwall/wire";

/** A file can have several of these fields. The highest has the policy, and the others placeholders. */
const WRAPPER_FIELDS: readonly number[] = [1002, 1001, 1000];

/** Returns the record that a policy file's message wraps, or the message itself if it wraps none. */
export function unwrapPolicy(message: Down): Down {
  for (const number of WRAPPER_FIELDS) {
    const field = message.$unknown?.find(({ no }) => no === number);
    if (field !== undefined) return fromBinary(DownSchema, new BinaryReader(field.data).bytes());
  }
  return message;
}
