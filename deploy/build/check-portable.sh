#!/usr/bin/env bash
# Checks that programs load on RHEL 9 and Ubuntu 22.04: they need only glibc up to 2.34, and libgcc of GCC 11.
#
#   check-portable.sh PROGRAM…
set -euo pipefail
export LC_ALL=C
newest_glibc=2.34
newest_gcc=11

# Prints the shared libraries of a program that not every host has.
other_libraries() {
    readelf --dynamic "$1" | sed -n 's/.*(NEEDED).*\[\(.*\)\]/\1/p' |
        awk '!/^(libc|libm|libgcc_s|ld-linux.*)\.so/'
}

# newer_symbols PROGRAM PREFIX VERSION: prints the symbols that need a later version than this one.
newer_symbols() {
    local symbol
    readelf --dyn-syms --wide "$1" | awk -v wanted="@$2_[0-9]" '$7 == "UND" && $8 ~ wanted { print $8 }' |
        while read -r symbol; do
            printf '%s\n' "${symbol##*_}" "$3" | sort --version-sort --check=quiet || echo "$symbol"
        done
}

for program in "$@"; do
    needs=$(other_libraries "$program" && newer_symbols "$program" GLIBC $newest_glibc &&
        newer_symbols "$program" GCC $newest_gcc)
    if [ -n "$needs" ]; then
        echo "check-portable: $program would not load on RHEL 9, because it needs: ${needs//$'\n'/ }" >&2
        exit 1
    fi
done
