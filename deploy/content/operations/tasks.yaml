kind: task
name: erase
description: Erases the disks that the order lists, by the method of param erase-method
needs: [erase-method]
destroys: true
erases_disks: true
runs_in: memory
timeout_secs: 604800 # A week.
script: |
  #!/bin/sh
  set -eu
  export LC_ALL=C
  {% include "common/disk-facts.sh" %}
  method={{ params["erase-method"] | shell }}
  set --{% for serial in job.disks | unique %} {{ serial | shell }}{% endfor %}

  # A power cut during an ATA erase leaves the disk locked, so everybody must be able to know the password.
  password=muster
  MiB=1048576
  work=$MUSTER_STEP/disks
  mkdir "$work"

  refuse() {
      printf '%s. Nothing was erased.\n' "$1" | tee "$MUSTER_STEP/message"
      muster_list_disks
      exit 1
  }
  fail() {
      printf '%s\n' "$1" | tee "$work/$disk.failure"
      exit 1
  }
  bytes() { echo $(($(cat "$1") * 512)); }
  partitions() {
      for part in "/sys/block/$disk/$disk"*; do [ ! -e "$part/start" ] || echo "${part##*/}"; done
  }
  # read_at and write_at OFFSET LENGTH, in bytes.
  read_at() { dd "if=/dev/$disk" bs=$MiB "skip=$1" "count=$2" iflag=skip_bytes,count_bytes status=none; }
  write_at() {
      dd "of=/dev/$disk" bs=$MiB "seek=$1" "count=$2" iflag=count_bytes,fullblock oflag=seek_bytes \
          conv=notrunc,fsync status=none
  }
  is_zero() { read_at "$1" "$2" | cmp -s -n "$2" - /dev/zero; }
  # Without this, the kernel would answer from its cache.
  forget() { blockdev --flushbufs "/dev/$disk"; }
  has_no_signature() { left=$(wipefs "/dev/$1") && [ -z "$left" ]; }

  # ata_is WORDS: whether the disk has this line, without a "not", in its security settings.
  ata_is() {
      case $disk in sd*) ;; *) return 1 ;; esac
      hdparm -I "/dev/$disk" 2>/dev/null | sed -n '/^Security:/,/^[A-Z]/p' | grep -q "^[[:space:]]*$1\$"
  }
  ata() { hdparm --user-master u "--security-$1" "$password" "/dev/$disk"; }

  # places START SIZE: where a disk or a partition can have signatures. GPT, LVM and md are at the ends. Ceph repeats
  # its label at 1, 10, 100 and 1000 GiB, and 4 MiB reach it also in a logical volume that begins at the first extent.
  places() {
      length=$((4 * MiB))
      for at in 0 $((1024 * MiB)) $((10240 * MiB)) $((102400 * MiB)) $((1024000 * MiB)) $(($2 - length)); do
          [ "$at" -ge 0 ] && [ "$at" -lt "$2" ] || continue
          echo $(($1 + at)) $(($2 - at < length ? $2 - at : length))
      done
  }
  clear_disk() {
      places 0 "$size" >"$work/$disk.places"
      for part in $(partitions); do
          part_size=$(bytes "/sys/block/$disk/$part/size")
          # An extended partition is only a table.
          [ "$part_size" -gt 4096 ] || continue
          places "$(bytes "/sys/block/$disk/$part/start")" "$part_size" >>"$work/$disk.places"
          wipefs --all --force "/dev/$part" || fail "wipefs has failed on $part"
          has_no_signature "$part" || fail "$part still has a signature"
      done
      wipefs --all --force "/dev/$disk" || fail "wipefs has failed"
      while read -r at length; do
          write_at "$at" "$length" </dev/zero || fail "it cannot be written at byte $at"
      done <"$work/$disk.places"
      forget
      while read -r at length; do
          is_zero "$at" "$length" || fail "it still has data at byte $at"
      done <"$work/$disk.places"
      how="signatures removed"
  }

  # A disk that has erased itself may read as zeros, ones or noise. So marks are written before, and must be gone after.
  marks() { for n in $(seq 0 16); do echo $(((size / 4096 - 1) * n / 16 * 4096)); done; }
  has_mark() {
      read_at "$1" 4096 >"$work/$disk.read" || fail "it cannot be read at byte $1"
      cmp -s "$work/$disk.read" "$work/$disk.mark"
  }
  write_marks() {
      yes "muster erases $disk" | head -c 4096 >"$work/$disk.mark"
      for at in $(marks); do write_at "$at" 4096 <"$work/$disk.mark" || fail "it cannot be written at byte $at"; done
      forget
      for at in $(marks); do has_mark "$at" || fail "it does not keep what is written at byte $at"; done
  }
  check_marks() {
      forget
      for at in $(marks); do
          if has_mark "$at"; then fail "$how has reported success, but the data at byte $at is still there"; fi
      done
  }
  # overwrite REASON
  overwrite() {
      echo "$disk: overwriting $size bytes, because $1"
      write_at 0 "$size" </dev/zero || fail "overwriting has failed"
      forget
      is_zero 0 "$size" || fail "it does not read as zeros after overwriting"
      how="overwritten ($1)"
  }
  # Without these flags, a format may change the size of the blocks, their metadata and their protection.
  nvme_layout() {
      nvme id-ns "/dev/$disk" >"$work/$disk.namespace" || return 1
      flbas=$(sed -n 's/^flbas *: *//p' "$work/$disk.namespace")
      dps=$(sed -n 's/^dps *: *//p' "$work/$disk.namespace")
      [ -n "$flbas" ] && [ -n "$dps" ] || return 1
      echo "--lbaf=$((flbas & 15 | (flbas >> 5 & 3) << 4)) --ms=$((flbas >> 4 & 1)) --pi=$((dps & 7)) --pil=$((dps >> 3 & 1))"
  }
  purge_nvme() {
      if ! layout=$(nvme_layout); then
          overwrite "it does not tell its NVMe format"
          return
      fi
      write_marks
      # 2 replaces the key of the encryption, and 1 erases the data. Without --ses, a format erases nothing.
      for ses in 2 1; do
          if nvme format "/dev/$disk" --ses=$ses $layout --force --timeout=86400000; then
              how="NVMe format (ses=$ses)"
              check_marks
              return
          fi
      done
      overwrite "it refuses NVMe format"
  }
  purge_ata() {
      write_marks
      verb=erase how="ATA erase"
      if ata_is 'supported: enhanced erase'; then verb=erase-enhanced how="enhanced ATA erase"; fi
      if ! ata set-pass; then
          overwrite "it refuses an ATA password"
          return
      fi
      if ! ata $verb || ata_is enabled; then
          ata disable || fail "$how has failed, and the disk may be locked with the password $password"
          fail "$how has failed"
      fi
      check_marks
  }
  purge_disk() {
      if [ "${disk#nvme}" != "$disk" ]; then
          purge_nvme
      elif muster_is_removable "$disk"; then
          # A USB bridge may cut an ATA erase short.
          overwrite "it is removable"
      elif ! ata_is supported; then
          overwrite "it has no ATA erase"
      elif ata_is frozen; then
          overwrite "ATA erase is frozen"
      else
          purge_ata
      fi
      # A disk that has erased itself may read as noise. Installs that keep a disk format it only if its ends are zeros.
      for at in 0 $((size - 4 * MiB)); do
          [ "$size" -lt $((4 * MiB)) ] || write_at "$at" $((4 * MiB)) </dev/zero || fail "it cannot be written at byte $at"
      done
  }
  erase_disk() {
      size=$(bytes "/sys/block/$disk/size")
      "${method}_disk"
      has_no_signature "$disk" || fail "it still has a signature"
      blockdev --rereadpt "/dev/$disk" || true
      echo "$how" >"$work/$disk.done"
  }

  case $method in clear | purge) ;; *) refuse "Param erase-method must be clear or purge" ;; esac
  udevadm settle || true
  # Only the release of a machine whose inventory has no disk lists none. One may have been added since.
  if [ $# = 0 ]; then
      for disk in $(muster_all_disks); do
          muster_is_removable "$disk" || refuse "The order lists no disk; discover the machine again, or set param erase-disks"
      done
      echo "This machine has no disk" | tee "$MUSTER_STEP/message"
      exit 0
  fi

  # The serials of a disk, also as templates get them: with _ for each unusual character.
  spellings() { muster_serials "$1" | sed 'p;s|[^A-Za-z0-9 .,:/@+_-]|_|g'; }

  # Names such as sda change from boot to boot.
  disks=
  for serial; do
      found=
      for disk in /sys/block/*; do
          disk=${disk##*/}
          case $disk in nvme*c*n* | mmcblk*boot* | mmcblk*rpmb) continue ;; esac
          if spellings "$disk" | muster_has_line "$serial"; then found="$found $disk"; fi
      done
      disk=${found# }
      case $disk in
          "") refuse "No disk has the serial $serial" ;;
          *" "*) refuse "Several disks have the serial $serial: $disk" ;;
      esac
      [ "$(cat "/sys/block/$disk/ro")" = 0 ] || refuse "The disk $serial is read-only"
      muster_all_disks | muster_has_line "$disk" || refuse "The device $serial is no disk that can be written"
      for name in "$disk" $(partitions); do
          holders=$(ls "/sys/class/block/$name/holders" 2>/dev/null || true)
          if [ -n "$holders" ] || grep -qs "^/dev/$name " /proc/mounts /proc/swaps; then
              refuse "The disk $serial is in use as $name; boot the rescue system again"
          fi
      done
      # One disk can have several serials.
      [ -e "$work/$disk.serial" ] || disks="$disks $disk"
      printf '%s\n' "$serial" >"$work/$disk.serial"
  done

  {% if job.all_disks -%}
  # As in discovery: Fibre Channel and iSCSI show in the path, and NVMe names the transport of each controller.
  is_remote() {
      readlink -f "/sys/block/$1" | grep -q -e /rport- -e /session ||
          cat "/sys/block/$1/device/transport" "/sys/block/$1"/device/*/transport 2>/dev/null | grep -qx -e tcp -e rdma -e fc
  }
  # A disk that was added after discovery would keep its data, while the machine counts as erased.
  for disk in $(muster_all_disks); do
      if [ -e "$work/$disk.serial" ] || muster_is_removable "$disk" || is_remote "$disk"; then continue; fi
      refuse "The order does not list the built-in disk $disk ($(muster_serials "$disk" | sed -n 1p)); discover the machine again"
  done

  {% endif -%}
  for disk in $disks; do
      ata_is locked || continue
      ata unlock && ata disable || refuse "The disk $(cat "$work/$disk.serial") is locked with an unknown ATA password"
      blockdev --rereadpt "/dev/$disk" || true
      udevadm settle || true
  done

  for disk in $disks; do
      echo "$disk: $method of $(cat "$work/$disk.serial") begins"
      erase_disk &
  done
  wait

  # Failures come first, because a long message is cut.
  failed= erased=
  for disk in $disks; do
      serial=$(cat "$work/$disk.serial")
      if [ -s "$work/$disk.done" ]; then
          erased="$erased; $serial: $(cat "$work/$disk.done"), read back"
      else
          failed="$failed; $serial is NOT erased: $(cat "$work/$disk.failure" 2>/dev/null || echo see the log)"
      fi
  done
  printf '%s\n' "$method$failed$erased" | tee "$MUSTER_STEP/message"
  [ -z "$failed" ]
---
kind: task
name: hardware-report
description: Lists processors, memory, disks and cards in the log
repeatable: true
timeout_secs: 600
script: |
  #!/bin/sh
  set -u
  {% include "common/disk-facts.sh" %}
  show() {
      printf '\n== %s\n' "$*"
      "$@" || true
  }
  show dmidecode --quiet --type bios --type system --type baseboard --type memory
  show lscpu
  show lspci
  show ip -brief link
  show muster_list_disks
  memory=$(sed -n 's/^MemTotal: *\([0-9]*\) kB/\1/p' /proc/meminfo)
  echo "processors: $(nproc), memory: $((memory / 1024)) MiB, disks: $(muster_all_disks | wc -l)" >"$MUSTER_STEP/message"
---
kind: task
name: burn-in
description: Loads and checks memory and processors, reads the disks, and asks them for their health
runs_in: memory
repeatable: true
timeout_secs: 604800 # A day more than the most of burn-in-minutes.
script: |
  #!/bin/sh
  set -eu
  export LC_ALL=C
  {% include "common/disk-facts.sh" %}
  minutes={{ params["burn-in-minutes"] | int }}
  cd "$MUSTER_STEP"
  for tool in memtester smartctl; do
      command -v $tool >/dev/null && continue
      echo "this system has no $tool; run \`sudo muster media add rescue\` again" | tee message
      exit 1
  done

  : >faults
  fault() { echo "$1" | tee -a faults; }
  # for_a_while COMMAND…: succeeds if it does, or if it still runs when the time is up. With --foreground it stays in
  # the process group of the script, and is stopped with it.
  for_a_while() { timeout --foreground $((minutes * 60)) "$@" || [ $? = 124 ]; }

  # memtester goes on after a fault, and names it on its standard error.
  test_memory() {
      for_a_while memtester "$2K" >/dev/null 2>"memory.$1" || fault "memtester has ended early"
      head -n 20 "memory.$1"
      if grep -q FAILURE "memory.$1"; then fault "the memory has errors"; fi
  }
  test_processor() {
      for_a_while sh -c 'while [ "$(gzip <sample | gzip -d | sha256sum)" = "$1" ]; do :; done; exit 1' sh "$sum" ||
          fault "a processor has computed a wrong result"
  }
  test_disk() {
      for_a_while dd "if=/dev/$1" of=/dev/null bs=4M iflag=direct status=none || fault "$(named "$1") cannot be read"
  }
  named() { echo "disk $1 ($(muster_serials "$1" | sed -n 1p))"; }
  memory_errors() { cat /sys/devices/system/edac/mc/mc*/[cu]e_count 2>/dev/null || true; }

  processors=$(nproc)
  disks=$(for disk in $(muster_all_disks); do muster_is_removable "$disk" || echo "$disk"; done)
  # The rest is for the system, which is in memory itself.
  memory=$(($(sed -n 's/^MemAvailable: *\([0-9]*\) kB/\1/p' /proc/meminfo) * 3 / 4))
  head -c 3000000 /dev/urandom | base64 >sample
  sum=$(sha256sum <sample)
  errors=$(memory_errors)

  load="$minutes min; processors: $processors, memory: $((memory / 1024)) MiB, disks: $(echo $disks | wc -w)"
  echo "testing for $load"
  for n in $(seq "$processors"); do
      test_memory "$n" $((memory / processors)) &
      test_processor &
  done
  for disk in $disks; do test_disk "$disk" & done
  wait
  [ "$errors" = "$(memory_errors)" ] || fault "the memory controller has counted errors"

  unknown=
  for disk in $disks; do
      status=0
      smartctl --all "/dev/$disk" || status=$?
      # Bits 3, 4 and 7: the disk is failing, a value is beyond its threshold, a self-test has failed.
      if [ $((status & 152)) != 0 ]; then
          fault "$(named "$disk") is not healthy, says SMART"
      elif [ $((status & 7)) != 0 ]; then
          unknown="$unknown $disk"
      fi
  done

  if [ -s faults ]; then
      sort -u faults | tr '\n' ';' | sed 's/;$//; s/;/; /g' >message
      exit 1
  fi
  echo "no fault in $load${unknown:+; SMART is missing or incomplete on$unknown}" | tee message
---
kind: task
name: bmc-setup
description: Makes a user with a new password in the controller, and stores it as the machine's bmc
repeatable: true
timeout_secs: 900
keeps: [bmc]
script: |
  #!/bin/sh
  set -eu
  export LC_ALL=C
  user={{ params["bmc-user"] | shell }}
  cd "$MUSTER_STEP"
  umask 077
  say() { echo "$1" | tee message; }
  fail() {
      say "$1"
      exit 1
  }
  # Every process can read the arguments of others, so a command with the password comes from a file.
  privately() {
      echo "$*" >request
      ipmitool exec request
  }

  command -v ipmitool >/dev/null || fail "this system has no ipmitool; install it, or boot the machine into rescue"
  modprobe -qa ipmi_si ipmi_ssif ipmi_devintf || true
  udevadm settle || true
  if ! ipmitool mc info; then
      firmware=$(dmidecode --type 38) || fail "no controller answers"
      case $firmware in *IPMI*) fail "the machine has a controller, but it does not answer" ;; esac
      say "the machine has no controller, so nothing was set up"
      exit 0
  fi

  for channel in $(seq 11); do
      address=$(ipmitool lan print "$channel" 2>/dev/null | sed -n 's/^IP Address *: *\([1-9][0-9.]*\).*/\1/p')
      [ -z "$address" ] || break
  done
  [ -n "$address" ] || fail "the controller has no IPv4 address; check its cable and its network settings"

  # User 1 has no name, and user 2 is that of the vendor.
  ipmitool -c user list "$channel" >users || fail "the controller does not list its users"
  id=$(awk -F , -v user="$user" '$2 == user { print $1; exit }' users)
  if [ -z "$id" ]; then
      id=$(awk -F , '$1 + 0 > 2 && ($2 == "" || $2 == "(Empty User)") { print $1; exit }' users)
      [ -n "$id" ] || fail "the controller has no room for a user; name one that exists in param bmc-user"
      ipmitool user set name "$id" "$user" || fail "the controller refuses the name $user"
  fi

  # All controllers take 16 characters, and some want one of each class.
  password=$(head -c 1024 /dev/urandom | tr -dc A-Za-z0-9 | cut -c 1-12)Mu-7
  privately user set password "$id" "$password" 16 || fail "the controller refuses the password"
  printf '{"address": "%s", "user": "%s", "password": "%s"}\n' "$address" "$user" "$password" >secrets/bmc

  # The old password is gone, and only a step that is done keeps the new one. So from here on nothing may fail.
  note=
  ipmitool user enable "$id" || note="$note; check that the user is enabled"
  ipmitool channel setaccess "$channel" "$id" link=on ipmi=on callin=on privilege=4 ||
      note="$note; check that the user is an administrator"
  privately user test "$id" 16 "$password" || note="$note; check that the password works"
  ipmitool lan set "$channel" access on || note="$note; check that IPMI over LAN is on"
  say "user $user at $address$note" || true
---
kind: task
name: update-packages
description: Updates all packages with apt or dnf, and reboots if that is needed
runs_in: system
reboots: true
unstoppable: true
timeout_secs: 7200
script: |
  #!/bin/sh
  set -eu
  export LC_ALL=C DEBIAN_FRONTEND=noninteractive
  {% include "operations/apt.sh" %}
  why=
  if command -v apt-get >/dev/null; then
      # Without Error-Mode, a mirror that is down is only a warning.
      muster_apt -o APT::Update::Error-Mode=any update
      muster_apt -y -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold --with-new-pkgs upgrade
      [ ! -e /run/reboot-required ] || why="a package asks for it"
  elif command -v dnf >/dev/null; then
      dnf -y --refresh upgrade
      # The status is 1 also where this plugin is missing.
      if dnf needs-restarting -r 2>&1 | grep 'Reboot is required'; then why="a package asks for it"; fi
  else
      echo "this system has neither apt nor dnf" | tee "$MUSTER_STEP/message"
      exit 1
  fi

  # As in rpm, versions are compared by their numbers and words, and a number is newer than a word. `sort -V` would
  # put 5.14.0-427.el9 after 5.14.0-427.13.1.el9_4.
  newest_version() {
      awk '{
          spaced = $0
          gsub(/[0-9]+/, " & ", spaced)
          gsub(/[^0-9A-Za-z]+/, " ", spaced)
          count = split(spaced, parts, " ")
          key = ""
          for (n = 1; n <= count; n++) {
              part = parts[n] ~ /^[0-9]/ ? sprintf("number%020.0f", parts[n]) : ("letters" parts[n])
              key = key part " "
          }
          if (key > best) { best = key; newest = $0 }
      } END { print newest }'
  }
  newest=$(ls /boot 2>/dev/null | sed -n '/rescue/d; s/^vmlinuz-//p' | newest_version)
  [ -z "$newest" ] || [ "$newest" = "$(uname -r)" ] || why="kernel $newest is installed"
  [ -z "$why" ] || : >"$MUSTER_STEP/reboot"
  echo "updated${why:+; it reboots, because $why}" | tee "$MUSTER_STEP/message"
---
kind: task
name: ansible-pull
description: Runs a playbook from the Git repository of param ansible-repository
needs: [ansible-repository]
runs_in: system
unstoppable: true # It installs packages, and so do most playbooks.
timeout_secs: 7200
script: |
  #!/bin/sh
  set -eu
  export LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive GIT_TERMINAL_PROMPT=0
  {% include "operations/apt.sh" %}
  missing=
  command -v git >/dev/null || missing=git
  command -v ansible-pull >/dev/null || missing="$missing ansible-core"
  if [ -n "$missing" ] && command -v apt-get >/dev/null; then
      muster_apt update
      muster_apt -y --no-install-recommends install ca-certificates $missing
  elif [ -n "$missing" ]; then
      dnf -y install $missing
  fi
  exec ansible-pull --url={{ params["ansible-repository"] | shell }}
  {%- if params["ansible-checkout"] %} --checkout={{ params["ansible-checkout"] | shell }}{% endif %}
  {%- if params["ansible-playbook"] %} -- {{ params["ansible-playbook"] | shell }}{% endif %}
---
kind: task
name: wait-for-cloud-init
description: Waits until cloud-init has ended, and fails if it has failed
runs_in: system
repeatable: true
script: |
  #!/bin/sh
  say() { echo "$1" | tee "$MUSTER_STEP/message"; }
  if ! command -v cloud-init >/dev/null; then
      say "this system has no cloud-init"
      exit 0
  fi
  cloud-init status --wait --long
  case $? in
      0) say "cloud-init has ended" ;;
      2) say "cloud-init has ended with warnings" ;;
      *) say "cloud-init has failed; see /var/log/cloud-init-output.log on the machine"; exit 1 ;;
  esac
