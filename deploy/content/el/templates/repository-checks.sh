{#- Anaconda reads the repositories only after %pre has wiped an old LVM or RAID. -#}
# has_repository URL: whether it answers through the proxy or directly. Only dnf knows further variables.
has_repository() (
    release=$(sed -n 's/^VERSION_ID="\?\([0-9]*\).*/\1/p' /etc/os-release) || exit 0
    url=$(echo "$1" | sed -E "s/[$](releasever\b|[{]releasever[}])/$release/g; s/[$](basearch\b|[{]basearch[}])/$(uname -m)/g")
    case $url in *'$'*) exit 0 ;; esac
    proxy=$(echo {{ params["http-proxy"] | default(value="") | shell }} | sed "s|//|&${proxy_login:+$proxy_login@}|")
    for way in ${proxy:+"$proxy"} ""; do
        curl -fgsL -m 60 --retry 2 --proxy "$way" -o /dev/null "${url%/}/repodata/repomd.xml" && exit 0
    done
    muster_report failed "The installer finds no repository at $url. Check the params repositories, ca-certificates and http-proxy. Nothing was erased."
    exit 1
)
{%- for repository in repositories | from_yaml | get(key="dnf") %}
has_repository {{ repository.url | shell }}
{%- endfor -%}
