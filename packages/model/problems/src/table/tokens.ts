/** The problems of join tokens. */
import { utcText } from "@ringwall/basics";
import type { ProblemType } from "../problem-type.ts";

/** As in `ringwall token list`. */
const KEY_PREFIX_LENGTH = 12;

export const TOKEN_PROBLEMS = {
  "token-expiring": {
    title: "Join token expiring",
    topic: "tokens",
    severity: "warning",
    find: ({ expiringTokens = [] }) =>
      expiringTokens.map(({ key, ids, expiresUnixMs }) => ({
        subject: key.slice(0, KEY_PREFIX_LENGTH),
        text: `the join token for ${ids.join(" ")} expires ${utcText(expiresUnixMs)}`,
      })),
    remedy: "if more hosts will join, create a token for the same ids and hand it out",
    command: "token list",
    alert: "token-expiring",
  },
} as const satisfies Record<string, ProblemType>;
