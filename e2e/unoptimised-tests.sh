#!/usr/bin/env bash
# A wrapper of rustc that leaves test programs unoptimised, and the libraries that they use as they are. Cargo has one setting for both.
# Not sh: dash drops variables such as CARGO_BIN_EXE_kubectl-entente.
case " $* " in *" --test "*) exec "$@" -C opt-level=0 -C debug-assertions=off -C codegen-units=16 ;; esac
exec "$@"
