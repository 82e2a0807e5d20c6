// Runs before each test file.
import { flushCompileCache } from "node:module";
import * as fc from "fast-check";
import { afterAll } from "vitest";
import { SEED } from "../seed.ts";

fc.configureGlobal({ ...fc.readConfigureGlobal(), seed: SEED });

// Node writes its cache when it exits, but Vitest kills its workers.
afterAll(() => flushCompileCache());
