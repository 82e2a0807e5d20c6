import { provideRelease } from "../release.ts";

/** Provides the release once, so that test files do not race to do it. */
export default async function setUp(): Promise<void> {
  await provideRelease();
}
