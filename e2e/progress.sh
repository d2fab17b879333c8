#!/usr/bin/env bash
# progress.sh TOTAL NOUN PATTERN [TAIL]: reads what a long build prints, and says every 15 s how far it is.
#
#   go build -v … 2>&1 | progress.sh 3100 packages '^[^ ]+$'
#
# Lines that match PATTERN (an extended regular expression) are counted; all others are shown. A build that ends earlier says nothing.
# TAIL is the percentage of the time that comes after the last such line.
set -euo pipefail
[ $# = 3 ] || [ $# = 4 ] || { echo "usage: progress.sh TOTAL NOUN PATTERN [TAIL]" >&2; exit 2; }
total=$1 noun=$2 pattern=$3 tail=${4:-0}
work=$((100 * total / (100 - tail)))
EVERY=15

# thousands NUMBER: 12345 as 12,345
thousands() {
  local n=$1
  while [[ $n =~ ^([0-9]+)([0-9]{3}.*)$ ]]; do n=${BASH_REMATCH[1]},${BASH_REMATCH[2]}; done
  echo "$n"
}

# remaining SECONDS
remaining() {
  if [ "$1" -ge 90 ]; then echo "about $((($1 + 30) / 60)) min left"; else echo "about $((($1 + 9) / 10 * 10)) s left"; fi
}

report() {
  local text
  text="$((100 * count / work)) % ($(thousands "$count") of $(thousands "$total") $noun)"
  if [ "$count" -ge "$total" ]; then
    text="all $(thousands "$total") $noun, finishing"
    if [ $((counted_at * work / total)) -gt $SECONDS ]; then text+=", $(remaining $((counted_at * work / total - SECONDS)))"; fi
  elif [ "$count" -gt 0 ]; then
    text+=", $(remaining $((SECONDS * (work - count) / count)))"
  fi
  echo "    $text"
}

count=0 counted_at=0 line='' next=$EVERY
while true; do
  status=0
  # A read that times out leaves in `part` what has come of the line.
  IFS= read -r -t 1 part || status=$?
  line+=$part
  if [ $status = 0 ]; then
    if [[ $line =~ $pattern ]]; then count=$((count + 1)) counted_at=$SECONDS; else printf '%s\n' "$line"; fi
    line=
  elif [ $status -le 128 ]; then
    break
  fi
  if [ $SECONDS -ge $next ]; then report; next=$((SECONDS + EVERY)); fi
done
if [ -n "$line" ]; then printf '%s\n' "$line"; fi
