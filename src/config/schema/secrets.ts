// Masks secrets in text that is shown to users, such as errors and the effective configuration.

export const HIDDEN = "***";

/** Matches JWTs, nkey seeds, bcrypt hashes and the credentials of URLs. */
const SECRETS =
  /\beyJ[\w-]*\.[\w-]+\.[\w-]+|\bS[ACNOUX][A-Z2-7]{56}\b|\$2[abxy]\$\d\d\$[./A-Za-z0-9]{53}|(?<=:\/\/)[^/@\s"]+(?=@)/g;

/** Returns the text with everything that looks like a secret masked. */
export function withoutSecrets(text: string): string {
  return text.replace(SECRETS, HIDDEN);
}
