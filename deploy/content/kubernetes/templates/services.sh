{#- The virtual IP and the pod network of a member. Each is restarted only if its files have changed. #}
# All have the same priority, so the address moves only when its machine or its API server fails.
share_address() {
    [ -n "$shared" ] || return 0
    router_id={{ params["kubernetes-router-id"] | default(value="") | shell }}
    # That need not be the NIC with the address of the Node.
    shared_card=$(link_route "$shared" | word_after dev)
    [ -n "$shared_card" ] || fail "the virtual IP $shared is in none of the networks of $name"
    cat >keepalived.conf <<END
# Muster has written this file for the Kubernetes cluster $cluster.
global_defs {
    enable_script_security
    script_user nobody
    vrrp_version 3
}
vrrp_script api {
    script "/usr/bin/curl -fsk --max-time 4 -o /dev/null https://127.0.0.1:6443/readyz"
    interval 1
    timeout 5
    fall 3
    rise 2
    weight -50
    init_fail
}
vrrp_instance kubernetes {
    state BACKUP
    interface $shared_card
    virtual_router_id ${router_id:-${shared##*.}}
    priority 100
    advert_int 1
    virtual_ipaddress {
        $shared/32
    }
    track_script {
        api
    }
}
END
    if update_file /etc/keepalived/keepalived.conf <keepalived.conf; then systemctl restart keepalived; fi
    systemctl enable --quiet --now keepalived
}

# When systemd-networkd starts, as after an update, it would delete the routes and rules of any pod network.
protect_routes() {
    printf '%s\n' '[Network]' ManageForeignRoutes=no ManageForeignRoutingPolicyRules=no >networkd.conf
    update_file /etc/systemd/networkd.conf.d/muster-kubernetes.conf <networkd.conf || true
}

start_pod_network() {
    protect_routes
    [ "$pod_network" = bridge ] || return 0
    cat >pod-network.sh <<'END'
{% include "kubernetes/pod-network.sh" %}END
    cat >pod-network.service <<'END'
{% include "kubernetes/pod-network.service" %}END
    action=start
    if update_file "$state/pod-network.sh" <pod-network.sh; then action=restart; fi
    if update_file /etc/systemd/system/muster-pod-network.service <pod-network.service; then action=restart; fi
    # This also makes systemd read the unit again.
    systemctl enable --quiet muster-pod-network
    systemctl "$action" muster-pod-network
}
