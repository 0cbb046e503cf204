#!/bin/sh
# kafka-run-class.sh [-daemon] [JVM OPTION...] CLASS|TOOL [ARGUMENT...]
# As in Apache's download, the other scripts run this one: a variable set here applies to them all.

self=$(readlink -f -- "$0") || exit
daemon=
while :; do
	case $1 in
	-daemon) daemon=$1 ;;
	-name) shift ;;
	-loggc | -X*) ;;
	-D* | -javaagent:*) KAFKA_OPTS="$KAFKA_OPTS $1" ;;
	*) break ;;
	esac
	shift
done
export KAFKA_OPTS KAFKA_JMX_OPTS JMX_PORT LOG_DIR

main=$1
[ $# -eq 0 ] || shift
case $main in
kafka-* | connect-* | zookeeper-*) exec "${self%/*}/$main" ${daemon:+"$daemon"} "$@" ;;
*) exec "${self%/*}/kafka-run-class" ${main:+"$main"} ${daemon:+"$daemon"} "$@" ;;
esac
