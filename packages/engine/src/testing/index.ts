export { flush, renderPolicies, workOff } from "./render-policies.ts";
