#!/bin/sh
# Runs in debian-installer, once for each stage. The kernel arguments start the first stage, and that one plans the
# others. So the commands of the preseed file stay free for hooks.
. /usr/share/debconf/confmodule
self=/tmp/install.sh
files=/tmp/muster

[common/report.sh]

# stop TEXT: shows the text and never returns. The installer's other consoles have a shell and the log.
stop() {
    touch $files/stopped
    {
        printf 'Template: muster/stopped\nType: error\nDescription: The install has stopped\n'
        printf '%s\n' "$1" | sed '/^$/d; s/^/ /; $!s/$/\n ./'
    } >$files/templates
    db_x_loadtemplatefile $files/templates d-i
    while sleep 1; do
        db_input critical muster/stopped
        db_go
    done
}

# report_failure TEXT: reports the first failure, with the end of the log. Lines with the token are left out.
report_failure() {
    [ ! -e $files/stopped ] || return 0
    touch $files/stopped
    muster_report failed "$1
$(tail -n 100 /var/log/syslog | grep -v '/t/\|DEBUG\| kernel: ' | tail -n 7 | cut -c 17-146)"
}

fail() {
    report_failure "$1"
    stop "$1"
}

# must COMMAND…: ends the install if the command fails.
must() { "$@" || fail "This command ended with status $?: $*"; }

# The installer has no hook for failures: it shows a dialog and waits. Its scripts all do that by db_input, which
# succeeds only if the dialog will be shown. Its compiled programs write to the log first.
watch_for_failures() {
    cat >>/usr/share/debconf/confmodule <<END
db_input() { _db_cmd "INPUT \$@" || return; sh $self dialog "\$2" || true; }
END
    sh $self watch </dev/null >/dev/null 2>&1 3>&- 4>&- 5>&- 6>&- &
}

stage_dialog() {
    db_metaget "$1" description
    report_failure "The installer has stopped at $1: $RET"
}

stage_watch() {
    tail -f /var/log/syslog | while read -r line; do
        case $line in
            *choose-mirror*"mirror does not "* | *choose-mirror*"broken mirror"*)
                report_failure "The mirror does not answer, or lacks this release. Check the params mirror and http-proxy." ;;
            *anna*"no packages matching running kernel"*)
                report_failure "The mirror has no modules for this installer. Run: muster media add "'debian-13' ;;
            *anna*"bad d-i Packages file"* | *anna*"package retrieval failed"*)
                report_failure "The installer cannot load its parts from the mirror." ;;
            *main-menu*"Menu item "*" failed"*)
                report_failure "A step of the installer has failed." ;;
        esac
    done
}

# fetch FILE…: fetches files of this machine from any node.
fetch() {
    for pause in 0 2 8 20 30 60; do
        sleep $pause
        for url in 'http://NODE/machines/UUID'; do
            while wget -q -t 1 -T 20 --no-proxy -O "$files/$1" "$url/t/TOKEN/$1"; do
                shift
                [ $# -gt 0 ] || return 0
            done
        done
    done
    fail "No node gave the file $1."
}

# plan STAGE PATH: has the installer run a stage, as one of its own scripts.
plan() {
    mkdir -p "${2%/*}"
    printf '#!/bin/sh\nexec sh %s %s\n' $self "$1" >"$2"
    chmod +x "$2"
}

# Replaces each @MAC@ in the network settings by the name of that card.
name_cards() {
    for card in /sys/class/net/*; do
        sed -i "s/@$(cat "$card/address")@/${card##*/}/g" $files/interfaces
    done
    unknown=$(sed -n 's/.*@\([0-9a-f:]\{17\}\)@.*/\1/p' $files/interfaces | sort -u)
    [ -z "$unknown" ] || fail "The network settings name a card that the installer does not find: $unknown. Nothing was erased.
$(grep . /sys/class/net/*/address | sed 's,/sys/class/net/,,; s,/address:, ,')"
}

stage_start() {
    mkdir -p $files
    fetch preseed.cfg interfaces late.sh
    name_cards
    watch_for_failures
    . /lib/preseed/preseed.sh
    early=$(debconf-get preseed/early_command)
    (preseed_location file://$files/preseed.cfg) || fail "The installer cannot read the preseed file."
    [ "$(debconf-get preseed/early_command)" = "$early" ] || preseed_command preseed/early_command
    plan disks /lib/partman/init.d/00muster
    plan sources /usr/lib/post-base-installer.d/90muster
    plan system /usr/lib/finish-install.d/08muster
    plan done /usr/lib/finish-install.d/96muster
    mirror=mirror/$(debconf-get mirror/protocol)
    mirror=$(debconf-get "$mirror/hostname")$(debconf-get "$mirror/directory")
    muster_report "" "The installer of Debian $(cat /etc/default-release) has started on $(uname -m), with the mirror $mirror" || true
}

[common/disks.sh]

[common/secret.sh]

# answer QUESTION VALUE: as a line of the preseed file, but it is not logged.
answer() {
    db_set "$1" "$2" || { db_register debian-installer/dummy "$1" && db_set "$1" "$2"; }
    db_fset "$1" seen true
}

# forget DISK: removes the marks of RAID, LVM and LUKS. The partitioner would start such volumes and then find them busy.
forget() {
    name=${1#/dev/}
    for part in /sys/block/$name/$name* /sys/block/$name; do
        [ -e "$part" ] || continue
        for array in "$part"/holders/md*; do
            [ ! -e "$array" ] || mdadm --stop "/dev/${array##*/}"
        done
        mdadm --zero-superblock "/dev/${part##*/}"
        [ ! -e "$part/partition" ] || [ "$(cat "$part/size")" -lt 2048 ] || dd if=/dev/zero "of=/dev/${part##*/}" bs=1M count=1
    done >/dev/null 2>&1
}

# partition DISK NUMBER: prints its device.
partition() {
    case $1 in *[0-9]) echo "$1p$2" ;; *) echo "$1$2" ;; esac
}

# plan_raid DISK DISK: each disk gets a partition for the boot loader, and its half of /boot and of /.
plan_raid() {
    loader='1 1 1 free $lvmignore{ } method{ biosgrub } .'
    [ ! -d /sys/firmware/efi ] || loader='538 538 538 free $lvmignore{ } method{ efi } format{ } .'
    halves='1024 1024 1024 raid $lvmignore{ } method{ raid } . 3000 10000 -1 raid $lvmignore{ } method{ raid } .'
    root='2000 10000 -1 ext4 $defaultignore{ } $lvmok{ } lv_name{ root } method{ format } format{ }'
    halves="$halves $root use_filesystem{ } filesystem{ ext4 } mountpoint{ / } ."
    answer partman-auto/expert_recipe "raid1 : $loader $halves"
    answer partman-auto-raid/recipe "1 2 0 ext4 /boot $(partition "$1" 2)#$(partition "$2" 2) . \
1 2 0 crypto-lvm - $(partition "$1" 3)#$(partition "$2" 3) ."
}

# The installer fills only one EFI partition. The other one gets a copy, so that either disk boots alone.
copy_loader() {
    [ -d /sys/firmware/efi ] || return 0
    mkdir -p $files/efi
    for disk in $(cat $files/disks); do
        grep -q "^$(partition "$disk" 1) " /proc/mounts && continue
        must mount -t vfat "$(partition "$disk" 1)" $files/efi
        must cp -r /target/boot/efi/EFI $files/efi/
        must umount $files/efi
    done
    must sed -i '\, /boot/efi ,s/umask=0077/&,nofail/' /target/etc/fstab
}

# The partitioner runs this whenever it starts, also after it has made a RAID.
stage_disks() {
    [ ! -e $files/disks ] || return 0
    disks=$(muster_disks 2>$files/why) || stop "$(cat $files/why)"
    passphrase=$(muster_secret passphrase) || stop "No node gave the passphrase by HTTPS. Nothing was erased."
    answer partman-crypto/passphrase "$passphrase"
    answer partman-crypto/passphrase-again "$passphrase"
    set -- $disks
    echo "$*" >$files/disks
    muster_report "" "The installer erases $*"
    for disk; do forget "$disk"; done
    plan_raid "$@"
    answer partman-auto/disk "$*"
    answer grub-installer/bootdev "$*"
}

[common/boot-order.sh]

# The installer would stop at a source of updates that it cannot reach, as at a site with only its own mirror.
stage_sources() {
    protocol=$(debconf-get mirror/protocol) suite=$(debconf-get mirror/codename) reached=
    proxy=$(debconf-get mirror/http/proxy)
    for service in $(debconf-get apt-setup/services-select | tr , ' '); do
        url=$protocol://$(debconf-get "mirror/$protocol/hostname")$(debconf-get "mirror/$protocol/directory")
        [ "$service" != security ] || url=http://$(debconf-get apt-setup/security_host)/debian-security
        if http_proxy=$proxy https_proxy=$proxy wget -q -t 2 -T 20 -O /dev/null "$url/dists/$suite-$service/InRelease"; then
            reached=${reached:+$reached, }$service
        else
            echo "Its apt sources lack $suite-$service, because $url did not serve it." >>$files/notes
        fi
    done
    answer apt-setup/services-select "$reached"
    muster_report "" "The base system is on the disk" || true
}

# write PATH TEXT: adds to a file of the new system.
write() {
    mkdir -p "/target${1%/*}" && printf '%s\n' "$2" >>"/target$1" || fail "Cannot write $1."
}

# The installer's own step refuses common names such as admin.
set_login() {
    user='admin' home=/home/admin
    must chroot /target groupadd --force "$user"
    must chroot /target useradd --create-home --shell /bin/bash --gid "$user" --groups sudo "$user"
    write /etc/sudoers.d/muster "$user ALL=(ALL:ALL) NOPASSWD: ALL"
    must chmod 440 /target/etc/sudoers.d/muster
    write $home/.ssh/authorized_keys 'ssh-ed25519 AAAAC3Nz ana'\''s $(laptop)'
    must chmod -R go= /target$home/.ssh
    must chroot /target chown -R "$user:" $home/.ssh
}

# Without resolvconf nothing reads the dns- lines of the network settings. Both DHCP clients are told to keep them.
set_resolver() {
    servers=$(sed -n 's/^[[:space:]]*dns-nameservers //p' $files/interfaces)
    search=$(sed -n 's/^[[:space:]]*dns-search //p' $files/interfaces)
    [ -n "$servers$search" ] && [ ! -L /target/etc/resolv.conf ] || return 0
    [ -n "$servers" ] || servers=$(sed -n 's/^nameserver //p' /etc/resolv.conf)
    {
        for server in $servers; do echo "nameserver $server"; done
        [ -z "$search" ] || echo search $search
    } >/target/etc/resolv.conf
    [ ! -e /target/etc/dhcpcd.conf ] || write /etc/dhcpcd.conf 'nohook resolv.conf'
    [ ! -e /target/etc/dhcp/dhclient.conf ] || write /etc/dhcp/dhclient-enter-hooks.d/muster 'make_resolv_conf() { :; }'
}

# The script gets no input, because that is the installer's line to debconf.
run_late_script() {
    must cp $files/late.sh /target/root/install-late
    must chmod 700 /target/root/install-late
    in-target sh -c 'DEBIAN_FRONTEND=noninteractive /root/install-late </dev/null 3>&-' ||
        fail "The script of param install-late ended with status $?."
    rm -f /target/root/install-late
}

stage_system() {
    must apt-install --allow-remove openssh-server sudo console-setup 'tmux' 'chrony'
    set_login
    must sed -i 's/^XKBLAYOUT=.*/XKBLAYOUT="de"/' /target/etc/default/keyboard
    clock=/etc/chrony/chrony.conf
    must sed -i 's/^\(pool\|servers\|tos minclock\) /# &/' /target$clock
    write $clock 'server ntp1.example.org'
    write $clock 'server ntp2.example.org'
    copy_loader
    muster_boot_order in-target --pass-stdout
    [ ! -s $files/interfaces ] || must cp $files/interfaces /target/etc/network/interfaces
    [ ! -s $files/late.sh ] || run_late_script
    # Last, because the new name servers may be out of reach until the restart.
    set_resolver
}

# The disks are unmounted by now. A machine that restarts without this report would be installed again.
stage_done() {
    sync
    for round in $(seq 30); do
        muster_report done "$(echo Debian is installed. $(cat $files/notes 2>/dev/null))" && return
    done
    stop "Debian is installed, but no node took the report. Cancel the install before you restart the machine."
}

"stage_$1" "${2:-}"
