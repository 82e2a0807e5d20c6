import { join } from "node:path";

export const LEVEL_1_AGENT: string = join(import.meta.dirname, "level-1-main.ts");
export const WHOLE_ROUTES_AGENT: string = join(import.meta.dirname, "whole-routes-main.ts");
