export { EventSocket, type EventSocketOptions } from "./event-socket.ts";
export { hasErrno, KernelError } from "./kernel-error.ts";
export * from "./messages.ts";
export * from "./netfilter.ts";
export { type Netns, netnsOf } from "./netns.ts";
export {
  type Answers,
  MAX_SEND_BYTES,
  RequestSocket,
  requireNetlink,
  withSocket,
} from "./request-socket.ts";
export { ReusedSocket } from "./reused-socket.ts";
export { type Syn, sendSyn } from "./send-syn.ts";
