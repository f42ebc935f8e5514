- name: Create the directory of permitted units
  ansible.builtin.file:
    path: /etc/vipd/units.d
    state: directory
    owner: root
    group: root
    mode: "0755"

- name: Permit the units
  vars:
    vipd_unit_types: '[.](service|socket|target|timer|path|mount|automount)$'
  ansible.builtin.copy:
    content: ""
    dest: "/etc/vipd/units.d/{{ item if item is search(vipd_unit_types) else item + '.service' }}"
    owner: root
    group: root
    mode: "0644"
  loop: "{{ vipd_units }}"
