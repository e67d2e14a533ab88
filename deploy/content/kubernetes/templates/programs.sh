from_mirror() (
    via=outside
    url={{ params["kubernetes-mirror"] | default(value="") | trim_end(pat="/") | shell }}
    url=$url/v$version/bin/linux/$(dpkg --print-architecture)/$1
    checksum=$(get "$url.sha256") || fail "$url.sha256 cannot be fetched"
    download "$programs/$1" "${checksum%% *}" "$url"
)

fetch_programs() {
    {% for program in ["kubeadm", "kubelet", "kubectl"] -%}
    {% set path = params["kubernetes-artifacts"] ~ "/" ~ params["kubernetes-version"] ~ "/" ~ program -%}
    {% set file = artifact(path=path, optional=params["kubernetes-mirror"] is defined) -%}
    {% if file -%}
    from_muster "$programs/{{ program }}" {{ file.sha256 | shell }} {{ path | shell }}
    {% else -%}
    from_mirror {{ program }}
    {% endif -%}
    {% endfor -%}
    chmod 755 "$programs/kubeadm" "$programs/kubelet" "$programs/kubectl"
    [ "$("$programs/kubeadm" version --output short)" = "v$version" ] ||
        fail "this kubeadm is not version $version for $(uname -m)"
    [ "$("$programs/kubelet" --version)" = "Kubernetes v$version" ] || fail "this kubelet is not version $version"
}
