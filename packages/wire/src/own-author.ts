/** The author of the commits that the version-keeper makes by itself. */
export const OWN_AUTHOR = "ringwall";
