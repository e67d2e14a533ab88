#!/usr/bin/env bash
# Makes the RPM from the Debian package, so that both have the same files and scripts.
#
#   build.sh DEB DIR   writes muster-VERSION-RELEASE.ARCHITECTURE.rpm to DIR and prints its path
#
# RPM_RELEASE and RPM_PAYLOAD set the release and the compression.
# shellcheck disable=SC2016 # The prologues are code for the scriptlets.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
deb=$1
mkdir -p "$2"
dir=$(realpath "$2")
work=$(mktemp -d -p "${TMPDIR:-/var/tmp}")
trap 'rm -rf "$work"' EXIT

version=$(dpkg-deb --field "$deb" Version)
dpkg-deb --extract "$deb" "$work/files"
share=$work/files/usr/share
mv "$share/zsh/vendor-completions" "$share/zsh/site-functions"
rm "$share/doc/muster/copyright"
install -D -m 644 -t "$share/licenses/muster" "$here/../../LICENSE"

# scriptlet NAME PROLOGUE DEBIAN_SCRIPT…: rpm tells a script how many versions will be installed. The prologue turns that
# number into the arguments that dpkg would give.
scriptlet() {
    { echo "$2"; (cd "$here/../deb" && tail --quiet -n +2 "${@:3}"); } | sed 's/%/%%/g' >"$work/scripts/$1"
}

mkdir "$work/scripts"
# On an upgrade, rpm runs the old version's %preun last. So the node is drained in the new version's %pre. The schema is
# checked before that, because rpm runs nothing after a refusal that could start the node again.
scriptlet pre '[ "$1" -gt 1 ] || exit 0; set -- upgrade' preinst prerm
scriptlet post 'if [ "$1" -gt 1 ]; then set -- configure earlier; else set -- configure ""; fi' postinst
scriptlet preun '[ "$1" -eq 0 ] || exit 0; set -- remove' prerm
scriptlet postun '[ "$1" -eq 0 ] || exit 0; set -- remove' postrm

rpmbuild --quiet -bb "$here/muster.spec" --define "_topdir $work/top" --define "_dbpath $work/db" \
    --define "muster_version ${version%-*}" --define "muster_release ${RPM_RELEASE:-${version##*-}}" \
    --define "muster_files $work/files" --define "muster_scripts $work/scripts" \
    --define "_binary_payload ${RPM_PAYLOAD:-w6.xzdio}" --define "_buildhost localhost" >&2
package=$(find "$work/top/RPMS" -name '*.rpm')
install -m 644 -t "$dir" "$package"
echo "$dir/${package##*/}"
