#!/bin/sh
# Usage: git.sh setup|work|check [FSYNC]
# By default, git syncs neither loose objects nor references, so a power loss may lose a commit or
# damage the branch. That is documented. FSYNC is a value of `core.fsync`: with `all`, the branch
# stays readable.

commit() {
    echo "$1" >"f$1" && git add "f$1" && git commit --quiet --message "c$1"
}

case $1 in
setup)
    git init --quiet --template= --initial-branch main .
    git config user.name example
    git config user.email example@example.org
    git config maintenance.auto false
    [ -z "$2" ] || git config core.fsync "$2"
    commit 0
    ;;
work)
    for n in 1 2; do commit $n && echo "c$n"; done
    git pack-refs --all && git repack -a -d -q -n
    ;;
check)
    log=$(git log --format=%s 2>/dev/null) || { echo "the branch can't be read" && exit 1; }
    while read -r message; do
        case $log in *$message*) ;; *) echo 'a commit is lost' && exit 1 ;; esac
    done
    ;;
esac
