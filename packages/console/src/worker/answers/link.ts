import { waitingText } from "@ringwall/client";
import type { LinkAnswer } from "../../shared/questions.ts";
import type { Link } from "../link.ts";
import type { LiveEstate } from "../live-estate.ts";
import type { Picture } from "../picture.ts";

/** Returns the connection and control plane status shown above every screen. */
export function linkAnswer(link: Link, live: LiveEstate, picture: Picture): LinkAnswer {
  const tree = live.configuration.value?.tree;
  return {
    state: link.name,
    command: link.command,
    ringwall: link.ringwall,
    heardUnixMs: live.heardUnixMs,
    away: picture.isOld ? [] : live.away,
    held: live.held,
    acceptCommand: live.acceptCommand,
    environment: tree?.environment ?? "",
    waiting: waitingText(tree?.waiting),
  };
}
