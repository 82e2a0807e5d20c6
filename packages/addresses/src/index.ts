export {
  type AddressRange,
  formatIpNumber,
  type IpNumber,
  isMapped,
  parseIpNumber,
  parseV6,
  rangeOf,
  unmappedText,
} from "./address-range.ts";
export {
  isDomainName,
  isDomainPattern,
  isWildcardDomain,
  MAX_NAMES_PER_FLOW,
  matchesDomain,
  normalizeDomain,
  patternsOfDomain,
} from "./domain-names.ts";
export { expandPrefixes } from "./expand-prefixes.ts";
export { addressBits, EVERY_PREFIX, isIpv6 } from "./family.ts";
export { interfaceAddresses } from "./interface-addresses.ts";
export { isInterfacePattern, matchesInterface } from "./interface-names.ts";
export { bytesOfIp, ipOfBytes } from "./ip-bytes.ts";
export {
  formatIp,
  type IpGroups,
  isMappedIpv4,
  maskIp,
  parseIp,
  parseLength,
  parseV4,
} from "./ip-text.ts";
export { isCanonicalIpv4, normalizeCidr, packetCidr } from "./normalize-cidr.ts";
export {
  containsCidr,
  containsPrefix,
  type Prefix,
  parsePrefix,
  prefixMatcher,
  toCidrs,
  toPrefix,
} from "./prefix.ts";
export {
  AGGREGATE_PREFIX_LENGTH,
  NON_INTERNET_NETWORKS,
  PRIVATE_NETWORKS,
} from "./private-networks.ts";
