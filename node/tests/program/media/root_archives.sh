#!/usr/bin/env bash
# One case of root_archives.rs: root_archives.sh CASE. It changes a made-up image, and looks at what `media add --root` makes of it.
# shellcheck disable=SC2016
set -Eeuo pipefail
media=$(realpath "$(dirname "$0")/../../../../deploy/media")
scratch=$(mktemp -d -p /var/tmp)
trap 'rm -rf "$scratch"' EXIT
trap 'echo "line $LINENO, called from ${BASH_LINENO[*]}: $BASH_COMMAND"; cat "$scratch/said"' ERR
units=etc/systemd/system

# put FILE [LINE…]
put() { mkdir -p "$(dirname "$1")" && printf '%s\n' "${@:2}" >"$1"; }
files() { for file; do put "$file" "$file"; done; }
link() { mkdir -p "$(dirname "$2")" && ln -sfn "$1" "$2"; }
unit() { put "usr/lib/systemd/system/$1" '[Install]' "WantedBy=${2:-multi-user.target}" "${@:3}"; }
kernels() { for version; do files "boot/vmlinuz-$version" "usr/lib/modules/$version/modules.builtin"; done; }

# image [el]: enters a new image that has all that an install and a diskless machine need.
image() {
    rm -rf "$scratch/image" && mkdir "$scratch/image" && cd "$scratch/image"
    files usr/lib64/ld-linux-x86-64.so.2 usr/bin/{cloud-init,dracut} usr/sbin/grub{,2}-{install,mkconfig} usr/lib/grub/i386-pc/kernel.img \
        usr/lib/systemd/systemd usr/lib/python3/dist-packages/cloudinit/net/{networkd,network_manager}.py
    unit systemd-networkd.service
    if [ $# = 0 ]; then files etc/debian_version; else files etc/redhat-release; fi
    kernels 4.9.0-1
}

pack() { tar -C "$scratch/image" --create --mtime @1700000000 --sparse --acls --xattrs --xattrs-include='*' --file "$scratch/image.tar" .; }
run() {
    rm -rf "$scratch/out" && mkdir "$scratch/out"
    "$media/root-archive.sh" "$scratch/image.tar" "$1" "$scratch/out" >"$scratch/said" 2>&1
}

# add root|diskless: enters the result.
add() {
    pack
    run "$1"
    mkdir -p "$scratch/out/root" && cd "$scratch/out/root"
    [ "$1" = diskless ] || tar --extract --numeric-owner --xattrs --xattrs-include='*' --file ../root.archive
}

said() { for text; do grep -qF -e "$text" "$scratch/said"; done; }
refused() {
    local status=0
    run "$1" || status=$?
    [ $status = 2 ]
    said "${@:2}"
}
fact() { [ "$(sed -n "s/^$1: //p" "$scratch/out/facts")" = "$2" ]; }
gone() { for path; do [[ ! -e $path && ! -L $path ]]; done; }
stays() { for path; do [[ -e $path || -L $path ]]; done; }
is() { diff <(grep . "$1") <(printf '%s\n' "${@:2}"); }

the_kernel_is_the_one_that_the_distribution_boots() {
    image el
    kernels 4.18.0-{553.el8_10,553.16.1.el8_10,553.9.1.el8_10}.x86_64 4.18.0-600.el8.x86_64+debug
    files boot/vmlinuz-{0-rescue-1f,5.14.0-1.el9.x86_64} usr/lib/modules/5.14.0-1.el9.x86_64/modules.dep
    files usr/lib/modules/4.10.0-1/{vmlinuz,modules.builtin}
    add diskless
    fact kernel 4.18.0-553.16.1.el8_10.x86_64
    add root
    fact kernel 4.9.0-1
    stays boot/vmlinuz-4.10.0-1
    gone boot/vmlinuz-{0-rescue-1f,5.14.0-1.el9.x86_64}

    image
    kernels 6.1.0-{9,37,rc7}-amd64
    add diskless
    fact kernel 6.1.0-37-amd64
}

a_container_becomes_a_machine() {
    local masks=(systemd-{remount-fs,logind,udevd}.service getty.target console-getty.service {dev-hugepages,sys-fs-fuse-connections}.mount)
    image
    for name in "${masks[@]}" own.service; do link /dev/null "$units/$name"; done
    files run/{.containerenv,systemd/container} usr/sbin/policy-rc.d etc/resolv.conf
    link /usr/lib/systemd/system/systemd-resolved.service $units/dbus-org.freedesktop.resolve1.service
    add diskless
    gone "${masks[@]/#/$units/}" run/{.containerenv,systemd} usr/sbin/policy-rc.d
    stays $units/own.service
    is etc/hosts '127.0.0.1 localhost' '::1 localhost'
    [ "$(readlink etc/resolv.conf)" = ../run/systemd/resolve/stub-resolv.conf ]
    said 'repaired: unmasked getty.target'

    image
    files usr/sbin/policy-rc.d
    link /dev/null $units/getty.target
    add root
    gone $units/getty.target
    stays usr/sbin/policy-rc.d
    is etc/default/locale LANG=C.UTF-8
}

nothing_overrides_the_settings_for_cloud_init() {
    local settings=etc/cloud/cloud.cfg.d
    image
    put etc/cloud/cloud.cfg 'preserve_hostname: false' 'system_info:' '  network:' '    renderers: [eni]'
    put $settings/any.cfg '# A comment' 'network: {config: disabled}'
    put $settings/mixed.cfg --- 'datasource_list:' '- Ec2' 'timezone: UTC' '"network":' '# why' '  config: disabled' 'preserve_hostname: true' \
        'datasource: {' '  NoCloud: {seedfrom: /seed/}' '}' 'manual_cache_clean: true' 'network_own: 1'
    put $settings/windows.cfg $'  network:\r' $'    config: disabled\r' '  locale: C'
    put etc/default/grub 'GRUB_CMDLINE_LINUX="quiet ds=nocloud;s=/seed/ cloud-init=disabled mds=full"'
    files etc/cloud/cloud-init.disabled var/lib/cloud/{data/upgraded-network,instances/old/obj.pkl,scripts/per-boot/own}
    unit cloud-init-local.service cloud-init.target
    unit cloud-final.service cloud-init.target
    link /dev/null $units/cloud-final.service
    add root
    is etc/cloud/cloud.cfg 'preserve_hostname: false' 'system_info:' '  network:' '    renderers: [eni]'
    is $settings/any.cfg '# A comment'
    is $settings/mixed.cfg --- 'timezone: UTC' 'network_own: 1'
    is $settings/windows.cfg '  locale: C'
    is etc/default/grub 'GRUB_CMDLINE_LINUX="quiet   mds=full"'
    gone etc/cloud/cloud-init.disabled var/lib/cloud/{data/upgraded-network,instances} $units/cloud-final.service
    stays $units/cloud-init.target.wants/cloud-{init-local,final}.service var/lib/cloud/scripts/per-boot/own
    said "/$settings/any.cfg what would override Muster's settings: network"
}

# network_is FACT RENDERERS UNIT
network_is() {
    add diskless
    fact network_by "$1"
    is etc/cloud/cloud.cfg.d/zz-muster-renderers.cfg "system_info: {network: {renderers: [$2]}}"
    [ "$(ls $units/multi-user.target.wants)" = "$3" ]
    cd "$scratch/image"
}

one_service_sets_up_the_network() {
    image
    network_is networkd networkd systemd-networkd.service
    unit networking.service
    files etc/network/if-pre-up.d/{ifenslave,vlan} usr/sbin/route etc/network/interfaces.d/50-cloud-init
    network_is ifupdown eni networking.service
    fact tools 'bios dracut networkd ifenslave vlan net-tools'
    is ../out/root/etc/network/interfaces 'source /etc/network/interfaces.d/*'
    gone ../out/root/etc/network/interfaces.d/50-cloud-init
    unit NetworkManager.service multi-user.target Also=NetworkManager-wait-online.service
    unit NetworkManager-wait-online.service network-online.target
    network_is network-manager 'sysconfig, network-manager' NetworkManager.service
    stays ../out/root/$units/network-online.target.wants/NetworkManager-wait-online.service
    link /usr/lib/systemd/system/systemd-networkd.service $units/multi-user.target.wants/systemd-networkd.service
    network_is networkd networkd systemd-networkd.service
    rm -r $units
    files usr/sbin/netplan
    link /dev/null $units/systemd-networkd.service
    network_is netplan netplan systemd-networkd.service
    put etc/netplan/01-all.yaml network: '  renderer: NetworkManager'
    network_is netplan netplan NetworkManager.service
}

networkd_sets_the_name_servers_also_without_resolved() {
    image
    put etc/resolv.conf 'nameserver 192.0.2.99'
    add diskless
    stays $units/sysinit.target.wants/muster-resolver.path
    install -D "$("$media/busybox.sh")" proc/self/exe
    link /proc/self/exe bin/sh
    put run/systemd/netif/state OPER_STATE=off
    chroot . /bin/sh /etc/muster/resolver
    is etc/resolv.conf 'nameserver 192.0.2.99'
    put run/systemd/netif/state 'DNS=192.0.2.1 192.0.2.2' DOMAINS=lab.example
    chroot . /bin/sh /etc/muster/resolver
    is etc/resolv.conf 'nameserver 192.0.2.1' 'nameserver 192.0.2.2' 'search lab.example'

    image
    unit systemd-resolved.service sysinit.target
    link /usr/lib/systemd/system/systemd-resolved.service $units/sysinit.target.wants/systemd-resolved.service
    add diskless
    gone $units/muster-resolver.path
}

only_the_disks_of_the_builder_are_not_mounted() {
    local kept=('nfs:/home /home nfs defaults 0 0' '//files/all /all cifs guest' 'tmpfs /tmp tmpfs size=1G' '/home/opt /opt none bind')
    image
    put etc/fstab 'UUID=1 / ext4 defaults' '/dev/vda2 /boot xfs defaults' "${kept[@]}" '/swap.img none swap sw' ' LABEL=EFI /boot/efi vfat ro'
    put $units/data.mount What=/dev/disk/by-uuid/1
    put $units/scratch.mount What=/dev/disk/by-label/scratch Options=noatime,nofail
    put $units/apps.mount What=nfs:/apps
    for name in data scratch apps; do link ../$name.mount $units/local-fs.target.requires/$name.mount; done
    add root
    is etc/fstab "${kept[@]}"
    gone $units/{,local-fs.target.requires/}data.mount
    stays $units/{,local-fs.target.requires/}{scratch,apps}.mount
    said '/etc/fstab: /dev/vda2 /boot'
}

a_private_key_is_refused_wherever_it_is_not_public() {
    local pem='-----BEGIN PRIVATE KEY-----' path
    local keys=(opt/vendor/agent.key srv/a/b/c/d/e/f/g.pem usr/local/etc/a.key home/test/id var/spool/a.key)
    image
    for path in usr/lib/python3/a.key opt/conda/lib/test/a.key usr/local/{lib/tests,go/src}/a.key; do put $path "$pem"; done
    put opt/a.py 'PrivateKey = Union[RSA, DSA]' "    $pem"
    put etc/example.conf "# $pem"
    openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=a -keyout ../key.pem -out opt/certificate.pem 2>/dev/null
    openssl x509 -in opt/certificate.pem -outform DER -out opt/certificate
    openssl pkey -in ../key.pem -pubout -outform DER -out opt/public
    openssl pkcs12 -export -nokeys -in opt/certificate.pem -passout pass:a -out opt/trusted
    add root
    cd "$scratch/image"
    for path in "${keys[@]}"; do put "$path" "$pem"; done
    put root/a.asc '-----BEGIN PGP PRIVATE KEY BLOCK-----'
    put root/a.ppk 'PuTTY-User-Key-File-3: ssh-ed25519'
    put root/age.txt AGE-SECRET-KEY-1QQQ
    put etc/wireguard/wg0.conf '[Interface]' "PrivateKey = $(head -c 32 /dev/zero | base64)"
    put etc/a.json "{\"private_key\": \"$pem"
    put etc/a.yaml 'key: |' "  $pem"
    files etc/wireguard/privatekey etc/krb5.keytab root/.gnupg/private-keys-v1.d/A.key
    keys+=(root/{a.asc,a.ppk,age.txt,.gnupg/private-keys-v1.d/A.key} etc/{wireguard/{wg0.conf,privatekey},krb5.keytab,a.json,a.yaml})
    openssl rsa -in ../key.pem -traditional -outform DER -out opt/pkcs1 2>/dev/null
    openssl pkcs8 -topk8 -in ../key.pem -nocrypt -outform DER -out opt/pkcs8
    openssl pkcs8 -topk8 -in ../key.pem -passout pass:a -outform DER -out opt/encrypted
    openssl pkcs12 -export -inkey ../key.pem -in opt/certificate.pem -passout pass:a -out opt/pkcs12
    openssl ecparam -genkey -noout -name prime256v1 -outform DER -out opt/sec1
    openssl genpkey -algorithm ed25519 -outform DER -out opt/ed25519
    printf '\xfe\xed\xfe\xed\0\0\0\2\x06\x0a\x2b\6\1\4\1\x2a\2\x11\1\1' >opt/java
    keys+=(opt/{pkcs{1,8,12},encrypted,sec1,ed25519,java})
    pack
    refused root "${keys[@]/#/--allow-key /}"
}

no_generated_key_stays_and_machines_make_their_own() {
    local secrets=(etc/ssh/ssh_host_rsa_key etc/dropbear/{,initramfs/}dropbear_rsa_host_key etc/munge/munge.key etc/nvme/host{nqn,id}
        etc/ssl/private/ssl-cert-snakeoil.key etc/pki/tls/private/postfix.key etc/bind/rndc.key etc/nsd/nsd_server.key
        etc/mail/tls/sendmail-common.key boot/initrd.img-4.9.0-1 etc/tinyssh/sshkeydir/.ed25519.sk var/lib/mysql/{ca-key,private_key}.pem
        var/lib/{systemd/{random-seed,credential.secret},NetworkManager/secret_key,dbus/machine-id,dkms/mok.key})
    image
    files "${secrets[@]}" etc/machine-id
    put etc/iscsi/initiatorname.iscsi InitiatorName=iqn.1993-08.org.debian:01:builder
    put etc/shadow 'ubuntu:$6$known:1::::::' 'daemon:*:1::::::'
    put root/.ssh/id_own '-----BEGIN OPENSSH PRIVATE KEY-----'
    chown 123:456 etc/munge/munge.key && chmod 400 etc/munge/munge.key
    pack
    ALLOWED_KEYS=/root/.ssh/id refused root 'add --allow-key /root/.ssh/id_own'
    ALLOWED_KEYS=$'/etc/other\n/root/.ssh/id_own' add root
    stays root/.ssh/id_own
    gone "${secrets[@]}" etc/iscsi/initiatorname.iscsi
    [[ -f etc/machine-id && ! -s etc/machine-id ]]
    is etc/shadow 'ubuntu:!$6$known:1::::::' 'daemon:*:1::::::'
    said 'one munge key'
    stays $units/sysinit.target.wants/muster-new-keys.service
    # As in the RHEL family. systemd breaks a cycle by leaving out one of its units.
    put $units/cloud-init-local.service '[Unit]' After=sysinit.target '[Service]' ExecStart=/bin/true
    for name in muster-new-keys.service cloud-init-local.service; do
        sed -n 's/^After=//p' $units/$name | xargs -r printf "%s $name\n"
        sed -n 's/^Before=//p' $units/$name | xargs -r printf "$name %s\n"
    done | tsort >/dev/null

    # The first boot, with stand-ins for the programs of the packages.
    install -D "$("$media/busybox.sh")" proc/self/exe
    link /proc/self/exe bin/sh
    files dev/urandom etc/machine-id etc/pki/tls/certs/postfix.pem etc/mail/tls/sendmail-server.crt
    for program in dropbearkey make-ssl-cert openssl rndc-confgen nsd-control-setup; do
        put bin/$program '#!/bin/sh' 'echo key >"$file"' && chmod +x bin/$program
    done
    for script in new-keys new-initramfs-keys; do chroot . /bin/sh -a /etc/muster/$script; done
    stays "${secrets[@]:1:10}" etc/mail/tls/sendmail-client.crt
    [ "$(stat -c '%u:%g %a' etc/munge/munge.key)" = '123:456 400' ]
    grep -Eqx 'InitiatorName=iqn.1993-08.org.debian:[0-9a-f]{12}' etc/iscsi/initiatorname.iscsi
    grep -Eqx 'nqn.2014-08.org.nvmexpress:uuid:[0-9a-f-]{36}' etc/nvme/hostnqn
    put etc/munge/munge.key site
    chroot . /bin/sh /etc/muster/new-keys
    is etc/munge/munge.key site
}

attributes() { python3 -c 'import os, sys; print([(it, os.getxattr(sys.argv[1], it)) for it in sorted(os.listxattr(sys.argv[1]))])' "$1"; }

files_keep_their_attributes_and_give_the_same_bytes() {
    image el
    files usr/bin/ping usr/sbin/setfiles etc/selinux/targeted/policy/policy.33 var/log/journal/file
    put etc/selinux/config '# SELINUX=disabled' SELINUX=enforcing SELINUXTYPE=targeted
    put etc/shadow root:known:1
    setcap cap_net_raw=ep usr/bin/ping
    python3 -c 'import os, struct
os.setxattr("etc/shadow", "security.selinux", b"system_u:object_r:shadow_t:s0\0")
entries = [(1, 7, -1), (4, 5, -1), (8, 5, 4), (16, 5, -1), (32, 0, -1)]
os.setxattr("var/log/journal", "system.posix_acl_default", struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *it) for it in entries))'
    truncate -s 100G var/log/lastlog && echo last >>var/log/lastlog
    add root
    for path in usr/bin/ping etc/shadow var/log/journal{,/file}; do [ "$(attributes $path)" = "$(attributes "$scratch/image/$path")" ]; done
    [[ $(tail -c 5 var/log/lastlog) = last && $(stat -c %b var/log/lastlog) -lt 1000 ]]
    grep -q '^sizes: .*/var=0' ../facts
    fact selinux enforcing
    fact tools 'bios dracut setfiles networkd'
    fact root_sha256 "$(sha256sum <../root.archive | cut -d ' ' -f 1)"
    [ -z "$(find . -newermt @1700000000)" ]
    cp ../root.archive "$scratch/first"
    add root
    cmp ../root.archive "$scratch/first"
    rm "$scratch"/image/etc/selinux/targeted/policy/*
    add diskless
    fact selinux ''
}

links_and_programs_of_an_image_do_not_reach_the_host() {
    local host=$scratch/host
    files "$host"/{ssh_host_rsa_key,locale,shadow,file}
    cp -a "$host" "$scratch/before"
    image
    for path in etc/ssh run proc dev; do link "$host" $path; done
    link "$host/shadow" etc/shadow
    link "../../../../host/locale" etc/default/locale
    mkdir host
    for program in sh sed rm; do put usr/bin/$program '#!/proc/bin/sh' 'echo >/ran' && chmod +x usr/bin/$program; done
    mkfifo etc/hosts
    add root
    diff -r "$host" "$scratch/before"
    is host/locale LANG=C.UTF-8
    gone ran proc/self
}

dracut_opens_volumes_only_with_systemd_cryptsetup() {
    image
    files usr/sbin/cryptsetup usr/share/initramfs-tools/hooks/cryptroot
    add root
    fact tools 'bios dracut networkd'
    files "$scratch/image/usr/lib/systemd/systemd-cryptsetup"
    add root
    fact tools 'bios cryptsetup dracut networkd'
}

a_refusal_names_all_faults() {
    image
    rm -r usr/bin/{cloud-init,dracut} usr/lib/{grub,modules,systemd}
    put etc/cloud/cloud.cfg.d/json.cfg '{"network": {"config": "disabled"}}'
    pack
    refused root 'lacks a kernel in /boot' 'initramfs-tools or dracut, GRUB, cloud-init' 'install netplan.io' 'braces in /etc/cloud/cloud.cfg.d/json.cfg'
    refused diskless 'systemd, cloud-init'

    image el
    kernels 3.10.0-1160.el7.x86_64
    files usr/sbin/netplan
    put etc/netplan/01-all.yaml 'network: {renderer: NetworkManager}'
    mv boot usr/ && link usr/boot boot
    pack
    refused root 'has the kernel 3.10.0' 'but not NetworkManager.service' 'a link in place of the folder /boot'
    rm -r usr/lib64 && pack
    refused root --arch
    files etc/os-release && tar -C .. -cf ../image.tar image
    refused root 'has its files in a folder'
    tar -cf ../image.tar usr
    refused root 'no root file system'
    tar -czf ../image.tar . && truncate -s 200 ../image.tar
    refused root damaged
}

: >"$scratch/said"
"$1"
