- name: Install vipd
  ansible.builtin.import_tasks: install.yml

- name: Permit the units that follow VIPs
  ansible.builtin.import_tasks: units.yml
  when: vipd_units | length > 0

- name: Find the cluster
  ansible.builtin.import_tasks: find.yml

# In a running cluster, the document may refer to objects that it does not define, and vipctl diff validates it.
- name: Validate the document before a cluster is bootstrapped
  ansible.builtin.command:
    argv: [vipctl, validate, "-"]
    stdin: "{{ vipd_text }}"
  changed_when: false
  run_once: true
  when: vipd_contact == "" and vipd_document != ""

- name: Bootstrap a cluster if no host has one
  ansible.builtin.include_tasks: bootstrap.yml
  when: vipd_contact == ""

- name: Add the hosts that are not members
  ansible.builtin.include_tasks: join.yml
  loop: "{{ vipd_new_hosts | reject('eq', vipd_contact) }}"
  loop_control:
    loop_var: vipd_host
  run_once: true

- name: Apply the cluster configuration
  ansible.builtin.import_tasks: document.yml
  when: vipd_document != ""
