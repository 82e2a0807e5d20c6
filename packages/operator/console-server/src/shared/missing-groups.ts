/** Explains why an ID token has no groups, and what the console's administrator can do. */
export function explainMissingGroups(
  claim: string,
  idToken: Readonly<Record<string, unknown>>,
): string {
  const problem = `The identity provider sent no "${claim}" claim.`;
  // Entra ID replaces a long list with a reference to its Graph API.
  if (Object.hasOwn(idToken._claim_names ?? {}, claim)) {
    return (
      `${problem} Microsoft Entra ID omits it for a user in more than 200 groups. Have it send ` +
      "only the groups assigned to the application, or use app roles with --oidc-groups-claim roles."
    );
  }
  if (idToken.iss === "https://accounts.google.com") {
    return claim === "hd"
      ? `${problem} Google sends it only for accounts of a Workspace domain.`
      : `${problem} Google sends no groups. Admit a Workspace domain with --oidc-groups-claim hd, ` +
          "or sign in through a broker that reads Google's groups.";
  }
  if (/^(realm|resource)_access\./.test(claim)) {
    return (
      `${problem} By default, Keycloak puts roles only in the access token. Turn on ` +
      '"Add to ID token" in their mapper, and check that the user has a role.'
    );
  }
  return (
    `${problem} Check the user's groups, --oidc-groups-claim and --oidc-scopes. Microsoft Entra ID ` +
    "omits groups above 200, and Google sends none; see docs/operations/console.md."
  );
}
