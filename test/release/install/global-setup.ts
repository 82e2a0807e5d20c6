import { provideRelease } from "../packages/release.ts";
import { missingPrerequisites } from "./prerequisites.ts";

/** Provides the packages that the suite installs, or says why the suite is skipped. */
export default async function setUp(): Promise<void> {
  const missing = missingPrerequisites();
  if (missing.length === 0) await provideRelease();
  else process.stderr.write(`skipped: the install suite needs ${missing.join(", ")}\n`);
}
