import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { expect } from "vitest";

/** Checks that a screen does not scroll sideways. Saves pictures if RINGWALL_SCREENSHOTS names a folder. */
export async function expectToFit(page: Page, name: string): Promise<void> {
  const folder = process.env.RINGWALL_SCREENSHOTS;
  if (folder !== undefined) await mkdir(folder, { recursive: true });
  for (const width of [390, 1280]) {
    await page.setViewportSize({ width, height: 900 });
    if (folder !== undefined)
      await page.screenshot({ path: join(folder, `${name}-${width}.png`), fullPage: true });
    expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(width);
  }
}
