// Declares `other_password`, a second password that gateways and routes may log in with. It lets an operator
// rotate the password without an outage.

import { withOther } from "../../access/accounts/passwords.ts";
import { secret } from "../schema/kinds.ts";
import { key } from "../schema/schema.ts";

export const OTHER_PASSWORD = {
  other_password: key(
    secret("a password in quotes"),
    "A second password or hash that is also accepted, so that you can rotate the password without an outage.",
    { needs: "password" },
  ),
};

interface Passwords {
  readonly password?: string | undefined;
  readonly other_password?: string | undefined;
}

/** Returns all accepted passwords, combined into one string by withOther(), or undefined if none is set. */
export function passwordsOf({ password, other_password }: Passwords): string | undefined {
  return password === undefined ? undefined : withOther(password, other_password);
}
