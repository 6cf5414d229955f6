// Writes the script with which one nats-server switches to the configuration that admits the sidecars.

import type { ConfKey } from "./cluster-file.ts";
import { shellWord } from "./sidecar-pairs.ts";

const MONITORING_ADDRESS = "127.0.0.1:8222";

/** Gives a nats-server a monitoring port, and returns the URL of its health check. */
export function addMonitoring(root: ConfKey): string {
  root.add(`http: ${MONITORING_ADDRESS}`);
  root.get("http").warn(`is added as ${MONITORING_ADDRESS}, because the restart waits for the health check`);
  return `http://${MONITORING_ADDRESS}/healthz`;
}

/** Returns the URL of the server's health check on its own host, or null if it has no monitoring port.
 *  Returns "" if an environment variable names the host, because its value here may be another server's.
 *  Records an error if the file turns the HTTP port off, or lets the server choose a port at random. */
export function healthUrlOf(root: ConfKey): string | null {
  const secure = root.get("https", "https_port");
  const portOf = (key: ConfKey) => Number(key.text.split(":").at(-1));
  const isSecure = portOf(secure) !== 0;
  const listen = isSecure ? secure : root.get("http", "http_port", "monitor_port");
  if (!listen.exists) return null;
  // Adding `http` would not override this key, because nats-server applies its keys in random order.
  if (listen.text !== "" && portOf(listen) <= 0)
    listen.refuse(
      "the restart needs a fixed monitoring port for its health check; " +
        "set one or remove this key on the server, and copy the file again",
    );
  const hostOf = (key: ConfKey) => /^(.+):-?\d+$/.exec(key.text)?.[1];
  // Without a host of its own, the monitoring port uses the host of the client port.
  const withHost = [listen, root.get("listen")].find(hostOf);
  const source = withHost ?? root.get("host", "net");
  const host = withHost === undefined ? source.text : hostOf(withHost)!;
  const isWildcard = ["", "0.0.0.0", "::", "[::]"].includes(host);
  if (!isWildcard && source.value?.variable) return "";
  const bracketed = /^[^[]*:/.test(host) ? `[${host}]` : host;
  const address = `${isWildcard ? "127.0.0.1" : bracketed}:${portOf(listen)}`;
  const path = `/${root.get("http_base_path").text}/healthz`.replaceAll(/\/+/g, "/");
  return `${isSecure ? "https" : "http"}://${address}${path}`;
}

/** Returns the name under which the script expects a version of a file in its own folder. */
export function stagedName(file: string, version: "old" | "new"): string {
  return `${file.replaceAll("/", "%")}.${version}`;
}

const SHELL_FUNCTIONS = `fail() { echo "$HOSTNAME: $1" >&2; exit 1; }
# Writing into the existing files keeps their owners and modes.
use() { for file in "\${files[@]}"; do cat "$here/\${file//\\//%}.$1" >"$file"; done; }
matches() { cmp -s "$1" "$here/\${1//\\//%}.$2"; }
property() { systemctl show "$unit" --value --property "$1"; }
# Succeeds if an argument of the running server names the configuration file.
runs_config() (
  cd "$process/cwd" || exit
  while IFS= read -rd '' word; do [ "\${word#-*=}" -ef "$config" ] && exit; done <"$process/cmdline"
  exit 1
)
get() { curl --fail --silent --insecure --noproxy '*' --max-time 10 "$1"; }
# Waits until the running server has routes to all others, because a restart could cost JetStream its quorum.
wait_for_cluster() {
  echo "$HOSTNAME: waiting until all $servers servers of the cluster are connected"
  SECONDS=0
  connected=
  while :; do
    if routes=$(get "\${health%/healthz*}/routez"); then
      connected=$(($(grep -o '"remote_id": *"[^"]*"' <<<"$routes" | sort -u | wc -l) + 1))
      [ "$connected" -ge "$servers" ] && return
    elif [ -z "$connected" ]; then
      echo "$HOSTNAME: the monitoring port does not respond, so the other servers were not checked"
      return
    fi
    [ $SECONDS -lt "$wait_seconds" ] ||
      fail "not restarted, because only $connected of $servers servers are connected; start the others"
    sleep 1
  done
}
# Checks the configuration with the server's user, groups, program, folder and variables.
check() (
  program=nats-server
  exec </dev/null
  if [ -e "$process/environ" ]; then
    read -rd '' program <"$process/cmdline"
    cd "$process/cwd"
    exec <"$process/environ"
  fi
  options=$(getent group $groups | awk -F: '{ print (NR == 1 ? "-g" : "-G") $1 }')
  IFS=$'\\n'
  runuser -u "\${user:-root}" $options -- bash --norc -c \\
    'while IFS= read -rd "" each; do export "$each"; done; exec "$@"' check "$program" -t -c "$config"
)
`;

/** Returns a Bash script. `main` is the name of the configuration file, and `changed` lists the files to
 *  replace, relative to the folder of `main`. `serverCount` is the size of the cluster. */
export function restartScript(
  main: string,
  changed: readonly string[],
  healthUrl: string,
  serverCount: number,
): string {
  return `#!/bin/bash
# Switches this host's nats-server to the .new files in this folder, and waits until it is healthy.
# After a successful restart, running it again only waits.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
unit=\${NATS_UNIT:-nats-server}
main=${shellWord(main)}
files=(${changed.map(shellWord).join(" ")})
health=${shellWord(healthUrl)}
health=\${NATS_HEALTH_URL:-$health}
servers=\${NATS_SERVER_COUNT:-${serverCount}}
wait_seconds=\${NATS_WAIT_SECONDS:-300}
# Debian's package and the units of NATS keep the configuration directly in /etc.
if [ -e "$here/../$main" ]; then folder=$here/..; else folder=$here/../..; fi
cd "\${NATS_CONFIG_DIR:-$folder}"

${SHELL_FUNCTIONS}
command -v curl >/dev/null || fail "install curl, which the health check needs"
[ "$(property LoadState)" != not-found ] || fail "there is no service $unit; set NATS_UNIT"
[ -n "$health" ] || fail "the monitoring address is a variable; set NATS_HEALTH_URL to this host's /healthz"
user=$(property User) group=$(property Group) process=/proc/$(property MainPID) config=$PWD/$main
if [ -e "$process/environ" ]; then
  runs_config ||
    fail "$unit does not run with $config; set NATS_UNIT or NATS_CONFIG_DIR, or import the file that it uses"
  # The server may have dropped its privileges itself, and its program must not get them back.
  user=$(id -nu "$(awk '$1 == "Uid:" { print $2 }' "$process/status")")
  groups=$(awk '$1 == "Gid:" { print $2 } $1 == "Groups:" { $1 = ""; print }' "$process/status")
else
  groups="$group $(id -G "\${user:-root}") $(property SupplementaryGroups)"
fi
if [ -d "$here/../leaf-tls" ]; then
  chown -R "root:\${group:-$(id -g "\${user:-root}")}" "$here/../leaf-tls"
  chmod -R u=rwX,g=rX,o= "$here/../leaf-tls"
fi
is_done=$([ -e "$here/restarted" ] && echo true || echo false)
for file in "\${files[@]}"; do
  matches "$file" new && continue
  matches "$file" old || fail "$PWD/$file is not the file that was imported, so it was not replaced"
  is_done=false
done
if ! $is_done; then
  if [ -e "$process/environ" ] && [ "$servers" != 1 ]; then wait_for_cluster; fi
  rm -f "$here/restarted"
  trap 'use old' EXIT
  use new
  check || fail "the new configuration is invalid, so the server keeps the old one and was not restarted"
  trap - EXIT
  systemctl restart "$unit"
  touch "$here/restarted"
fi
echo "$HOSTNAME: waiting for $health"
# With JetStream, this succeeds only when the server's streams and consumers have caught up.
SECONDS=0
until get "$health" >/dev/null; do
  [ $SECONDS -lt "$wait_seconds" ] ||
    fail "the server is not healthy; see journalctl -u $unit. Its old files are in $here"
  sleep 1
done
echo "$HOSTNAME: healthy"
`;
}
