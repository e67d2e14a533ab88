. "${BASH_SOURCE[0]%/*}/../../common/tests/checkers.sh"

for rendering; do
    is_new "$rendering/preseed.cfg" || continue
    # It gets a database of its own. An unknown type is only a warning to it.
    printf 'Config: none\nTemplates: none\n\nName: none\nDriver: File\nFilename: %s\n' "$PWD/debconf.dat" >debconf.conf
    DEBCONF_SYSTEMRC=debconf.conf LC_ALL=C debconf-set-selections -c "$rendering/preseed.cfg" 2>&1 | tee said >&2
    [ ! -s said ]
done

# The watcher of the log reports the mirror, and an error of apt that is no longer among the last lines.
machine_for "$1" bios
mkdir -p "$root"/{usr/share/debconf,var/log,tmp/muster}
cat >"$root/usr/share/debconf/confmodule" <<'END'
tail() { if [ "$1" = -f ]; then cat "$2"; else busybox tail "$@"; fi; }
END
echo http://example.org/debian >"$root/tmp/muster/mirror"
printf 'Jan  1 10:00:00 %s\n' 'in-target: E: Unable to locate package htop' {1..9} \
    'choose-mirror[1]: mirror does not support the release' >"$root/var/log/syslog"
echo 'set -- watch; . /files/install.sh' >watch
check_causes watch 'Unable to locate package htop' 'Mirror: http://example.org/debian'

# steps RENDERING COMMANDS: a fresh machine, and the script `steps`, which calls functions of install.sh.
steps() {
    machine_for "$1" bios
    mkdir -p "$root/tmp/muster"
    grep -v '^\. /usr/share/debconf\|^"stage_' "$1/install.sh" >steps
    cat >>steps <<'END'
stop() { echo "$1" >&2; exit 1; }
forget() { echo "forget $1" >>/commands; }
answer() { :; }
unasked() { :; }
END
    echo "$2" >>steps
}

# repository_faults KEY_FILE COMPONENT…: prints what the installer finds wrong with the repository in /files.
repository_faults() {
    cp "$1" "$root/files/key"
    { cat steps; echo "muster_check_apt_repository http://example.org/ '' ${*:2} </files/key"; } >check
    inside check 2>/dev/null
}

# Real gpgv reads the keys that the installer has decoded.
check_signatures() {
    local repository owner
    local -x GNUPGHOME
    GNUPGHOME=$(mktemp -d)
    steps "$1" :
    repository=$root/files/repository
    mkdir "$repository"
    { echo /usr/bin/gpgv; ldd /usr/bin/gpgv | grep -o '/[^ ]*'; } | xargs cp -L --parents -t "$root"
    for owner in ana ben; do
        gpg --quiet --batch --passphrase '' --quick-generate-key "$owner@example.org" ed25519 2>/dev/null
        gpg --export --armor "$owner@example.org" >"$owner.asc"
    done
    cat ben.asc ana.asc >both.asc
    echo 'Components: main updates/extra' >"$repository/Release"
    gpg --local-user ana@example.org --detach-sign --output "$repository/Release.gpg" "$repository/Release"
    for _ in detached inline; do
        [[ $(repository_faults ana.asc main extra)$(repository_faults both.asc main) = '' ]]
        [[ $(repository_faults ben.asc main) = *'not signed with its key'* ]]
        [[ $(repository_faults ana.asc mian) = *'no component mian'* ]]
        gpg --yes -u ana@example.org --clearsign --output "$repository/InRelease" "$repository/Release"
    done
    gpgconf --kill gpg-agent
    rm -r "$GNUPGHOME" "$root/usr/bin/gpgv"
}

# The installer sees only the Ethernet NICs.
check_infiniband() {
    steps "$1" 'cp /files/interfaces $files; name_cards; write_infiniband'
    mkdir -p "$root"/sys/class/net/{ibft0,roce0,roce1}
    echo 52:54:00:00:00:01 | tee "$root"/sys/class/net/{ibft0,roce0,roce1}/address >/dev/null
    inside steps >&2
    rm -r "$root/sys/class/net"
    check_ipoib "$root/target"
    check_ifupdown "$1/interfaces"
}

for rendering; do
    [[ $rendering != *-infiniband ]] || check_infiniband "$rendering"
done

steps "$1" stage_disks
check_stops cancelled steps
for rendering; do
    [[ $rendering = *-own-sources ]] || continue
    steps "$rendering" 'configure_wget; stage_disks; stage_proxy; add_repositories'
    inside steps >&2
    has_lines "$root/commands" 'forget /dev/nvme0n1'
    has_lines "$root/etc/wgetrc" 'no_proxy = tools.example.net' 'proxy_user = LAB\ana'
    check_certificate "$root/tmp/muster/ca.pem"
    check_apt_sources "$root/target"
    check_apt_proxy "$root/target" 90proxy
    steps "$rendering" stage_disks
    check_stops early-fails steps
    steps "$rendering" stage_disks
    check_stops no-repository steps
    grep -q 'no signed release' "$root/reports"
    check_signatures "$rendering"
done
echo '`debconf-set-selections`'
