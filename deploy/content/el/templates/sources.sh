{#- Writes sources.ks. These commands are not in the kickstart itself, because the initrd would then fetch the second
    stage through the proxy. -#}
{%- set on_medium = [it for it in medium.facts.repositories | default(value="") | split(pat=" ") if it] -%}
{%- set mirror = params.mirror | default(value={}) | get(key=medium.system, default="") -%}
{%- set mirror = mirror if mirror or on_medium else medium.mirror | default(value="") -%}
{%- set arch = "aarch64" if medium.arch == "arm64" else medium.facts.arch | default(value=medium.arch) -%}
{%- set folders = folders | default(value=["BaseOS", "AppStream"]) -%}
{#- People copy the URL of a repository, or of the folder with the ISOs. -#}
{%- set above = (mirror ~ "/") | split(pat="/" ~ arch ~ "/") -%}
{%- set is_below = above | length > 1 and (above[1] | split(pat="/") | first in ["os", "iso", "kickstart"] or above[0] is ending_with(pat="/isos")) -%}
{%- set steps = above[0] | split(pat="/") -%}
{%- set mirror = steps[:-1] | join(sep="/") if is_below else mirror -%}
{%- set ends = [it for it in folders if "/" ~ it ~ "/" in mirror ~ "/"] -%}
{%- set mirror = (mirror ~ "/") | split(pat="/" ~ ends[0] ~ "/") | first if ends else mirror -%}
: >sources.ks
{%- if mirror %}
cat >>sources.ks <<'END'
{%- for folder in folders %}
{%- set path = folder_paths[folder] | replace(from="ARCH", to=arch) if folder_paths else folder ~ "/" ~ arch ~ "/os/" %}
{% if loop.first %}url --url={% else %}repo --name={{ folder }} --baseurl={% endif -%}
{{ (mirror | trim_end(pat="/") ~ "/" ~ path) | shell }}
{%- set url = mirror %}{% include "el/proxy-option" %}
{%- endfor %}
END
{%- else %}
{#- Each list has all nodes, and dnf goes on to the next one if a node dies. #}
{%- set base = ["BaseOS"] if "BaseOS" in on_medium else [] %}
{%- for folder in [...base, ...on_medium] | unique %}
printf '%s\n'{% for url in medium.urls %} {{ (url ~ ("/" if folder == "." else "/" ~ folder ~ "/")) | shell }}{% endfor %} >nodes{{ loop.index }}
echo '{% if loop.first %}url{% else %}repo --name=medium{{ loop.index }}{% endif %} --mirrorlist=file:///tmp/muster/nodes{{ loop.index }}' >>sources.ks
{%- endfor %}
{%- endif %}
{%- set repositories %}{% include "common/repositories" %}{% endset %}
{%- for repository in repositories | from_yaml | get(key="dnf") %}
{%- set url = repository.url %}
cat >>sources.ks <<'END'
repo --name=muster-{{ repository.name }} --baseurl={{ url | shell }}{% include "el/proxy-option" %}
END
{%- endfor %}
{%- if registers and params.registration %}
muster_secret registration >>sources.ks
echo >>sources.ks
{%- endif %}
{%- if params["http-proxy"] and params["proxy-credentials"] %}
muster_secret proxy-credentials >proxy-credentials
. ./proxy-credentials
sed -i "s| --proxy='https*://|&$proxy_login@|" sources.ks
{%- endif %}
{%- if params.repositories %}
{% include "el/repository-checks.sh" %}
{%- endif %}
