import type { EndpointState } from "@ringwall/policy";

/** Describes an endpoint in each state, to follow "it is" or "left out,". */
export const ENDPOINT_STATE_TEXTS: Readonly<Record<EndpointState, string>> = {
  healthy: "healthy",
  terminating: "terminating, and used only while its split has no ready endpoint",
  flapping: "its health check flaps, so it is used only while no other endpoint passes",
  stopped: "its agent has stopped",
  silent: "its agent sends no heartbeats",
  failing: "its health check fails",
  expired: "its lease has expired",
  "reserved-address": "at a ClusterIP, or a loopback or other reserved address",
  "weight-zero": "its weight is 0",
  draining: "draining, or not ready",
  removed: "revoked, or expired for good",
  quarantined: "quarantined",
  "host-quarantined": "on a quarantined host",
  "address-quarantined": "at an address that a quarantine denies",
  "container-bridge": "on a container bridge",
  "not-published": "no published port for callers on other hosts",
  "address-taken": "the caller's host uses the same address",
};
