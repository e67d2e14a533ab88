{#- Version 2 of the file is read by containerd 1 and 2. The hook is merged here, because `imports` of containerd 1
    replaces all settings of a plugin. #}
{%- set ours = {
    'plugins."io.containerd.grpc.v1.cri"': {"sandbox_image": "@PAUSE@"},
    'plugins."io.containerd.grpc.v1.cri".cni': {"bin_dir": "/opt/cni/bin", "conf_dir": "/etc/cni/net.d"},
    'plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc': {"runtime_type": "io.containerd.runc.v2"},
    'plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc.options': {"SystemdCgroup": true},
} %}
{%- set hook = params["kubernetes-containerd"] %}
{%- set tables = {...ours, ...hook} %}
containerd_configuration() {
    echo 'version = 2'
{%- for table in tables | keys | sort %}
{%- set fields = {...ours | get(key=table, default={}), ...hook | get(key=table, default={})} %}
{%- if table %}
    printf '\n[%s]\n' {{ table | shell }}
{%- endif %}
{%- for key in fields | keys | sort %}
    printf '%s = %s\n' {{ key | shell }} {{ fields[key] | json | shell }}
{%- endfor %}
{%- endfor %}
}

containerd_file=/etc/containerd/config.toml
containerd_drop_in=/etc/systemd/system/containerd.service.d/muster.conf

# The plugins of pod networks inherit the environment of containerd, and call the API by its service address.
proxy_exceptions() {
    printf '%s\n' "${no_proxy:-}" "$pods" "$services" "${endpoint%:*}" "$(network_of "$(own_address)")" .svc .cluster.local
    if [ -n "$registry" ] && is_registry_direct; then echo "${registry%%[:/]*}"; fi
}
# A registry that is down for a moment stays where it was.
is_registry_direct() {
    grep -qsF ",${registry%%[:/]*}\"" "$containerd_drop_in" ||
        curl -sk --max-time 5 -o /dev/null "https://${registry%%/*}/v2/" ||
        curl -s --max-time 5 -o /dev/null "http://${registry%%/*}/v2/"
}

containerd_unit() {
    echo '[Service]'
    # On Debian 13 pods would inherit a limit of a billion, and some programs allocate memory for each possible file.
    echo 'LimitNOFILE=1048576'
    echo "Environment=PATH=$PATH"
    [ ! -e "$runtime_folder/containerd" ] || printf 'ExecStart=\nExecStart=%s\n' "$runtime_folder/containerd"
    [ -n "$proxy" ] || return 0
    printf 'Environment="HTTP_PROXY=%s" "HTTPS_PROXY=%s" "NO_PROXY=%s"\n' "$proxy" "$proxy" \
        "$(proxy_exceptions | grep . | paste -s -d ,)" | sed 's/%/%%/g'
}

# storage_of FILE: where containerd keeps its containers with this configuration.
storage_of() { containerd --config "$1" config dump | grep -E "^(root|state| *snapshotter) = [\"'][^\"']"; }

draft_containerd_configuration() {
    cluster_configuration >images.yaml
    pause=$(image_of pause images.yaml)
    containerd_configuration | sed "s|@PAUSE@|$pause|" >config.toml
    storage=$(storage_of config.toml) || fail "containerd refuses its configuration; check param kubernetes-containerd"
    if [ "$(membership)" = yes ] && old_storage=$(storage_of $containerd_file) && [ "$storage" != "$old_storage" ]; then
        fail "with another root, state or snapshotter, containerd would lose its containers; let $name leave and join again"
    fi
}

# containerd also starts if its plugin for Kubernetes does not.
serves_kubelet() { ctr plugins list | grep -Eq '^io.containerd.grpc.v1 +cri .* ok *$'; }
restart_containerd() { systemctl restart containerd && poll 60 containerd serves_kubelet; }

# Restarts containerd if its settings have changed. Running containers survive that.
configure_containerd() {
    draft_containerd_configuration
    containerd_unit >unit.conf
    if ! cmp -s config.toml $containerd_file; then
        # The folder with the images may be another one now.
        rm -f /opt/kubernetes/containerd-is-current "$programs/images.sha256"
        [ ! -e $containerd_file ] || cp $containerd_file previous.toml
        install -D -m 644 --backup=numbered config.toml $containerd_file
    fi
    if update_file "$containerd_drop_in" <unit.conf; then rm -f /opt/kubernetes/containerd-is-current; fi
    if [ -e /opt/kubernetes/containerd-is-current ] && serves_kubelet; then return; fi
    systemctl daemon-reload
    systemctl enable --quiet containerd
    if ! restart_containerd; then
        journalctl --no-pager --unit containerd --lines 30 || true
        [ ! -e previous.toml ] || { cp previous.toml $containerd_file && restart_containerd; } || true
        fail "containerd does not work with its new settings; check param kubernetes-containerd"
    fi
    touch /opt/kubernetes/containerd-is-current
    echo "containerd has restarted with new settings"
}
