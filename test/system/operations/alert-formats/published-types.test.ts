import { spawnSync } from "node:child_process";
import { mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ALERT_EVENTS, type AlertFormat } from "@ringwall/wire";
import { expect, it, onTestFinished } from "vitest";
import { formatBody } from "../../../../services/version-keeper/src/alerts/formats.ts";
import { encodeNotification } from "../../../../services/version-keeper/src/alerts/notification.ts";
import { ROOT } from "../../../support/plane/paths.ts";

/** The request types of each maker's own package. Microsoft's has the card, but not its envelope. */
const TYPES: readonly (readonly [AlertFormat, string])[] = [
  ["pagerduty", 'import("@pagerduty/pdjs/build/src/events").EventPayloadV2'],
  ["google-chat", 'import("@googleapis/chat").chat_v1.Schema$Message'],
  ["slack", 'import("@slack/webhook").IncomingWebhookSendArguments'],
  [
    "teams",
    `{ type: "message"; attachments: [{
      contentType: "application/vnd.microsoft.card.adaptive";
      contentUrl: null;
      content: import("@microsoft/teams.cards").IAdaptiveCard;
    }] }`,
  ],
];

const BODIES = [...ALERT_EVENTS, "test" as const].flatMap((event) =>
  (["firing", "resolved"] as const).map((status) => {
    const subjects = new Map(status === "firing" ? [["db-1", "a detail"]] : []);
    const times = { startedMs: 1, nowMs: 2 };
    return encodeNotification({ environment: "prod", event, status, number: 1, subjects, ...times })
      .body;
  }),
);

it.each(TYPES)(
  "the maker's type accepts every %s body, but not the default one",
  async (format, type) => {
    const cwd = await mkdtemp(join(tmpdir(), "ringwall-alert-types-"));
    onTestFinished(() => rm(cwd, { recursive: true }));
    await symlink(join(ROOT, "test/node_modules"), join(cwd, "node_modules"));
    const bodies = BODIES.map((body) => formatBody(format, body, { nowMs: 3, routingKey: "key" }));
    const source = [
      `type Payload = ${type};`,
      `export const accepted: Payload[] = [${bodies.join(",\n")}];`,
      "// @ts-expect-error",
      `export const refused: Payload = ${BODIES[0]};`,
    ];
    await writeFile(join(cwd, "bodies.ts"), source.join("\n"));
    const args = ["--noEmit", "--strict", "--skipLibCheck", "--module", "preserve", "bodies.ts"];
    const { status, stdout } = spawnSync(join(ROOT, "node_modules/.bin/tsc"), args, { cwd });
    expect({ status, errors: String(stdout) }).toEqual({ status: 0, errors: "" });
  },
);
