{#- The kickstart command `network` knows no routes and only one address, and it would change the installer's network too. -#}
{% include "common/connections.sh" -%}
