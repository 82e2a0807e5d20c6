import { MAX_GUEST_ADDRESSES } from "@ringwall/wire";

/**
 * Limits on one report, in addition to the product-wide `LIMITS`. A report that exceeds one is
 * refused entirely.
 */
export const REPORT_LIMITS = {
  /** Services that one workload serves. */
  services: 1_000,
  /** Entries in the list of services that a workload may serve. */
  allowedServices: 64,
  /** Outbound services of one workload. */
  outbounds: 1_000,
  /** Addresses of one workload. */
  addresses: 1_024,
  /** Addresses of a guest, and pod CIDRs of a node. The record's headers repeat both. */
  guestAddresses: MAX_GUEST_ADDRESSES,
  guestNetworks: 16,
  /** Published ports that a guest's record keeps. Further ones are left out, without a refusal. */
  publishedPorts: 256,
  /** Services times service addresses. More rows than this could never fit in a record. */
  rows: 32_768,
  /** The number of descriptive attributes, and the size of each key and value. */
  attributes: 64,
  attributeBytes: 1_024,
  /** Agent keys of one workload. During a renewal the old and new keys are both valid. */
  keys: 2,
  /** The size of the stored record. Leaves room for headers under the NATS message limit. */
  recordBytes: 500 * 1_024,
} as const;
