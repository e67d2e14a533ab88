# Upgrades a cluster, one node at a time, the leader last:
#
#   ansible-playbook -i hosts.ini upgrade.yml -e version=0.9.0 -e package=./muster_0.9.0-1_amd64.deb
#
# With --check it shows the order, and checks that the package exists and that a node may be taken down now.
#
# The hosts of the group `muster` are named as their nodes are. It can be run again at any time: nodes
# that have the version are left alone, and one that was left draining is the next. It stops at the
# first node at which anything is amiss, and the others go on serving.
- name: Ask the cluster which nodes are left, and in which order
  hosts: muster
  gather_facts: false
  become: true
  # Talk to the node on each host, even if root has logged in to another site there.
  environment: &local_node
    MUSTER_CONTEXT: local
  tasks:
    - name: Read the arguments
      ansible.builtin.set_fact:
        # Ansible looks for a relative path beside the playbook. People mean their working directory.
        package_file: "{{ package | realpath if package | realpath is file else package }}"

    - name: Look at the upgrade
      ansible.builtin.command:
        argv: [muster, cluster, upgrade, status, --to, "{{ version | string }}", -o, json]
      run_once: true
      changed_when: false
      check_mode: false
      register: upgrade

    # The package would refuse too, but only after the drain. Packages before 0.9.0 run every older schema.
    - name: Stop if the last upgrade is not finalized
      ansible.builtin.script:
        cmd: "{{ (playbook_dir ~ '/../deb/preinst') | quote }} upgrade"
      when: (upgrade.stdout | from_json).to is not match('0[.][0-8][.]')
      run_once: true
      changed_when: false
      check_mode: false

    # Nodes of 0.8.0 also warn about workflows, with or without a version. That does not stop an upgrade.
    - name: Read the warnings that are not about this version
      ansible.builtin.command:
        argv: [muster, cluster, upgrade, status, -o, json]
      run_once: true
      changed_when: false
      check_mode: false
      register: without_version

    - name: Stop if this version cannot be the next one
      vars:
        other_warnings: "{{ (without_version.stdout | from_json).warnings | default([]) }}"
        version_warnings: "{{ (upgrade.stdout | from_json).warnings | default([]) | difference(other_warnings) }}"
      ansible.builtin.fail:
        msg: "{{ version_warnings | join('; ') }}"
      when: version_warnings | length > 0
      run_once: true

    - name: Put the nodes into their order
      ansible.builtin.add_host:
        name: "{{ item }}"
        groups: muster_left
      loop: "{{ (upgrade.stdout | from_json).left }}"
      run_once: true

- name: Upgrade one node after the other
  hosts: muster_left
  gather_facts: false
  become: true
  environment: *local_node
  serial: 1
  any_errors_fatal: true
  vars:
    place: /var/cache/muster/{{ package | basename }}
  tasks:
    - name: Wait until a node may be taken down
      ansible.builtin.command:
        argv: [muster, cluster, upgrade, check, --to, "{{ version | string }}"]
      changed_when: false
      check_mode: false
      register: check
      until: check.rc == 0
      retries: 30
      delay: 10

    - name: Make a place for the package
      ansible.builtin.file:
        path: "{{ place | dirname }}"
        state: directory
        mode: "0755"

    - name: Bring the package
      ansible.builtin.copy:
        src: "{{ package_file }}"
        dest: "{{ place }}"
        mode: "0644"

    - name: Drain the node, and wait for its transfers
      ansible.builtin.command:
        argv: [muster, cluster, drain, "{{ inventory_hostname }}", --wait, 60s]
      changed_when: true

    # Stops the node, puts the new version in its place and starts it.
    - name: Install the .deb
      ansible.builtin.apt:
        deb: "{{ place }}"
      when: not ansible_check_mode and not package.endswith('.rpm')

    - name: Install the RPM, which is not signed
      ansible.builtin.dnf:
        name: "{{ place }}"
        disable_gpg_check: true
      when: not ansible_check_mode and package.endswith('.rpm')

    - name: Wait until it is back, and nothing is amiss
      ansible.builtin.command:
        argv: [muster, cluster, upgrade, check, --to, "{{ version | string }}"]
      changed_when: false
      when: not ansible_check_mode
      register: back
      until: back.rc == 0
      retries: 60
      delay: 5
