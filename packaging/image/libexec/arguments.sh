# shellcheck shell=sh
# Sourced by the two `run` scripts: arguments NAME=VALUE override the environment. The script
# restarts through env, because a shell cannot set a variable with a hyphen in its name.
for setting; do
	shift
	case $setting in *=*) set -- "$@" "$setting" ;; esac
done
[ $# -eq 0 ] || exec env "$@" bash "$0"
