#!/bin/sh
# Usage: sqlite.sh setup|work|check JOURNAL_MODE SYNCHRONOUS
# Each transaction adds a row to two tables. With `delete full`, SQLite's default, a power loss may
# undo the last commit, and with `memory full` a crash may damage the file. Both are documented.
# `delete extra` and `wal full` pass.

case $1 in
setup)
    sqlite3 db 'create table a(n, pad); create table b(n, pad)'
    ;;
work)
    {
        echo "pragma journal_mode=$2; pragma synchronous=$3; pragma wal_autocheckpoint=8;"
        for n in 1 2 3 4 5 6 7 8; do
            echo "begin; insert into a values($n, zeroblob(1500));"
            echo "insert into b values($n, randomblob(1500)); commit; select 'committed $n';"
        done
    } | sqlite3 -bail db
    ;;
check)
    last=0
    while read -r word n; do
        if [ "$word" = committed ]; then last=$n; fi
    done
    found=$(sqlite3 db "pragma integrity_check;
        select 'half a transaction' where (select total(n) from a) != (select total(n) from b);
        select 'a commit is lost' where (select count(*) from a) < $last" 2>&1)
    [ "$found" = ok ] || { echo "${found#ok?}" && exit 1; }
    ;;
esac
