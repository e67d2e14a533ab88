#!/usr/bin/env bash
# Keeps what a version stores: a data directory with something of everything, and a backup of it.
#
#   store.sh MUSTER VERSION     as root; writes VERSION/stored.tar.gz beside this script
#
# The node runs in a network namespace of its own, with a client that leases an address.
set -euo pipefail
[ -n "${INSIDE:-}" ] || INSIDE=yes exec unshare --net "$0" "$@"
muster=$(realpath "$1") version=$2
cd "$(dirname "${BASH_SOURCE[0]}")"
work=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; rm -rf "$work"' EXIT

ip link set lo up
ip link add srv type veth peer name cli address 52:54:00:00:00:99
ip addr add 10.88.0.1/24 dev srv
ip link set srv up
ip link set cli up

serve() {
    "$muster" serve --data-dir "$work/data" --node-name n1 --advertise 10.88.0.1 --dhcp-interfaces srv "$@" \
        >>"$work/log" 2>&1 &
    until "$muster" --data-dir "$work/data" cluster status >/dev/null 2>&1; do sleep 0.2; done
}
call() { "$muster" --data-dir "$work/data" "$@" >/dev/null; }
since() { printf '%s\n' "$1" "$version" | sort -CV; }
# Version 0.1.0 has no labels.
site() { if since 0.2.0; then cat; else sed '/^labels:/d; s/, labels: {a: b}//'; fi | call apply -f -; }
# agent PATH BODY [MACHINE]: posts as the agent of the machine whose UUID ends so.
agent() {
    curl -fsS --noproxy '*' --interface 127.0.0.1 --cacert "$work/data/ca.pem" -d "$2" \
        -H "Authorization: Bearer 00000000-0000-4000-8000-0000000000${3:-00}:secret" "https://10.88.0.1:8092/agent/v1/$1"
}
# report NUMBER HARDWARE: a discovered machine reports, and again to be judged.
report() {
    for _ in 1 2; do agent report "{\"mac\": \"52:54:00:00:02:0$1\", \"secret\": \"s$1\", \"hardware\": $2}" >/dev/null; done
}
# ticket MACHINE: an agent takes its script.
ticket() {
    local id='"00000000-0000-4000-8000-0000000000b1"'
    agent call "{\"boot\": $id, \"process\": $id}" "$1" | jq -ce .script.ticket
}
# step MACHINE ENDING: an agent takes its script, and says how that has ended.
step() { agent ending "{\"ticket\": $(ticket "$1"), $2}" "$1" >/dev/null; }
# boot PATH [FLAGS]: asks the boot service, as a machine does.
boot() { curl -fsS --noproxy '*' --interface 127.0.0.1 "${@:2}" "http://10.88.0.1:8091/$1"; }
invitation() { "$muster" --data-dir "$work/data" machines enroll "$1" 2>/dev/null | grep -o 'men_[0-9a-f]*'; }

if since 0.7.0; then serve --found --room a; else serve --found; fi
printf octets >"$work/file"
call artifacts upload "$work/file" --path lab/vmlinuz
call artifacts upload "$work/file" --path lab/initrd.img
site <site.yaml
site <<'SITE'
{kind: subnet, name: leases, cidr: 10.88.0.0/24, pools: [10.88.0.50-10.88.0.60], lease_secs: 3000000000}
---
{kind: template, name: secret, contents: "{{ params.password }}"}
---
{kind: machine, name: m3, macs: ["52:54:00:00:00:99"], labels: {a: b}}
---
{kind: machine, name: m4, macs: ["52:54:00:00:00:98"]}
SITE
call users create -f - <<'USER'
{name: bob, password: correct horse battery}
USER
call users token bob
dhclient -4 -cf /dev/null -sf /bin/true -lf "$work/leases" -pf "$work/pid" cli
call machines install m3 --bootenv debian
call machines lock m4 --reason "holds the database"
call machines install m2 --bootenv debian
call machines cancel m2
kill "$(cat "$work/pid")"
if since 0.3.0; then
    # A small limit makes the node seal a file of the journal. Nothing in it may get too old for the test.
    call settings patch cluster --patch '{journal: {audit_entries: 80, audit_days: 36500, lease_days: 36500}}'
    timeout 30 sh -c "until grep -rqP '^\\x1f' '$work/data/artifacts'; do sleep 0.2; done"
    call settings patch cluster --patch '{journal: {audit_entries: 1000000}, site_names: [muster.site.test],
        balancers: [10.88.0.9], browser_origins: ["https://portal.site.test"]}'
    # Nothing can listen on port 0.
    call apply --set site -f - <<'SITE'
{kind: role, name: racks, rules: [{verbs: [read, write], kinds: [machines], selector: {a: b}, fields: ["labels.*"]}]}
---
{kind: provider, name: company, issuer: "https://127.0.0.1:0", client_id: muster, groups: {ops: [operator]}}
---
{kind: profile, name: past, description: first}
SITE
    call webhooks create -f - <<<'{name: chat, url: "https://hooks.invalid/", events: [install.failed], secret: correct horse battery staple}'
    call profiles patch past --patch '{description: second}'
    call params create -f - <<<'{name: pin, secure: true}'
    call params delete pin
    call users patch bob --patch '{roles: [viewer]}'
    call users add deploy --roles racks --robot
    # No token lives longer. When it has expired, take it out of stored.json.
    call tokens create deploy --name ci --roles racks --ttl 3650d
    openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -days 36500 -subj /CN=site \
        -addext subjectAltName=DNS:muster.site.test -addext basicConstraints=CA:FALSE \
        -keyout "$work/site.key" -out "$work/site.pem" 2>/dev/null
    call certificates set site --chain "$work/site.pem" --key "$work/site.key"
    mkdir "$work/tree" "$work/own"
    cp "$work/file" "$work/tree/kernel"
    call media import "$work/tree" --name own --as memtest --kernel kernel
    echo '{name: own, version: 1.0.0}' >"$work/own/content.yaml"
    echo '{kind: param, name: own-color, default: blue}' >"$work/own/params.yaml"
    call content install -f "$work/own"
fi
if since 0.4.0; then
    # A node never puts a routed service address on its host, and asks a forwarder only for a client.
    call settings patch cluster --patch '{service_addresses: [198.51.100.10/32], dns_forwarders: [198.51.100.53],
        dhcp: {options: {"42": 10.88.0.9}, classes: [{name: phones, match: {macs: ["52:54:01:*"]}, lease_secs: 600}]}}'
    # The MACs of the controllers have no lease, so there is no address to ask.
    call apply -f - <<'SITE'
- {kind: subnet, name: lo, cidr: 127.0.0.0/24, mode: proxy, discovery: true}
- {kind: subnet, name: old, cidr: 10.78.0.0/24, mode: "off", pools: [10.78.0.100-10.78.0.199], boot_data_for_all: true,
   classes: [{name: strangers, ignore: true, match: {reserved: false, not_classes: [phones]}},
     {name: desks, match: {classes: [phones]}}]}
- {kind: reservation, address: 10.78.0.5, mac: "52:54:00:00:00:78", name: printer, lease_secs: 600,
   next_server: 10.78.0.9, options: {"67": printer.cfg}}
- {kind: zone, name: lab.test, ttl_secs: 30, subnets: [lab], forwarders: [198.51.100.53],
   records: [{name: ntp, value: 10.77.0.1}, {name: "@", type: MX, value: 10 m1}]}
- {kind: bootenv, name: discovery, kernel: lab/vmlinuz}
- {kind: param, name: key, secure: true}
- {kind: machine, name: w1, uuid: 00000000-0000-4000-8000-000000000021, macs: ["52:54:00:00:00:21"], next_server: muster}
- {kind: machine, name: w2, uuid: 00000000-0000-4000-8000-000000000022, macs: ["52:54:00:00:00:22"]}
- {kind: task, name: hello, script: "echo {{ machine.name | shell }}", needs: [color], keeps: [made, key], timeout_secs: 600}
- {kind: task, name: wipe, script: "true", runs_in: memory, destroys: true, reboots: true, repeatable: true, unstoppable: true}
- {kind: workflow, name: ask, steps: [{task: hello}, {approve: "Go on?"}]}
- {kind: workflow, name: all, steps: [{boot: live, one: true}, {task: wipe, on: {a: b}, at_once: 2},
    {install: debian, timeout_secs: 600}, {reboot: true}, {power: cycle}, {workflow: ask}]}
- {kind: rule, name: accepts, match: {model: R750, min_memory_gb: 256}, machine_name: "found-{n}", profiles: [rack],
   labels: {port: "{port}"}}
- {kind: rule, name: installs, match: {vendor: Other, switch: tor-r13}, bootenv: debian, overwrite: true, installs_per_hour: 5}
- {kind: rule, name: runs, match: {serial: "9*", max_disk_gb: 2000}, workflow: all}
- {kind: role, name: jobs, rules: [{verbs: [power, run], kinds: [machines]}, {verbs: [use], kinds: [tasks, workflows]}]}
SITE
    call expected create -f - <<<'{name: e1, serial: 7XK2Q59, address: 10.77.0.69, labels: {a: b}, profiles: [rack],
        bmc: {address: "52:54:00:00:01:69", user: root, password: correct horse}}'
    call webhooks create -f - <<<'{name: slack, url: "https://hooks.invalid/", events: [install.failed], format: slack,
        secret: correct horse battery staple}'
    call certificates set logs --chain "$work/site.pem" --key "$work/site.key" --for-syslog
    mkdir "$work/steps"
    echo '{name: steps, version: 1.0.0}' >"$work/steps/content.yaml"
    echo '{kind: task, name: steps-one, script: "true"}' >"$work/steps/tasks.yaml"
    echo '{kind: workflow, name: steps-all, steps: [{task: steps-one}]}' >"$work/steps/workflows.yaml"
    call content install -f "$work/steps"
    call leases import - <<<'4000000000 52:54:00:00:04:50 10.78.0.150 scanner 01:52:54:00:00:04:50'

    call machines bmc set w1 --address 52:54:00:00:01:21 --user root --password-file "$work/file" --protocol ipmi
    call machines power on w1 --no-wait
    call machines wait w1 --for power.order.phase=failed --timeout 30s

    # A rule accepts the first, which then gets another card. The third is ignored, and the fourth waits.
    parts='"vendor": "Acme", "model": "R750", "serial": "7XK2Q51", "memory_gb": 512, "firmware": "uefi",
        "modules": [{"slot": "A1", "size_mb": 32768}], "disks": [{"name": "sda", "size_mb": 960000, "serial": "S4EVNX0A"}]'
    for card in 1 2; do
        report $card "{$parts, \"cards\": [{\"mac\": \"52:54:00:00:02:0$card\", \"switch\": \"tor-r12\", \"port\": \"7\"}]}"
    done
    call machines accept 52:54:00:00:02:02 --same-as found-1
    report 3 '{"serial": "7XK2Q53"}'
    call machines ignore 7XK2Q53
    report 4 '{"serial": "7XK2Q54"}'

    printf '\177ELF..............>' >"$work/agent"
    call agent upload "$work/agent"
    for number in 1 2; do
        agent enroll "{\"token\": \"$(invitation w$number)\"}" 2$number >/dev/null
    done
    invitation m2 >/dev/null
    # No job gets too old: a question has no time-out, and the newest job is never deleted.
    call run ask w1 --param color=blue --param password=hush
    step 21 '"done": true, "message": "said", "log": "dzEK", "outputs": {"made": "yes"}, "secrets": {"key": "1234"}'
fi
if since 0.5.0; then
    call apply -f - <<'SITE'
- {kind: subnet, name: far, cidr: 10.79.0.0/24, mode: "off", boot_file: far.kpxe, keep_option_66: true,
   classes: [{name: laptops, match: {groups: [laptops]}, boot_file: laptop.efi}]}
- {kind: reservation, address: 10.79.0.5, mac: "52:54:00:00:00:79", other_macs: ["52:54:00:00:00:7a"], boot_file: own.efi,
   groups: [laptops], classes: [{name: uefi, match: {architectures: [7]}, lease_secs: 600}]}
- {kind: zone, name: far.test, subnets: [far], records: [{name: 10.79.0.1, type: PTR, value: router}]}
- {kind: machine, name: w3, uuid: 00000000-0000-4000-8000-000000000023, macs: ["52:54:00:00:00:23"], labels: {role: web}}
- {kind: machine, name: p1, macs: ["52:54:00:00:00:31"]}
- {kind: machine, name: p2, macs: ["52:54:00:00:00:32"]}
- {kind: machine, name: p3, macs: ["52:54:00:00:00:33"]}
- {kind: task, name: init, script: "true", keeps: [made], keeps_once: [key], profile: cluster, groups: {peers: role=web}}
- {kind: workflow, name: upgrade, always: [{task: hello, when: job.failed}], steps: [
    {task: init, on: role!=db, at_once: all, params: {verb: drain}, delegate_to: {on: w2, when: machine.has_agent}},
    {task: hello, when: "outputs.made != 'yes'"}, {approve: "Go on?"}]}
- {kind: workflow, name: clean, steps: [{approve: "Is it clean?"}]}
- {kind: pool, name: lab, description: For tests, release_workflow: clean}
- {kind: rule, name: offers, match: {model: R760}, pool: lab}
- {kind: role, name: lab-user, rules: [{verbs: [claim], kinds: [pools], names: [lab], limit: 10}]}
SITE
    # Job 2 is deleted. In job 3 a delegate sends a file back.
    agent enroll "{\"token\": \"$(invitation w3)\", \"host\": {\"serial\": \"7XK2Q23\", \"macs\": [\"52:54:00:00:00:23\"]}}" 23 >/dev/null
    call run hello w3
    call jobs cancel 2 --yes
    call jobs delete 2 --yes
    call run upgrade w3
    file="{\"name\": \"etcd.db\", \"size\": 6, \"sha256\": \"$(sha256sum <"$work/file" | cut -d ' ' -f 1)\"}"
    ticket=$(ticket 22)
    ending="{\"ticket\": $ticket, \"done\": true, \"outputs\": {\"made\": \"yes\"}, \"secrets\": {\"key\": \"5678\"}, \"files\": [$file]}"
    agent ending "$ending" 22 >/dev/null
    agent "file/$(jq .start <<<"$ticket")/etcd.db" octets 22 >/dev/null
    agent ending "$ending" 22 >/dev/null

    # The first machine is held, the second is being released by job 4, and the third is free.
    call machines offer p1 p2 p3 --pool lab --yes
    echo '#cloud-config' | call machines claim --pool lab --holder ci --count 2 --user-data-file - --param color=blue
    call machines release p2 --yes
fi
if since 0.6.0; then
    ip addr add 2001:db8:88::1/64 dev srv nodad
    call apply -f - <<'SITE'
- {kind: subnet6, name: leases, description: For tests, cidr: "2001:db8:88::/64", mode: known-only, lease_secs: 600,
   dns_servers: ["2001:db8:88::53"], domain_name: lab.test, loaders: {uefi-x64: lab/vmlinuz}}
- {kind: subnet6, name: far, cidr: "2001:db8:79::/64", mode: "off", service_address: "2001:db8:79::10",
   router_advertisement: true, discovery: true}
- {kind: subnet, name: switches, cidr: 10.80.0.0/24, mode: "off", options: {"150": 10.80.0.9}, always_send: ["150"],
   port_takeover: true, exact_boot_data: true, classes: [{name: http, match: {ipxe_features: [19]}, lease_secs: 600}]}
- {kind: bootenv, name: silent, kernel: lab/vmlinuz, installs: true, files: [{path: config, template: preseed.cfg}],
   final_file: config, named_initrds: [{name: extra.gz, source: artifact, path: lab/initrd.img}]}
- {kind: param, name: member, purpose: {text: a member of, labels: [role], params: [made], workflows: [service]}}
- {kind: task, name: join, script: "true", keeps: [made], profile: cluster, locks_profile: true}
- {kind: workflow, name: service, steps: [{firmware: {artifact: lab/vmlinuz, component: bios, version: "2"}},
    {power: shutdown, on: "rack=r[1-2]"}]}
- {kind: pool, name: short, release_workflow: clean, claim_params: [color], claim_ttl_secs: 3600}
- {kind: role, name: service, rules: [{verbs: [console, firmware], kinds: [machines]}]}
- {kind: machine, name: b1, macs: ["52:54:00:00:00:41"], params: {member: prod, bios-settings: {Sriov: true}},
   bmc: {address: "52:54:00:00:01:41", protocol: redfish, user: root, password: correct horse, ssh: {vendor: dell, port: 22,
     host_key: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcH}}}
- {kind: machine, name: b2, macs: ["52:54:00:00:00:42"], params: {password: hush}}
- {kind: machine, name: b3, macs: ["52:54:00:00:00:43"]}
SITE
    call webhooks create -f - <<<'{name: ci, url: "https://hooks.invalid/", events: [install.failed],
        secret: correct horse battery staple, headers: {Authorization: Bearer hush}}'
    timeout 60 dhclient -6 -1 -D LL -cf /dev/null -sf /bin/true -lf "$work/leases6" -pf "$work/pid6" cli
    call machines rename b2 renamed
    kill "$(cat "$work/pid6")"
    call machines offer b3 --pool short --yes
    call machines delete b3 --yes
    # No claim has an expiry: the latest one would change the record within a year.
    call users add ann --roles lab-user --robot
    call machines transfer --holder ci --to ann --yes
    call settings patch cluster --patch '{protect_in_use: true, record_consoles: true, tftp_mtu: 1420}'
    call machines firmware update b1 --artifact lab/vmlinuz --component bios --to 2 --override-in-use b1 --no-wait --yes
    call machines wait b1 --for power.order.phase=failed --timeout 30s
fi
if since 0.7.0; then
    # No node asks a driver while polling is off, or sends the updates of a paused zone.
    call settings patch cluster --patch '{reservations_without_quorum: true, deleted_secrets_days: 3650, no_bmc_polling: true,
        bmc_base_url: "http://10.88.0.1:8091", bmc_quirks: [{vendor: Acme, cd_target: UsbCd}]}'
    call content install common
    call apply -f - <<SITE
- {kind: driver, name: plugs, description: For tests, protocol: hook, ids: ["1"], on_url: "http://plugs.invalid/{id}/on",
   off_url: "http://plugs.invalid/{id}/off", query_url: "http://plugs.invalid/{id}", on_pattern: "ON", off_pattern: "OFF",
   secret: correct horse, allow_http: true}
- {kind: driver, name: pve, protocol: proxmox, url: "https://pve.invalid:8006", user: "muster@pve!power", secret: correct horse,
   ca: $(jq -Rs . "$work/site.pem")}
- {kind: driver, name: wake, protocol: wol, broadcast: 10.78.0.255}
- {kind: zone, name: published.test, round_robin: true, update_servers: [198.51.100.53], publish: paused, tsig_key: muster,
   tsig_algorithm: hmac-sha512, tsig_secret: aHVzaA==}
- {kind: subnet6, name: relayed, cidr: "2001:db8:80::/64", mode: "off", options: {"56": "2001:db8:80::1"},
   relay_interfaces: [{interface_id: vlan0.10, link_address: "fe80::1"}]}
- {kind: reservation, address: 10.77.0.1, mac: "52:54:00:00:00:83"}
- {kind: bootenv, name: tokens, kernel: lab/vmlinuz, installs: true, kernel_args: "token={{ machine.token }}"}
- {kind: workflow, name: tune, steps: [{bios: true}]}
- {kind: pool, name: ready, release_workflow: clean, claim_workflow: clean, selector: pool=ready}
- {kind: role, name: plugs, rules: [{verbs: [read, write], kinds: [drivers]}]}
- {kind: machine, name: d1, macs: ["52:54:00:00:00:44"], labels: {pool: ready}, bmc: {driver: plugs, address: "1"}}
- {kind: machine, name: d2, macs: ["52:54:00:00:00:45"], params: {bios-settings: {AdminPassword: hush}},
   bmc: {address: "52:54:00:00:01:45", protocol: redfish, user: root, password: correct horse, virtual_media: true, no_polling: true,
     ssh: {vendor: dell, host_key: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcH,
       start_command: console com2, kill_command: closessn -a}}}
- {kind: machine, name: d3, macs: ["52:54:00:00:00:46"], params: {password: hush}}
- {kind: machine, name: bonded, uuid: 00000000-0000-4000-8000-000000000071, macs: ["52:54:00:00:00:71", "52:54:00:00:00:72"], params: {
    install-storage: [{disks: {size: 960GB}, count: 2, raid: raid1, volumes: [{mount: /}]}],
    network: {version: 2, bonds: {bond0: {interfaces: [left, right], addresses: [10.77.0.71/24]}},
      ethernets: {left: {match: {macaddress: "52:54:00:00:00:71"}}, right: {match: {macaddress: "52:54:00:00:00:72"}}}}}}
SITE
    report 5 '{"model": "R750", "serial": "7XK2Q55", "memory_gb": 512, "cards": [{"mac": "52:54:00:00:02:05", "switch": "tor-r12", "port": "8"}],
        "disks": [{"name": "sda", "size_mb": 960000, "serial": "S4EVNX0B", "firmware_raid": true}]}'
    call machines install bonded --bootenv tokens --yes
    token=$(boot "boot.ipxe?mac=52:54:00:00:00:71" | grep -oPm 1 'token=\K\S+')
    boot "machines/00000000-0000-4000-8000-000000000071/report?status=done&token=$token" -d up >/dev/null
    call machines maintenance start d2 --reason "DIMM A3 has failed" --yes
    call machines retire bonded d3 --reason sold --yes
    # No secrets are kept for longer. When they have expired, take them out of stored.json.
    call machines delete d3 --yes

    # Job 5 prepares a claimed machine, and job 6 leaves one out. Both wait for an answer.
    call machines offer d1 --pool ready --yes
    call machines claim --pool ready --holder web
    # The command fails if it has left out a machine.
    call run clean renamed d2 --skip-unavailable || call jobs get 6
    call machines rebuild --holder ci --bootenv tokens --param color=red --override-in-use p1 --yes

    # Nobody confirms that the removed witness is off, so the address of the deleted reservation stays blocked.
    ip addr add 10.88.0.2/32 dev lo
    "$muster" --data-dir "$work/data" cluster join-token >"$work/token"
    "$muster" serve --data-dir "$work/witness" --node-name n2 --advertise 10.88.0.2 --peer-port 9093 --api-port 9092 \
        --witness --room b --join 10.88.0.1:8093 --join-token-file "$work/token" >>"$work/log" 2>&1 &
    witness=$!
    call nodes wait n2 --for exists --timeout 60s
    call cluster remove n2
    kill $witness 2>/dev/null || true
    call reservations delete 10.77.0.51 --yes
fi
if since 0.8.0; then
    call apply -f - <<'SITE'
- {kind: bootenv, name: declared, kernel: lab/vmlinuz, installs: true, kernel_args: "token={{ machine.token }}",
   takes_layout: false, takes_install_disk: true, confirms_install: true}
- {kind: bootenv, name: memory, kernel: lab/vmlinuz, diskless: true}
- {kind: task, name: erase-all, script: "true", runs_in: memory, destroys: true, erases_disks: true}
- {kind: workflow, name: prepare, through_bmc: true, independent: true, steps: [{bmc_password: true}, {raid: true}]}
- {kind: pool, name: unerased, release_workflow: clean, allow_unerased_disks: true}
- {kind: role, name: raid, rules: [{verbs: [raid, rotate_password, read_password], kinds: [machines]}]}
- {kind: zone, name: adopted.test, update_servers: [198.51.100.53], publish: paused, adopt_names: true, tsig_key: muster,
   tsig_secret: aHVzaA==}
- {kind: machine, name: k1, uuid: 00000000-0000-4000-8000-000000000081, macs: ["52:54:00:00:00:81"], params: {password: hush}}
- {kind: machine, name: k2, macs: ["52:54:00:00:00:82"], bootenv: memory}
SITE
    call machines install k1 --bootenv declared --yes
    token=$(boot "boot.ipxe?mac=52:54:00:00:00:81" | grep -oPm 1 'token=\K\S+')
    boot "machines/00000000-0000-4000-8000-000000000081/report?status=done&token=$token" -d up >/dev/null
fi
if since 0.4.0; then
    call run hello w2 --tolerate 1
    step 22 '"done": false, "message": "exit code 1", "log": "bm8K"'
fi
if since 0.7.0; then
    # One rotation of the CA is finished, and the next one is under way.
    call cluster rotate-ca --wait 1s --force --yes
    call cluster rotate-ca --prepare
fi
printf 'correct horse\n' >"$work/passphrase"
call backup "$work/backup" --passphrase-file "$work/passphrase"
kill %1
wait %1 || true
# The text logs of RocksDB have paths of this host.
rm -f "$work/data/muster.sock" "$work"/data/*/LOG
tar -C "$work" --sort=name -czf "$PWD/$version/stored.tar.gz" data backup
ls -l "$version/stored.tar.gz"
