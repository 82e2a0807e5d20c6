export { type EstateWorkload, readEstateFile } from "./estate/read-estate.ts";
export { readSampleTraffic, type SampleTraffic } from "./estate/sample-traffic.ts";
export { BUS_URLS, BusRelay } from "./netns/bus-relay.ts";
export { DemoLab } from "./netns/demo-lab.ts";
export {
  type Cell,
  cellsOf,
  isDeclared,
  matrixText,
  observe,
  type Target,
  targetText,
} from "./netns/matrix.ts";
export { inNetns, type LabHost, Netlab } from "./netns/netlab.ts";
export { Peer } from "./netns/peer.ts";
export type { Attempt, AttemptResult, Counts, PeerPort } from "./netns/peer-messages.ts";
export { probeTargets, servedPorts } from "./netns/targets.ts";
export { runTool } from "./netns/tool.ts";
export { ProcessRecords, stopOrphanedProcesses } from "./stack/orphaned-processes.ts";
export { Stack } from "./stack/stack.ts";
export {
  holdsPolicies,
  openStateDirectory,
  type StateDirectory,
} from "./stack/state-directory.ts";
