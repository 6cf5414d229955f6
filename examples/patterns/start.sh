#!/bin/sh
# Starts all servers of one example on this machine until Ctrl-C: sh examples/patterns/start.sh hybrid
# Set ISTHMUS and NATS_SERVER to use other commands than `isthmus` and `nats-server`.
set -eu
patterns=$(cd "$(dirname "$0")" && pwd)
folder=$(cd "$patterns" && cd "${1:?usage: start.sh FOLDER}" && pwd)
cd "$patterns/../.."
. "$folder/defaults.env"

logs=$(mktemp -d)
pids=""
trap 'trap - INT TERM; kill $pids 2>/dev/null || true; wait; exit 0' INT TERM
for file in "$folder"/*.conf "$folder"/*.yaml; do
  [ -e "$file" ] || continue
  name=$(basename "${file%.*}")
  case $file in
    *.conf) ${NATS_SERVER:-nats-server} -c "$file" -l "$logs/$name.log" & ;;
    *.yaml) ${ISTHMUS:-isthmus} -c "$file" -l "$logs/$name.log" & ;;
  esac
  pids="$pids $!"
  echo "$name: $logs/$name.log"
done
echo "running, until Ctrl-C"
wait
