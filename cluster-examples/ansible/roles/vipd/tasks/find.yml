# Sets these facts on every host of the play:
#   vipd_states      the output of files/inspect for each reachable host of the group, plus its node name in `node`
#   vipd_contact     a host whose node has a quorum, or "" if no host has ever been a node
#   vipd_new_hosts   the hosts of the play that are not nodes yet

- name: Inspect the hosts
  ansible.builtin.import_tasks: inspect.yml
  vars:
    vipd_wait_s: 0

# With its configuration file and without its data, a cluster's first node would bootstrap a second cluster.
- name: Refuse a host that has only some of a node's files
  ansible.builtin.fail:
    msg: >-
      {{ inventory_hostname }} has either /etc/vipd/vipd.yaml or the data of a node, but not both. Restore what is
      missing. To add the host as a new node instead, stop vipd there, run `vipctl reset`, and run the playbook again.
  when: vipd_states[inventory_hostname].has_config != vipd_states[inventory_hostname].has_data

- name: Start vipd on the nodes where it does not run
  ansible.builtin.systemd:
    name: vipd
    state: started
    enabled: true
  when: vipd_states[inventory_hostname].has_config

- name: Inspect the hosts again, and wait for a quorum
  ansible.builtin.include_tasks: inspect.yml
  vars:
    vipd_wait_s: 30
  when:
    - not ansible_check_mode
    - vipd_states.values() | selectattr('has_data') | rejectattr('has_quorum') | list | length > 0

- name: Choose a member as the contact
  ansible.builtin.set_fact:
    vipd_contact: "{{ vipd_states.values() | selectattr('has_quorum') | map(attribute='host') | first | default('') }}"
    vipd_new_hosts: "{{ ansible_play_hosts | map('extract', vipd_states) | rejectattr('has_config') | map(attribute='host') }}"

- name: Refuse to continue without a quorum
  ansible.builtin.fail:
    msg: >-
      {{ vipd_former | join(', ') }}: a cluster already exists, but no host has a quorum, so nothing was bootstrapped.
      Run `vipctl status` on these hosts to see what is missing. In a pair whose other node was reinstalled, run
      `vipctl takeover NODE --force` on the remaining node; otherwise see docs/repair/quorum.md.
  vars:
    vipd_former: "{{ vipd_states.values() | selectattr('was_node') | map(attribute='host') }}"
  when: vipd_contact == "" and vipd_former | length > 0
  run_once: true

- name: Refuse hosts that would have the same node name
  ansible.builtin.fail:
    msg: "Several hosts would have the same node name ({{ vipd_names | join(', ') }}). Set vipd_node_name for them."
  vars:
    vipd_names: "{{ vipd_states.values() | map(attribute='node') }}"
  when: vipd_names | unique | length < vipd_names | length
  run_once: true

- name: Refuse a node that is not a running member of this cluster
  ansible.builtin.fail:
    msg: >-
      {{ item.host }} is not a running member of the cluster {{ vipd_cluster }} that {{ vipd_contact }} belongs to.
      Run `vipctl status` and `journalctl -u vipd` on that host to see why. If its files belong to a removed node or a second
      cluster, stop vipd there, run `vipctl reset`, and run the playbook again.
  loop: "{{ vipd_states.values() | selectattr('has_config') }}"
  loop_control:
    label: "{{ item.host }}"
  vars:
    vipd_reference: "{{ vipd_states[vipd_contact] }}"
    vipd_is_member: >-
      {{ item.status.cluster == vipd_cluster and item.node in vipd_reference.members and vipd_reference.node in item.members }}
    vipd_must_run: "{{ item.host in ansible_play_hosts and not ansible_check_mode }}"
  when: (item.status is none and vipd_must_run) or (item.status is not none and not vipd_is_member)
  run_once: true

- name: Report members that are not in the inventory
  ansible.builtin.debug:
    msg: "These members have no host in the inventory: {{ vipd_unlisted | join(', ') }}. To remove one, run `vipctl node remove`."
  vars:
    vipd_unlisted: "{{ vipd_states[vipd_contact].members | difference(vipd_states.values() | map(attribute='node')) }}"
  changed_when: ansible_check_mode
  when: vipd_contact != "" and vipd_states | length == groups[vipd_group] | length and vipd_unlisted | length > 0
  run_once: true
