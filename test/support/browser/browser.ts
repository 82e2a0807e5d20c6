import { existsSync } from "node:fs";
import { type Browser, chromium } from "playwright-core";

const PLACES = ["/usr/bin/chromium", "/usr/bin/chromium-browser", "/usr/bin/google-chrome"];

/** Path of the system's Chromium, so that Playwright's own download is not needed. */
export const CHROMIUM = process.env.RINGWALL_CHROMIUM ?? PLACES.find((place) => existsSync(place));

/** The reason why browser tests cannot run here, or "" if they can. */
export const NO_BROWSER =
  CHROMIUM === undefined ? "no Chromium here: apt-get install chromium, or RINGWALL_CHROMIUM" : "";

if (NO_BROWSER !== "") process.stderr.write(`skipped: ${NO_BROWSER}\n`);

/** Starts Chromium. `more` adds command-line arguments. */
export function launchBrowser(more: readonly string[] = []): Promise<Browser> {
  if (CHROMIUM === undefined) throw new Error(NO_BROWSER);
  // Chromium's sandbox does not work as root (CI, containers). Only our own pages are loaded.
  const args = process.getuid?.() === 0 ? ["--no-sandbox", ...more] : [...more];
  return chromium.launch({ executablePath: CHROMIUM, args });
}
