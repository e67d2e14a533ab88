# OpenStack-Helm on the cluster `prod`, with Rook for its storage. These values were rendered with the real charts, and
# have never run. docs/guides/kubernetes/charts.md says what must be there before. This profile replaces the one of your file.
kind: profile
name: kubernetes-prod
params:
  kubernetes-version: 1.33.4
  kubernetes-address: 192.0.2.9
  openstack-domain: cloud.example.org
  openstack-tunnel-network: 10.20.0.0/24
  openstack-migration-network: 10.21.0.0/24
  kubernetes-charts:
    - {name: rook-ceph, chart: charts/rook-ceph.tgz, namespace: rook-ceph}
    - {name: ceph, chart: charts/rook-ceph-cluster.tgz, namespace: rook-ceph, values: [openstack-ceph]}
    - {name: rabbitmq, chart: charts/rabbitmq.tgz, namespace: openstack, values: [openstack-rabbitmq], timeout_secs: 1800}
    - {name: mariadb, chart: charts/mariadb.tgz, namespace: openstack, values: [openstack-mariadb]}
    - {name: memcached, chart: charts/memcached.tgz, namespace: openstack}
    - {name: keystone, chart: charts/keystone.tgz, namespace: openstack, values: [openstack-keystone]}
    - {name: heat, chart: charts/heat.tgz, namespace: openstack, values: [openstack-heat]}
    - {name: glance, chart: charts/glance.tgz, namespace: openstack, values: [openstack-glance]}
    - {name: cinder, chart: charts/cinder.tgz, namespace: openstack, values: [openstack-cinder]}
    - {name: openvswitch, chart: charts/openvswitch.tgz, namespace: openstack}
    # libvirt and nova become ready only with neutron.
    - {name: libvirt, chart: charts/libvirt.tgz, namespace: openstack, wait: false}
    - {name: placement, chart: charts/placement.tgz, namespace: openstack, values: [openstack-placement]}
    - {name: nova, chart: charts/nova.tgz, namespace: openstack, values: [openstack-nova], wait: false}
    - {name: neutron, chart: charts/neutron.tgz, namespace: openstack, values: [openstack-neutron], timeout_secs: 1800}
    - {name: horizon, chart: charts/horizon.tgz, namespace: openstack, values: [openstack-horizon]}
---
kind: param
name: openstack-provider-card
description: The card of a machine that goes into the provider bridge. Never the one by which it reaches Muster.
schema: {type: string}
---
kind: template
name: openstack-ceph
description: Gives Ceph the disks that were blank at discovery, on machines with the label ceph=enabled
contents: |
  cephClusterSpec:
    storage:
      useAllNodes: false
      useAllDevices: false
      nodes:
  {%- for machine in groups.cluster %}{% if machine.labels.ceph | default(value="") == "enabled" %}
        - name: "{% include "common/hostname" %}"
          devices:
  {%- for disk in machine.hardware.disks %}{% if disk.blank and disk.wwn and not disk.removable and not disk.remote %}
            - name: /dev/disk/by-id/{{ "nvme-eui." if disk.name is starting_with(pat="nvme") else "wwn-0x" }}{{ disk.wwn }}
  {%- endif %}{% endfor %}
  {%- endif %}{% endfor %}
---
kind: template
name: openstack-endpoints
description: The public names, and the passwords of a service. It needs `service` and `users`, and may get `databases`
contents: |
  {%- set hosts = {
      "orchestration": "heat", "cloudformation": "cloudformation", "image": "glance", "volumev3": "cinder",
      "placement": "placement", "compute": "nova", "compute_novnc_proxy": "novncproxy", "network": "neutron",
      "dashboard": "horizon",
  } %}
  endpoints:
  {%- for endpoint in hosts | keys | sort %}
    {{ endpoint }}: {host_fqdn_override: {public: {host: {{ hosts[endpoint] }}.{{ params["openstack-domain"] }} } } }
  {%- endfor %}
    identity:
      host_fqdn_override: {public: {host: keystone.{{ params["openstack-domain"] }} } }
      auth:
        admin: {password: "@password:admin@"}
  {%- for user in users %}
  {#- Cinder logs in as Glance's own user. All others belong to one service. #}
        {{ user }}: {password: "@password:{{ "glance" if user == "glance" else service }}-{{ user }}@"}
  {%- endfor %}
  {%- for database in databases | default(value=["oslo_db"]) %}
    {{ database }}:
      auth:
        admin: {password: "@password:mariadb@"}
        {{ service }}: {password: "@password:{{ service }}-db@"}
  {%- endfor %}
  {%- if service not in ["placement", "horizon"] %}
    oslo_messaging:
      auth:
        admin: {password: "@password:rabbitmq@"}
        {{ service }}: {password: "@password:{{ service }}-queue@"}
  {%- endif %}
  {%- if service not in ["keystone", "horizon"] %}
    oslo_cache: {auth: {memcache_secret_key: "@password:memcache@"} }
  {%- endif %}
---
kind: template
name: openstack-rabbitmq
contents: |
  endpoints:
    oslo_messaging:
      auth:
        erlang_cookie: "@password:erlang-cookie@"
        user: {password: "@password:rabbitmq@"}
        guest: {password: "@password:rabbitmq-guest@"}
  volume: {class_name: ceph-block}
---
kind: template
name: openstack-mariadb
contents: |
  endpoints:
    oslo_db:
      auth:
        admin: {password: "@password:mariadb@"}
        sst: {password: "@password:mariadb-sst@"}
        audit: {password: "@password:mariadb-audit@"}
  volume: {class_name: ceph-block}
---
kind: template
name: openstack-keystone
contents: |
  {% set service = "keystone" %}{% set users = ["test"] %}
  {% include "openstack-endpoints" %}
---
kind: template
name: openstack-heat
contents: |
  {% set service = "heat" %}{% set users = ["heat", "heat_trustee", "heat_stack_user", "test"] %}
  {% include "openstack-endpoints" %}
---
kind: template
name: openstack-glance
contents: |
  {% set service = "glance" %}{% set users = ["glance", "test"] %}
  {% include "openstack-endpoints" %}
  storage: pvc
  volume: {class_name: ceph-block}
---
kind: template
name: openstack-cinder
contents: |
  {% set service = "cinder" %}{% set users = ["cinder", "glance", "nova", "swift", "service", "test"] %}
  {% include "openstack-endpoints" %}
---
kind: template
name: openstack-placement
contents: |
  {% set service = "placement" %}{% set users = ["placement"] %}
  {% include "openstack-endpoints" %}
---
kind: template
name: openstack-nova
contents: |
  {% set service = "nova" %}{% set users = ["nova", "service", "neutron", "ironic", "placement", "cinder", "test"] %}
  {% set databases = ["oslo_db", "oslo_db_cell0", "oslo_db_cell1"] %}
  {% include "openstack-endpoints" %}
  conf:
    libvirt: {live_migration_network_cidr: {{ params["openstack-migration-network"] }} }
    nova: {neutron: {metadata_proxy_shared_secret: "@password:metadata@"} }
---
kind: template
name: openstack-neutron
contents: |
  {% set service = "neutron" %}{% set users = ["neutron", "nova", "placement", "designate", "ironic", "test"] %}
  {% include "openstack-endpoints" %}
  network:
    interface: {tunnel_network_cidr: {{ params["openstack-tunnel-network"] }} }
  conf:
    metadata_agent: {DEFAULT: {metadata_proxy_shared_secret: "@password:metadata@"} }
    plugins: {openvswitch_agent: {ovs: {bridge_mappings: "provider:br-ex"} } }
    overrides:
      neutron_ovs-agent:
        hosts:
  {%- for machine in groups.cluster %}{% if machine.params["openstack-provider-card"] is defined %}
          - name: "{% include "common/hostname" %}"
            conf: {auto_bridge_add: {br-ex: {{ machine.params["openstack-provider-card"] | json }} } }
  {%- endif %}{% endfor %}
---
kind: template
name: openstack-horizon
contents: |
  {% set service = "horizon" %}{% set users = [] %}
  {% include "openstack-endpoints" %}
  conf: {horizon: {local_settings: {config: {horizon_secret_key: "@password:horizon-key@"} } } }
