# shellcheck shell=bash
# Sourced by test.sh: how long the rest of a run takes.

# The parts that `make test` waits for, in their order, with the seconds that each takes on two cores: with everything built, and on a new machine.
PARTS='
cluster                    15    45
images                     15   590
end-to-end tests compiled  10   110
installation               60    70
chart tests                40    40
end to end               1400  1400
client libraries           60    90
upgrade and uninstallation 60    60
README and quickstart     100   120
broker image              300   300
'
# The column that holds, counted from the right. A clean clone has yet to compile, whatever is cached.
if [ -x "$ROOT/target/release/entente-operator" ]; then COLUMN=1; else COLUMN=0; fi

# expected PART: by the table, the seconds from this part to the end, and those before it.
expected() {
  awk -v part="$1" -v column="$COLUMN" '
    NF { name = $0; sub(/ +[0-9]+ +[0-9]+$/, "", name); begun = begun || name == part; if (begun) rest += $(NF - column); else before += $(NF - column) }
    END { print rest + 0, before + 0 }' <<<"$PARTS"
}

# estimate PART: a text such as " (7 min gone, about 20 min left)". The table is corrected by how long the parts before took on this machine.
estimate() {
  local rest before
  read -r rest before < <(expected "$1")
  [ "$rest" -gt 0 ] || return 0
  if [ "$before" -gt 60 ]; then rest=$((rest * SECONDS / before)); fi
  echo " ($((SECONDS / 60)) min gone, about $(((rest + 30) / 60)) min left)"
}
