#!/bin/sh
# Stands in for flatcar-install and coreos-installer.
echo "installer $*" >>/commands
[ ! -e /files/error ] || { cat /files/error >&2; exit 1; }
while [ $# != 0 ]; do
    case $1 in
        -i | --ignition-file | -f) cmp "$2" "/files/$2" || exit 1 ;;
        --network-dir) cp "$2"/* /target || exit 1 ;;
    esac
    shift
done
