# The ISO's DHCP client can give up before a slow link is ready.
restart_dhcp() {
    dhclient -x
    dhclient
}

# word_after WORD: prints the first word of the input that follows this one.
word_after() { sed -n "s/^/ /; s/.* $1  *\([^ ]*\).*/\1/p" | sed -n 1p; }

# Sets $nic, $cidr and $gateway from the default route. Without one, Proxmox would make up an address.
read_lease() {
    for family in inet inet6; do
        route=$(ip -f $family route | grep '^default via' | sed -n 1p)
        [ -n "$route" ] || continue
        gateway=$(echo "$route" | word_after via)
        nic=$(echo "$route" | word_after dev)
        cidr=$(ip -f $family addr show dev "$nic" scope global | word_after $family)
        [ -z "$cidr" ] || return 0
    done
    fail "DHCP gave no default route, which Proxmox needs. Nothing was erased. Give the subnet a router, or set the param network."
}

# Writes what read_lease has found into the answers, in place of `from-dhcp`.
write_lease() {
    dns=$(grep '^nameserver [^%]*$' /etc/resolv.conf | word_after nameserver)
    if [ -z "$dns" ]; then
        dns=$gateway
        echo "DHCP gave no name server, so Proxmox uses the router $gateway as one." >>$muster_notes
    fi
    lines="cidr = \"$cidr\"\ngateway = \"$gateway\"\ndns = \"$dns\"\nfilter.INTERFACE = \"$nic\""
    sed -i "s|^source = \"from-dhcp\"|source = \"from-answer\"\n$lines|" /muster-answer.toml ||
        fail "The address could not be written into the answers. Nothing was erased."
}
