// The gateway logins of a cluster that is to get tunnels. A nats-server sends the login of the URL that it
// dials, or else the login in its `authorization`. A tunnel checks the same `authorization` on all its ports.
// When the tunnel then dials the other side, it sends the login of the dialed URL, if that URL has one.
// Source: gateway.md §6.

import { isHash } from "../../accounts/passwords.ts";
import type { ConfKey } from "./cluster-file.ts";
import type { Region, Regions } from "./tunnel-regions.ts";
import { checksKnownUrls } from "./tunnel-tls.ts";

export class TunnelLogins {
  /** The `authorization` block for the tunnels' file; undefined if the nats-servers check no user. */
  readonly authorization: object | undefined;
  /** The login that this cluster accepts, as `user:password@`; "" if it checks no password. */
  readonly #own: string = "";
  readonly #isHashed: boolean = false;

  constructor(gateway: ConfKey, { own, others }: Regions) {
    const login = gateway.get("authorization");
    const [user, password] = [login.get("user", "username").text, login.get("password", "pass")];
    const timeout = login.get("timeout").plain;
    // With verify_and_map or verify_cert_and_check_known_urls, nats-server checks only the certificate.
    if (gateway.get("tls").get("verify_and_map").isOn) this.authorization = { user, timeout };
    else if (user !== "" && !checksKnownUrls(gateway)) {
      this.authorization = { user, password: password.text, timeout };
      this.#isHashed = isHash(password.text);
      const clear = this.#isHashed
        ? [own, ...others].flatMap(({ urls }) => urls).find((url) => url.user === user)
        : { password: password.text };
      if (clear === undefined)
        password.refuse(
          `is a hash, and no URL has the password; add an entry ${own.name} whose URL has this login`,
        );
      this.#own = textOf(user, clear?.password ?? "");
    }
    const sentToLearned = this.#isHashed ? "" : textOf(user, password.text);
    const odd = others.find((region) => ![sentToLearned, ""].includes(loginOf(region)));
    odd?.entry?.warn(
      "has a login that servers do not send to addresses that they learn, so they reconnect more " +
        "slowly during the restarts; let the regions take turns, see docs/guide/tunnel.md",
    );
  }

  /** Returns the login for this region's URLs in the nats-servers' new file: "" or `user:password@`. */
  atServer(region: Region): string {
    if (this.#own === "") return loginOf(region);
    return this.#isHashed ? this.#own : "";
  }

  /**
   * Returns the login for this region's URLs in the tunnels' file. If the tunnel checks no password, the URLs
   * get no login. Otherwise the tunnel would log in on behalf of any peer that reaches it.
   */
  atTunnel(region: Region): string {
    if (this.#own === "") return "";
    const login = loginOf(region) || this.#own;
    return login === this.#own && !this.#isHashed ? "" : login;
  }
}

function loginOf({ urls }: Region): string {
  const url = urls.find(({ user }) => user !== null);
  return url === undefined ? "" : textOf(url.user!, url.password!);
}

function textOf(user: string, password: string): string {
  return `${encodeURIComponent(user)}:${encodeURIComponent(password)}@`;
}
