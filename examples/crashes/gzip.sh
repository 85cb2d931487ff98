#!/bin/sh
# Usage: gzip.sh setup|work|check [OPTION...]
# gzip removes a file before its compressed form is durable. So a power loss may leave neither.
# That is documented, and the option `--synchronous` prevents it.

verb=$1
shift
case $verb in
setup) seq 3000 >f ;;
work) gzip "$@" f && echo compressed ;;
check)
    found=$(cat f 2>/dev/null || zcat f.gz 2>/dev/null)
    [ "$found" = "$(seq 3000)" ] || { echo 'the file is lost' && exit 1; }
    ;;
esac
