import { signal } from "@preact/signals";

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

const now = signal(Date.now());
setInterval(() => {
  now.value = Date.now();
}, 10_000);

const clock = new Intl.DateTimeFormat("en-GB", { timeStyle: "medium" });
const day = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium" });
const zonedClock = new Intl.DateTimeFormat("en-GB", { timeStyle: "long" });

/** Time of day, to the second. */
export function formatClock(unixMs: number): string {
  return clock.format(unixMs);
}

/** Formats a relative time such as "5 min ago", or the date after 24 hours. */
export function formatRelativeTime(unixMs: number, nowMs: number): string {
  const ago = nowMs - unixMs;
  if (ago < MINUTE_MS) return "just now";
  if (ago < HOUR_MS) return `${Math.floor(ago / MINUTE_MS)} min ago`;
  if (ago < DAY_MS) return `${Math.floor(ago / HOUR_MS)} h ago`;
  return day.format(unixMs);
}

/** A relative time, with the exact time in a tooltip. */
export function Time({ unixMs }: { readonly unixMs: number }) {
  const exact = new Date(unixMs);
  return (
    <time dateTime={exact.toISOString()} title={`${day.format(unixMs)}, ${formatClock(unixMs)}`}>
      {formatRelativeTime(unixMs, now.value)}
    </time>
  );
}

/** A date and time in the browser's time zone, which it names. */
export function ExactTime({ unixMs }: { readonly unixMs: number }) {
  return (
    <time dateTime={new Date(unixMs).toISOString()} title={formatRelativeTime(unixMs, now.value)}>
      {day.format(unixMs)}, {zonedClock.format(unixMs)}
    </time>
  );
}

/** Formats a duration in milliseconds, seconds or minutes. */
export function formatDuration(ms: number): string {
  if (ms < 1_000) return `${Math.round(ms)} ms`;
  if (ms < MINUTE_MS) return `${(ms / 1_000).toFixed(1)} s`;
  return `${Math.round(ms / MINUTE_MS)} min`;
}
