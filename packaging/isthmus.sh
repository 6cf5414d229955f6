#!/bin/sh
# The command `isthmus` of the npm package. It runs Isthmus with the Bun that the package depends on.
#   isthmus start   starts a server on the loopback address, with the shipped appliance.yaml
#   isthmus demo    starts two regions and sends messages between them
# All other arguments are those of the executable.
here=$(dirname "$(readlink -f "$0")")/..
main=$here/src/main.ts
case $1 in
  start) shift; set -- -c "$here/appliance.yaml" "$@" ;;
  demo) shift; main=$here/examples/demo/demo.js ;;
esac
# Bun would collect garbage every second, and each collection delays messages by 1 to 3 ms.
export BUN_GC_TIMER_INTERVAL="${BUN_GC_TIMER_INTERVAL:-10000}"
# Bun is inside of this package or beside it. Without install scripts only its platform package has the program.
for bun in "$here"/node_modules/bun/bin/bun.exe "$here"/../bun/bin/bun.exe \
  "$here"/node_modules/@oven/*/bin/bun "$here"/../@oven/*/bin/bun "$(command -v bun)"; do
  "$bun" --version >/dev/null 2>&1 && exec "$bun" --config="$here/bunfig.toml" --no-env-file "$main" "$@"
done
echo "isthmus: Bun is missing; install this package with all its dependencies" >&2
exit 1
