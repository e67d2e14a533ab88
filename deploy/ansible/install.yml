# Installs a cluster on the hosts of the group `muster`, from the .deb or the RPM:
#
#   ansible-playbook -i hosts.ini install.yml -e package=./muster_0.9.0-1_amd64.deb
#
# Each node gets the name of its host in the inventory. A host with several addresses needs `muster_advertise`.
# `muster_room` names its room. `muster_witness=true` makes it a witness, which must not be the first host.
# Hosts that are members stay as they are, so run it again to add a node. For a new version, use upgrade.yml.
- name: Install a Muster cluster
  hosts: muster
  gather_facts: false
  become: true
  any_errors_fatal: true
  environment:
    # Talk to the node on each host, even if root has logged in to another site there.
    MUSTER_CONTEXT: local
  vars:
    settings_file: /etc/muster/muster.env
    package_copy: /var/cache/muster/{{ package | basename }}
    is_rpm: "{{ package.endswith('.rpm') }}"
    members: "{{ groups.muster | map('extract', hostvars) | selectattr('is_member') | map(attribute='inventory_hostname') }}"
    # The others join through this node. If no host is a member, it creates the cluster.
    first_node: "{{ (members + groups.muster) | first }}"
  tasks:
    - name: Refuse to see only some of the hosts
      ansible.builtin.assert:
        that: groups.muster | difference(ansible_play_hosts) | length == 0
        fail_msg: Run it without --limit. A host that is left out may have the cluster, and this would create a second one.
        quiet: true
      run_once: true

    - name: Look for the data of a member
      ansible.builtin.stat:
        path: /var/lib/muster/ca.pem
      register: cluster_certificate

    - name: Note which hosts are members
      ansible.builtin.set_fact:
        is_member: "{{ cluster_certificate.stat.exists }}"
        # Ansible looks for a relative path beside the playbook. People mean their working directory.
        package_file: "{{ package | realpath if package | realpath is file else package }}"

    - name: Install the package on new hosts
      when: not is_member
      block:
        - name: Create a directory for the package
          ansible.builtin.file:
            path: "{{ package_copy | dirname }}"
            state: directory
            mode: "0755"

        - name: Copy the package
          ansible.builtin.copy:
            src: "{{ package_file }}"
            dest: "{{ package_copy }}"
            mode: "0644"

    - name: End a check here, because the next steps need the package
      ansible.builtin.meta: end_play
      when: ansible_check_mode

    - name: Configure new hosts
      when: not is_member
      block:
        # A new host may have no package lists yet.
        - name: Refresh the package lists
          ansible.builtin.apt:
            update_cache: true
            update_cache_retries: 1
          when: not is_rpm
          # A site without a mirror may have the packages in apt's cache. If not, the next steps fail.
          failed_when: false

        - name: Install the .deb
          ansible.builtin.apt:
            deb: "{{ package_copy }}"
          when: not is_rpm

        # The package recommends them, but Ansible ignores that for a file.
        - name: Install the boot loaders
          ansible.builtin.apt:
            name: ipxe
          when: not is_rpm

        - name: Install the RPM and the boot loaders
          ansible.builtin.dnf:
            name: ["{{ package_copy }}", ipxe-bootimgs-x86]
            # The RPM is not signed.
            disable_gpg_check: true
          when: is_rpm

        - name: Set the name, the address and the place of the node
          ansible.builtin.lineinfile:
            path: "{{ settings_file }}"
            regexp: "^#?{{ item.name }}="
            line: "{{ item.name }}={{ item.value }}"
          loop:
            - {name: MUSTER_NODE_NAME, value: "{{ inventory_hostname }}"}
            - {name: MUSTER_ADVERTISE, value: "{{ muster_advertise | default('') }}"}
            - {name: MUSTER_ROOM, value: "{{ muster_room | default('') | string }}"}
            - {name: MUSTER_WITNESS, value: "{{ 'true' if muster_witness | default(false) | bool else '' }}"}
          when: item.value | length > 0

    - name: Create the cluster
      when: members | length == 0 and inventory_hostname == first_node
      block:
        - name: Tell the first node to create it
          ansible.builtin.lineinfile:
            path: "{{ settings_file }}"
            line: MUSTER_FOUND=true

        - name: Start the first node
          ansible.builtin.systemd:
            name: muster
            state: restarted
            no_block: true

    - name: Wait until the first node serves
      ansible.builtin.command:
        argv: [muster, --timeout, 2m, nodes, list, -o, json]
      when: inventory_hostname == first_node
      changed_when: false
      register: known_nodes

    # Otherwise a node that loses its disk would create a second cluster.
    - name: Remove the setting that creates a cluster
      ansible.builtin.lineinfile:
        path: "{{ settings_file }}"
        regexp: ^MUSTER_FOUND=
        state: absent

    - name: Join the other new hosts
      when: not is_member and inventory_hostname != first_node
      block:
        - name: Create a join token
          ansible.builtin.command:
            argv: [muster, cluster, join-token]
          delegate_to: "{{ first_node }}"
          changed_when: true
          no_log: true
          register: join_token

        - name: Store the join token
          ansible.builtin.copy:
            content: "{{ join_token.stdout }}\n"
            dest: /etc/muster/join-token
            group: muster
            mode: "0640"
          no_log: true

        - name: Tell the node where the cluster is
          vars:
            nodes: "{{ hostvars[first_node].known_nodes.stdout | from_json }}"
          ansible.builtin.lineinfile:
            path: "{{ settings_file }}"
            regexp: ^#?MUSTER_JOIN=
            line: >-
              MUSTER_JOIN={% for node in nodes %}{{ node.address }}:{{ node.peer_port }}{{ '' if loop.last else ',' }}{% endfor %}

        - name: Start the node
          ansible.builtin.systemd:
            name: muster
            state: restarted
            no_block: true

    - name: Start the nodes at boot
      ansible.builtin.systemd:
        name: muster
        enabled: true

    - name: Wait until each node serves
      ansible.builtin.command:
        argv: [muster, --timeout, 2m, cluster, status]
      changed_when: false
