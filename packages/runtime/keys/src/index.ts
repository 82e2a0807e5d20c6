export { signRequest } from "@ringwall/wire/node";
export {
  type Account,
  accountToken,
  createUser,
  type RoleSigner,
  type UserOptions,
  userToken,
} from "./account.ts";
export { type AuthorScope, readScope, SCOPED_AUTHOR } from "./author-scope.ts";
export {
  type ConnectionFlags,
  folderFiles,
  resolveContext,
  standaloneFiles,
  type TransportSettings,
  transportSettings,
  withAuthority,
} from "./connection-flags.ts";
export {
  type Context,
  type ContextFiles,
  contextFile,
  readContext,
  readContextFiles,
  writeLogin,
} from "./context.ts";
export { type Credentials, formatCredentials, logIn, parseCredentials } from "./credentials.ts";
export { DEFAULT_NATS_URL } from "./default-url.ts";
export { originTags, readOrigin } from "./disposable.ts";
export { KeysError, type KeysErrorCode } from "./errors.ts";
export {
  ACCOUNTS_FILE,
  BACKUP_FOLDER,
  type InitOptions,
  initKeys,
  isKeysDirectory,
  readRoot,
  replaceAccounts,
  SERVER_FOLDER,
  SERVICE_NAMES,
  type ServiceName,
  writeAccounts,
  writeKeys,
} from "./folders.ts";
export { ignoreInGit, ignoreLoginsInGit } from "./git-ignore.ts";
export { formatJoinToken, type JoinToken, parseJoinToken } from "./join-token.ts";
export { readKnownServers, rememberServers } from "./known-servers.ts";
export {
  folderSecret,
  keysSecretName,
  kubernetesSecrets,
  SECRET_FOLDERS,
  type SecretData,
  writeSecretFolder,
} from "./kubernetes.ts";
export {
  AUTHORITY_FILE,
  accountOf,
  credentialsFile,
  type Keys,
  keysIn,
  keysOf,
  type Login,
  SERVER_NAME,
} from "./login.ts";
export { isPublicKey, isSignedBy, type KeyKind, KeyPair } from "./nkey.ts";
export {
  findOperations,
  hasFlag,
  matches,
  OPERATIONS,
  type OperationWith,
  PERSON_ROLES,
  type PersonRole,
  requiresSignature,
} from "./operations.ts";
export { withPendingKey } from "./pending-key.ts";
export { createPerson, readRole, withRevokedUser } from "./people.ts";
export { type IssuedPerson, listPeople, recordPerson } from "./people-list.ts";
export { type Refusal, RequestAuthenticator, type Sender } from "./request-authenticator.ts";
export { MAX_REVOKED_HOST_KEYS, withRevokedHostKeys } from "./revoked-hosts.ts";
export {
  ACCOUNT_LOOKUP,
  type AccountName,
  REPLICA_LOOKUP,
  type Role,
  type RoleName,
  roles,
} from "./roles.ts";
export {
  accountsOf,
  createRoot,
  type Plane,
  planeOf,
  type Root,
  signerOf,
  withPlane,
} from "./root.ts";
export { withRotatedKey } from "./rotate.ts";
export { missingRevocations } from "./server-accounts.ts";
export { formatServerConfig, type ServerConfig } from "./server-config.ts";
export { AgentSigners, readSigners, type SignedRole } from "./signers.ts";
export { type Claims, readToken } from "./token.ts";
