# shellcheck shell=bash
# Sourced by test.sh: how long the rest of a run takes.

# The parts that `make test` waits for, in their order, with the seconds that each takes on two slow cores: with everything built, and in a clean clone.
# In a clean clone the last one includes the wait for lints and unit tests.
PARTS='
cluster                    25   350
images                      3   750
end-to-end tests compiled   1   110
installation               55    60
chart tests                40    40
end to end               1640  1740
client libraries           70    80
upgrade and uninstallation 55    55
README and quickstart     140   170
broker image              400   720
'
# The column that holds, counted from the right. A clean clone has yet to compile, whatever is cached.
if [ -x "$ROOT/target/release/entente-operator" ]; then COLUMN=1; else COLUMN=0; fi

# estimate PART: a text such as " (7 min gone, about 20 min left)". The table is corrected by the parts that have ended. A time between the two
# columns says nothing about the machine: that part had some of its work to do.
estimate() {
  { cat "$LOGS"/*.result 2>/dev/null || true; echo "$PARTS"; } | awk -v part="$1" -v column="$COLUMN" -v gone="$SECONDS" '
    /^[0-9]/ { name = $0; sub(/^[0-9 ]+/, "", name); took[name] = $3; next }
    NF {
      name = $0; sub(/ +[0-9]+ +[0-9]+$/, "", name); begun = begun || name == part
      if (begun) { rest += $(NF - column); next }
      real += took[name]
      expected += took[name] < $(NF - 1) ? $(NF - 1) : took[name] > $NF ? $NF : took[name]
    }
    END { if (rest) printf " (%d min gone, about %d min left)", gone / 60, (rest * (expected > 120 ? real / expected : 1) + 30) / 60 }'
}
