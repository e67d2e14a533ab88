# What diskless.sh takes from the image in the folder $files: the drivers of its kernel $version, and the squashfs.
# It needs netboot.sh, and the folders $work and $root, which is the initrd.
# shellcheck shell=bash disable=SC2154 # Shares variables with diskless.sh.

refuse() { echo "$NAME $*" >&2; exit 2; }

# own_path PATH: prints where a path leads if the image is the root. So no link leads to this host.
own_path() {
    local rest=$1/ reached='' step links=0
    while [ -n "$rest" ]; do
        step=${rest%%/*} rest=${rest#*/}
        if [ "$step" = .. ]; then
            reached=${reached%/*}
        elif [[ -z $step || $step = . ]]; then
            continue
        elif [ -L "$files$reached/$step" ]; then
            ((++links <= 40)) || return 1
            rest=$(readlink "$files$reached/$step")/$rest
            [[ $rest != /* ]] || reached=
        else
            reached+=/$step
        fi
    done
    echo "$files$reached"
}

# own_file PATH…: prints the first of these that is a file in the image.
own_file() {
    local path
    for path; do
        path=$(own_path "$path") && [ -f "$path" ] || continue
        echo "$path"
        return
    done
    return 1
}

module_file() { own_file {usr/,}"lib/modules/$version/$1"; }

# read_module PATH: prints a module of modules.dep, not compressed. Prints nothing if the image has deleted it.
read_module() {
    local file
    if [[ $1 = /* ]]; then file=$(own_file "$1"); else file=$(module_file "$1"); fi || return 0
    case $1 in
        *.xz) xz --decompress ;;
        *.gz) gzip --decompress ;;
        *.zst) zstd --decompress ;;
        *) cat ;;
    esac <"$file" || refuse "has the damaged module $1; build it again"
}

# Prints the drivers that a vendor has added. They are outside of the kernel's own folders.
vendor_nic_drivers() {
    local path
    sed -n '\,^kernel/,!s/:.*//p' "$1" | while read -r path; do
        read_module "$path" >"$work/module"
        ! grep -qa register_netdev "$work/module" || basename "${path%.ko*}"
    done
}

# Prints the image's modprobe.d, one command in a line. A file hides those of its name in later folders (modprobe.d(5)).
modprobe_settings() {
    local folder found file
    for folder in {etc,usr/local/lib,usr/lib,lib}/modprobe.d; do
        found=$(own_path "$folder") && [ -d "$found" ] || continue
        find "$found" -mindepth 1 -maxdepth 1 -name '[!.]*.conf' -printf "$folder/%f\n"
    done | awk -F / '!seen[$NF]++ { print $NF "/" $0 }' | sort -t / -k 1,1 | cut -d / -f 2- | while read -r file; do
        ! found=$(own_file "$file") || sed -e :join -e '/\\$/ { N; s/\\\n//; b join }' "$found"
        echo
    done
}

# choose_modules WANTED SETTINGS DEP ALIAS: prints the paths of the wanted modules and of all that they need, and writes the
# initrd's modules.dep, modules.alias and modprobe.conf to $work. busybox knows no `softdep`, but it loads all modules of an
# alias, from the last line to the first. So soft dependencies get the aliases of their driver.
choose_modules() {
    awk -v to="$work" '
        function name(path) { sub(/.*\//, "", path); sub(/\.ko(\.[a-z]+)?:?$/, "", path); gsub(/-/, "_", path); return path }
        function visit_soft(names,    list, count, i, modules, number, j) {
            count = split(names, list)
            for (i = 1; i <= count; i++) {
                number = split(list[i] in paths ? list[i] : providers[list[i]], modules)
                for (j = 1; j <= number; j++) visit(modules[j], 1)
            }
        }
        # Puts a module in front of `order`, unless busybox loads it anyway.
        function visit(module, is_listed,    list, i) {
            if (!(module in paths) || visited[module] == driver) return
            visited[module] = driver
            for (i = split(needs[module], list); i > 0; i--) visit(list[i], 0)
            visit_soft(soft[module, "pre:"])
            if (is_listed) order = module " " order
            visit_soft(soft[module, "post:"])
        }
        FILENAME == ARGV[1] { wanted[name($1)] }
        FILENAME == ARGV[2] && $1 == "softdep" {
            when = ""
            for (i = 3; i <= NF; i++) if ($i ~ /:$/) when = $i; else soft[name($2), when] = soft[name($2), when] " " name($i)
        }
        FILENAME == ARGV[2] {
            if ($1 == "install" && NF == 3 && $3 ~ /(^|\/)(true|false)$/) $0 = "blacklist " $2
            if ($1 == "blacklist") blacklisted[name($2)]
            if ($1 ~ /^(alias|blacklist|options)$/) print >(to "/modprobe.conf")
        }
        FILENAME == ARGV[3] {
            module = name($1)
            paths[module] = substr($1, 1, length($1) - 1)
            for (i = 2; i <= NF; i++) needs[module] = needs[module] " " name($i)
        }
        FILENAME == ARGV[4] && $1 == "alias" {
            aliases[name($3)] = aliases[name($3)] " " $2
            providers[name($2)] = providers[name($2)] " " name($3)
        }
        END {
            for (driver in wanted) visit(driver, 1)
            for (module in visited) chosen[module]
            split("", visited)
            for (driver in chosen) {
                print paths[driver]
                line = needs[driver]
                gsub(/[^ ]+/, "&.ko", line)
                print driver ".ko:" line >(to "/modules.dep")
                if (driver in blacklisted) continue
                order = ""
                visit(driver, 1)
                count = split(aliases[driver], list)
                number = split(order, modules)
                for (i = 1; i <= count; i++) for (j = 1; j <= number; j++) print driver, "alias", list[i], modules[j] >(to "/modules.alias")
            }
        }' "$@"
}

# Adds the modules for the network and the squashfs to $root, as the image would load them. Its modules.dep says which of
# several modules with one name that is, because its depmod has applied its depmod.d.
add_drivers() {
    local dep alias builtin found path name to=$root/lib/modules/$version modules=$work/listed
    builtin=$(module_file modules.builtin) || refuse "has no modules for its kernel $version; build it with them"
    { dep=$(module_file modules.dep) && alias=$(module_file modules.alias); } ||
        refuse "has no index of its modules, so it would load none; when you build it, run: depmod $version"
    mkdir -p "$to" "$modules" "$root/etc"
    # modules.order has the place of a driver that a vendor has replaced.
    { cat "$dep"; ! found=$(module_file modules.order) || sed 's/$/:/' "$found"; } | sed -E 's/\.ko\.[a-z]+/.ko/g' >"$modules/modules.dep"
    { printf '%s\n' loop squashfs overlay bonding 8021q; nic_drivers; vendor_nic_drivers "$dep"; } >"$work/wanted"
    { modprobe_settings; ! found=$(module_file modules.softdep) || cat "$found"; } >"$work/settings"
    touch "$work"/{modules.dep,modules.alias,modprobe.conf}
    choose_modules "$work/wanted" "$work/settings" "$dep" "$alias" | while read -r path; do
        name=${path##*/} name=${name%.ko*} name=${name//-/_}
        read_module "$path" >"$to/$name.ko"
        [ -s "$to/$name.ko" ] || rm "$to/$name.ko"
    done
    sort "$work/modules.dep" >"$to/modules.dep"
    sort --stable -k 1,1 "$work/modules.alias" | cut -d ' ' -f 2- >"$to/modules.alias"
    cp "$builtin" "$to/modules.builtin"
    cp "$work/modprobe.conf" "$root/etc/"
    for name in loop squashfs overlay; do
        [ -e "$to/$name.ko" ] || grep -q "/$name\.ko" "$builtin" ||
            refuse "has a kernel without the module $name; build it with the kernel of its distribution"
    done
}

# Prints the newest time that a file has brought from the archive. What was written since the first file was unpacked does not count.
newest_time() {
    find "$files" -printf '%T@ %C@\n' >"$work/times"
    awk 'NR == FNR { if (NR == 1 || $2 < unpacked) unpacked = $2; next }
        $1 < unpacked && $1 > newest { newest = $1 } END { printf "%.0f\n", int(newest) }' "$work/times" "$work/times"
}

# A squashfs has no ACLs. If they were only left out, the group of a file would get all that its mask allows.
remove_acls() {
    local found
    found=$(cd "$files" && getfacl --recursive --physical --skip-base . | sed -n 's,^# file: ,/,p' | sort)
    [ -n "$found" ] || return 0
    echo "a squashfs cannot hold ACLs, so removing those of $(wc -l <<<"$found") files, such as ${found%%$'\n'*}"
    (cd "$files" && setfacl --recursive --physical --remove-all .)
}

# make_squashfs FILE: no time in it is later than `newest_time`, so the same archive gives the same bytes.
make_squashfs() {
    local newest config log compressor=(gzip)
    newest=$(newest_time)
    if config=$(own_file "boot/config-$version" {usr/,}"lib/modules/$version/config") && grep -qx CONFIG_SQUASHFS_ZSTD=y "$config"; then
        compressor=(zstd -Xcompression-level 6)
    fi
    # These have a record for each user id up to the highest, which can be a terabyte of holes. mksquashfs would read them all.
    for log in lastlog faillog tallylog; do
        ! log=$(own_file "var/log/$log") || : >"$log"
    done
    remove_acls
    SOURCE_DATE_EPOCH=$newest mksquashfs "$files" "$1" -noappend -quiet -no-progress -exit-on-error \
        -root-mode 755 -root-uid 0 -root-gid 0 -comp "${compressor[@]}"
}
