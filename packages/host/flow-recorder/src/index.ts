export { type EvaluatedFlow, evaluateFlows, type FlowEvaluation } from "./evaluate-flows.ts";
export { FleetNetworkFile } from "./fleet-network-file.ts";
export { FlowRecorder, type FlowRecorderDeps, type FlowSource } from "./flow-recorder.ts";
export { createFlowSource, removeFlowTables } from "./flow-source.ts";
export type { BoundGuest, BoundGuests } from "./guests/bound-guests.ts";
export { GuestFlowRecorder, type GuestFlowRecorderDeps } from "./guests/guest-flow-recorder.ts";
export { createGuestFlowSource } from "./guests/guest-flow-source.ts";
export { GuestFlowTable } from "./guests/guest-flow-table.ts";
export { FlowJournal } from "./journal/flow-journal.ts";
export { parsePrefixes } from "./parse-prefixes.ts";
export type { RecordingLoop, RecordingStatus } from "./recording-loop.ts";
export { parseSampleFlows, type SampleFlow } from "./sample-flows.ts";
export { SampleRecorder, type SampleSource } from "./sample-recorder.ts";
export type { FlowWatermark } from "./send-schedule.ts";
export { KernelFlowTable } from "./tables/kernel-flow-table.ts";
export {
  type AcceptedSocket,
  acceptedSockets,
  countConnections,
  listeningPorts,
} from "./tables/listening-ports.ts";
