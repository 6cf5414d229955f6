// Super-clusters for docs/guide/tunnel.md: the one of its example, and those of its table of other setups.
// Each changes the text of the page as a reader with that setup would.

const IMPORTS = /^isthmus import .*/gm;
const LOGIN = "gateway:gateway-secret@";
const HASH = Bun.password.hashSync("gateway-secret", { algorithm: "bcrypt", cost: 4 });

export const SETUPS: Readonly<Record<string, (page: string) => string>> = {
  page: (page) => page,

  /** Two tunnels with certificates of their own, in each region. */
  "own-hosts": (page) =>
    page
      .replace(IMPORTS, (line) => `${line} east=${tunnelsOf("east")} west=${tunnelsOf("west")}`)
      .replace(
        /(install\.sh tunnel (\w+)\S+) .*/g,
        (_, start, region) => `${start} ${tunnelsOf(region, " ")}`,
      )
      .replace(/(install\.sh stop) .*\n.*/, `$1 ${tunnelsOf("east", " ")} ${tunnelsOf("west", " ")}`)
      .replace("root@nats-1.east.example.com isthmus", "root@gw-1.east.example.com isthmus"),

  "known-urls": (page) =>
    page.replace("  tls { ", "  reject_unknown_cluster: true\n$&verify_cert_and_check_known_urls: true, "),

  /** No TLS and no `advertise`; the password and the URLs are variables. */
  variables: (page) =>
    page
      .replace(/^ {2}(?:tls|advertise)\b.*\n/gm, "")
      .replace("password: gateway-secret", "password: $GATEWAY_PASSWORD")
      .replace(/^gateway \{([\s\S]*name: west, urls: )(\[.*\])/m, "URLS: $2\ngateway {$1$$URLS"),

  /** The password is a hash, and in the URLs. */
  hash: (page) =>
    inTurns(page)
      .replace("password: gateway-secret", () => `password: "${HASH}"`)
      .replaceAll(/nats:\/\/(?=[\w.-]+:7222)/g, `$&${LOGIN}`),
};

function tunnelsOf(region: string, separator = ","): string {
  return [1, 2].map((at) => `gw-${at}.${region}.example.com`).join(separator);
}

/** One server of east, one of west, and so on. */
function inTurns(page: string): string {
  const hosts = [...new Set(page.match(/nats-\d\.\w+\.example\.com/g))].sort();
  const switches = hosts.map(
    (host) => `/usr/share/isthmus/install.sh switch ${host.split(".")[1]} ${host}\n`,
  );
  return page
    .replace(/(?:^\S+install\.sh switch .*\n)+/m, switches.join(""))
    .replace(/(install\.sh revert) .*\n.*/, `$1 ${hosts.join(" ")}`);
}

/** The page with this many servers in each region, in place of two. */
export function withServers(page: string, count: number): string {
  const lists = /("nats:\/\/)?nats-1\.(\w+\.example\.com(?::\d+")?)(,? )(?:"nats:\/\/)?nats-2\.\2/g;
  return page.replaceAll(lists, (_, start = "", end, separator) =>
    Array.from({ length: count }, (_, at) => `${start}nats-${at + 1}.${end}`).join(separator),
  );
}
