// Compares a stream with its desired settings. It does no I/O.
import { isDeepStrictEqual } from "node:util";
import type { StreamInfo } from "@nats-io/jetstream";
import type { StreamSettings } from "@ringwall/streams";

/** One setting in which a stream differs from its desired configuration. */
export interface SettingChange {
  readonly kind: "update";
  readonly stream: string;
  readonly setting: string;
  readonly is: unknown;
  readonly wanted: unknown;
  /** False if the server cannot make this change to an existing stream. */
  readonly possible: boolean;
  /** Set if the change replaces the stream with a copy. Only CONTENT allows that. */
  readonly recreates?: true;
}

/** A limit that retains more than the desired one. It stays, because lowering it deletes records. */
export interface KeptLimit {
  readonly kind: "keep";
  readonly stream: string;
  readonly setting: string;
  readonly is: number;
  readonly wanted: number;
}

// The server refuses to change these on an existing stream.
const IMMUTABLE_SETTINGS: ReadonlySet<string> = new Set(["storage", "retention", "persist_mode"]);
// The server refuses to turn these off again.
const IRREVERSIBLE_SETTINGS: ReadonlySet<string> = new Set([
  "deny_delete",
  "deny_purge",
  "allow_msg_ttl",
]);
// The server deletes the records beyond these limits. Zero or less means no limit.
const LIMITS: ReadonlySet<string> = new Set([
  "max_age",
  "max_bytes",
  "max_msgs",
  "max_msgs_per_subject",
]);
// The server omits settings that have their type's zero value.
const ZERO: Readonly<Record<string, unknown>> = { boolean: false, number: 0 };

/** Returns how a stream differs from its settings. `mayRecreate` allows replacing it with a copy. */
export function diffStream(
  settings: StreamSettings,
  { config }: StreamInfo,
  mayRecreate: boolean,
): (SettingChange | KeptLimit)[] {
  const actual: Readonly<Record<string, unknown>> = config;
  // Synchronous writes are only slower, so they may stay where asynchronous ones would do.
  const { metadata: _, persist_mode: wantedMode, ...compared } = settings;
  const values = Object.entries(compared).map(([setting, wanted]): [string, unknown, unknown] => [
    setting,
    actual[setting] ?? ZERO[typeof wanted],
    wanted,
  ]);
  // The server cannot replicate a stream that writes asynchronously, or change that mode.
  const hasWrongMode = config.persist_mode === "async" && wantedMode === undefined;
  if (hasWrongMode) values.push(["persist_mode", "async", "default"]);
  const stream = settings.name;
  return values.flatMap(([setting, is, wanted]): SettingChange | KeptLimit | [] => {
    if (isDeepStrictEqual(is, wanted)) return [];
    const isLimit = LIMITS.has(setting) && typeof is === "number" && typeof wanted === "number";
    if (isLimit && wanted > 0 && (is <= 0 || is > wanted))
      return { kind: "keep", stream, setting, is, wanted };
    const change = { kind: "update", stream, setting, is, wanted } as const;
    if (hasWrongMode && mayRecreate) return { ...change, possible: true, recreates: true };
    const isFixed =
      config.sealed ||
      IMMUTABLE_SETTINGS.has(setting) ||
      (IRREVERSIBLE_SETTINGS.has(setting) && is === true);
    return { ...change, possible: !isFixed };
  });
}
