export {
  CONTAINER_GUESTS_PER_HOST,
  CONTAINER_LIST_INTERVAL_MS,
  CONTAINER_LIST_PATH,
  censusSocketOf,
  containerGuestId,
} from "./containers.ts";
export { type CredentialsFile, parseCredentialsFile } from "./credentials-file.ts";
export { PARTITIONS, partitionOf } from "./partition.ts";
export {
  type Auth,
  type Request,
  readAuth,
  type Signer,
  signedBytes,
  signRequest,
} from "./signed-request.ts";
