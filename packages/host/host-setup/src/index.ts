export {
  AGENT_SETTINGS,
  agentSetting,
  readPackagedSettings,
  type Variables,
  writePackagedSettings,
} from "./agent-settings.ts";
export { containerChecks } from "./checks/container-checks.ts";
export { readForwardChecks } from "./checks/forward-check.ts";
export { ENABLE_NRI, WITHOUT_NRI } from "./checks/guest-source-checks.ts";
export { hasAgent, hostChecks, mayChangeFirewall } from "./checks/host-checks.ts";
export { fleetPoolChecks } from "./checks/routed-checks.ts";
export { readNamesView } from "./running-agent.ts";
export { isOnlyInFile, localBackend, patternsIn } from "./stored-policy.ts";
