export {
  type AgentActor,
  createAgentActor,
  type SynchronousGuests,
  type SynchronousHost,
} from "./agent-actor.ts";
export { idleSurvey } from "./idle-survey.ts";
export { MemoryBackend } from "./memory-backend.ts";
export { MemoryGuestStore } from "./memory-guest-store.ts";
export { MemoryStore } from "./memory-store.ts";
