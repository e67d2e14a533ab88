{#- containerd and runc from artifacts. The package stays installed for its unit, and runs again without the params. #}
{%- set folder = params["kubernetes-artifacts"] %}
{%- set containerd_path = folder ~ "/containerd/" ~ params["kubernetes-containerd-version"] ~ "/containerd.tar.gz" %}
{%- set runc_path = folder ~ "/runc/" ~ params["kubernetes-runc-version"] ~ "/runc" %}
{%- set containerd = artifact(path=containerd_path) if params["kubernetes-containerd-version"] else {"sha256": ""} %}
{%- set runc = artifact(path=runc_path) if params["kubernetes-runc-version"] else {"sha256": ""} %}
containerd_digest={{ containerd.sha256 | shell }}
runc_digest={{ runc.sha256 | shell }}
is_runtime_current() { [ "$(cat "$runtime_folder/digests" 2>/dev/null)" = "$containerd_digest$runc_digest" ]; }

# Only for a machine that is drained, or no member yet. configure_containerd starts the new programs.
install_runtime() {
    ! is_runtime_current || return 0
    next=$runtime_folder.new
    rm -rf "$next"
    mkdir -p "$next"
    if [ -n "$containerd_digest" ]; then
        from_muster "$next/archive" "$containerd_digest" {{ containerd_path | shell }}
        tar --extract --no-same-owner --strip-components 1 --file "$next/archive" --directory "$next" bin ||
            fail "containerd.tar.gz is no archive with a folder bin"
        rm "$next/archive"
        "$next/containerd" --version || fail "this containerd does not run on $name"
    fi
    if [ -n "$runc_digest" ]; then
        from_muster "$next/runc" "$runc_digest" {{ runc_path | shell }}
        chmod 755 "$next/runc"
        "$next/runc" --version || fail "this runc does not run on $name"
    fi
    echo "$containerd_digest$runc_digest" >"$next/digests"
    rm -rf "$runtime_folder" /opt/kubernetes/containerd-is-current
    mv "$next" "$runtime_folder"
    hash -r
}
