import { abbreviateList } from "@ringwall/basics";
import { DEFAULT_NETWORK_FIX } from "@ringwall/client";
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
      todo: "these containers have no IPv6 address, so only docker-proxy serves IPv6 callers; allow those in the containers' rules, such as with ::/0, or publish the ports on an IPv4 address of the host",
    },
  ],
  [
    ContainerNoteKind.UNLISTED_NEIGHBOUR,
    {
      subject: "unlisted neighbours",
      todo: "they share a guest's bridge and have no rules; list them in the guests file, or set RINGWALL_GUEST_NETWORKS",
    },
  ],
  [
    ContainerNoteKind.DEFAULT_NETWORK,
    {
      subject: "default network",
      todo: `image builds have no network while these projects are enforced; ${DEFAULT_NETWORK_FIX}`,
    },
  ],
  [
    ContainerNoteKind.CLOSED,
    {
      subject: "closed",
      todo: "labels that may be their image's name an enforced project; recreate them with Compose, or with labels of their own",
    },
  ],
  [
    ContainerNoteKind.OPEN_NETWORK,
    {
      subject: "open networks",
      todo: "their bridges lead to other machines, so a new container there is open until it is listed; use a network with a bridge of its own",
    },
  ],
]);

/** Returns the text for a kind of note, even for an unknown one. */
export function noteText(kind: ContainerNoteKind): NoteText {
  return TEXTS.get(kind) ?? { subject: "containers", todo: "run `ringwall agent status` there" };
}

/** Joins the names that a note has, and counts the rest. */
export function noteNames({ names, count }: ContainerNote): string {
  return names.length === 0 ? String(count) : abbreviateList(names, names.length, count);
}
