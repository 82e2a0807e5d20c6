import { abbreviateList } from "@ringwall/basics";
import { type ContainerNote, ContainerNoteKind } from "@ringwall/wire";

/** How a kind of note is titled, and what to do about it. */
interface NoteText {
  readonly subject: string;
  readonly todo: string;
}

const TEXTS: ReadonlyMap<ContainerNoteKind, NoteText> = new Map([
  [
    ContainerNoteKind.NOT_ADMITTED,
    {
      subject: "not admitted",
      todo: "these containers have no rules; admit their projects in a Containers document",
    },
  ],
  [
    ContainerNoteKind.UNPROTECTED,
    {
      subject: "unprotected",
      todo: "no container rules apply to that traffic; use bridge networks",
    },
  ],
  [
    ContainerNoteKind.ROOTLESS,
    {
      subject: "rootless users",
      todo: "their containers have only the host's rules; run them under the host's own engine",
    },
  ],
  [
    ContainerNoteKind.IPV6_PORT,
    {
      subject: "IPv6 ports",
      todo: "they are unreachable over IPv6 once enforced; enable IPv6 on the container's network, or publish them on 0.0.0.0",
    },
  ],
  [
    ContainerNoteKind.UNLISTED_NEIGHBOUR,
    {
      subject: "unlisted neighbours",
      todo: "they share a guest's bridge and have no rules; list them in the guests file, or set RINGWALL_GUEST_NETWORKS",
    },
  ],
]);

/** Returns the text for a kind of note, even for one from a later release. */
export function noteText(kind: ContainerNoteKind): NoteText {
  return TEXTS.get(kind) ?? { subject: "containers", todo: "run `ringwall agent status` there" };
}

/** Joins the names that a note has, and counts the rest. */
export function noteNames({ names, count }: ContainerNote): string {
  return names.length === 0 ? String(count) : abbreviateList(names, names.length, count);
}
