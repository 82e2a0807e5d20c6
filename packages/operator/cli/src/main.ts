#!/usr/bin/env node
import { enableCompileCache } from "@ringwall/installation/compile-cache";

enableCompileCache();
const { runProcess } = await import("./run-process.ts");
await runProcess();
