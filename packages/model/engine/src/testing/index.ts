export { flush, renderPolicies, runFlush } from "./render-policies.ts";
