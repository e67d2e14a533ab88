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

# The plugins of pod networks inherit the environment of containerd, and call the API by its service address.
proxy_exceptions() {
    printf '%s\n' "${no_proxy:-}" "$pods" "$services" "${endpoint%:*}" "$(network_of "$(own_address)")" .svc .cluster.local
    if [ -n "$registry" ] && curl -sk --max-time 5 -o /dev/null "https://${registry%%/*}/v2/"; then
        echo "${registry%%[:/]*}"
    fi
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

# Restarts containerd if its settings have changed. Running containers survive that.
configure_containerd() {
    cluster_configuration >images.yaml
    pause=$(image_of pause images.yaml)
    containerd_configuration | sed "s|@PAUSE@|$pause|" >config.toml
    containerd --config config.toml config dump >/dev/null ||
        fail "containerd refuses its configuration; check param kubernetes-containerd"
    containerd_unit >unit.conf
    if ! cmp -s config.toml /etc/containerd/config.toml; then
        # The folder with the images may be another one now.
        rm -f /opt/kubernetes/containerd-is-current "$programs/images.sha256"
        install -D -m 644 --backup=numbered config.toml /etc/containerd/config.toml
    fi
    if update_file /etc/systemd/system/containerd.service.d/muster.conf <unit.conf; then
        rm -f /opt/kubernetes/containerd-is-current
    fi
    if [ -e /opt/kubernetes/containerd-is-current ] && systemctl is-active --quiet containerd; then return; fi
    systemctl daemon-reload
    systemctl enable --quiet containerd
    systemctl restart containerd || fail "containerd does not start; check param kubernetes-containerd"
    poll 60 containerd ctr version >/dev/null
    touch /opt/kubernetes/containerd-is-current
    echo "containerd has restarted with new settings"
}
