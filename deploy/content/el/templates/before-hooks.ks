{#- The sections that must run before those of a hook. Anaconda runs scripts in their order in the file. -#}
{%- set hooks = [render(template=params[name]) for name in [`network-hook`, `packages-hook`, `answers-hook`] if params[name]] | join(sep="\n") -%}
{%- if "%pre" in hooks -%}
%pre --erroronfail
{% include "common/confirm-install.sh" %}muster_confirm_install
%end

{% endif -%}
{%- if "%post" in hooks and params["ca-certificates"] -%}
{#- Muster's last section does this again, and reports a failure. -#}
%post --nochroot
{% include "common/certificates.sh" %}muster_trust_certificates /mnt/sysroot chroot /mnt/sysroot
%end

{% endif -%}
