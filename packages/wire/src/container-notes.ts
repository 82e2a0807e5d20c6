import { create, equals } from "@bufbuild/protobuf";
import {
  type ContainerNote,
  ContainerNoteKind,
  ContainerNoteSchema,
} from "./gen/ringwall/v1/containers_pb.ts";

/** The most addresses that a guest's record can have. */
export const MAX_GUEST_ADDRESSES = 64;

/** Limits in a heartbeat: the notes, the names of each, and the characters of a name. */
const LIMITS = { notes: 8, names: 5, name: 80 } as const;

/** Returns a note with all the names, or none if there are no names. */
export function containerNotes(kind: ContainerNoteKind, names: readonly string[]): ContainerNote[] {
  if (names.length === 0) return [];
  return [create(ContainerNoteSchema, { kind, names: [...names].sort(), count: names.length })];
}

/** Cuts notes to the limits of a heartbeat, and replaces characters that are not printable ASCII. */
export function shortenContainerNotes(notes: readonly ContainerNote[]): ContainerNote[] {
  const shorten = (name: string): string => name.slice(0, LIMITS.name).replace(/[^ -~]/g, "?");
  return notes
    .slice(0, LIMITS.notes)
    .map((note) => ({ ...note, names: note.names.slice(0, LIMITS.names).map(shorten) }));
}

/** True if both lists have the same notes in the same order. */
export function isSameContainerNotes(
  a: readonly ContainerNote[],
  b: readonly ContainerNote[],
): boolean {
  const isSame = (note: ContainerNote, other: ContainerNote | undefined): boolean =>
    other !== undefined && equals(ContainerNoteSchema, note, other);
  return a.length === b.length && a.every((note, index) => isSame(note, b[index]));
}

/** A note as `--json` and the agent's `/status` show it. */
export interface ContainerNoteView extends Pick<ContainerNote, "names" | "count"> {
  /** For example `not-admitted`. */
  readonly kind: string;
}

export function containerNoteView({ kind, names, count }: ContainerNote): ContainerNoteView {
  const [name = "unknown"] =
    Object.entries(ContainerNoteKind).find(([, code]) => code === kind) ?? [];
  return { kind: name.toLowerCase().replaceAll("_", "-"), names, count };
}
