{#- Prepares the OS whose root is the current directory for the map `infiniband`. No driver loads the module of IPoIB. -#}
mkdir -p etc/modules-load.d etc/udev/rules.d
echo ib_ipoib >etc/modules-load.d/muster-infiniband.conf
cat >etc/udev/rules.d/90-muster-infiniband.rules <<'RULES'
{% include "common/infiniband.rules" %}RULES
