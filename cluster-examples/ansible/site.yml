# ansible-playbook -i inventory.ini site.yml
- name: A vipd cluster
  hosts: vipd
  become: true
  gather_facts: false
  any_errors_fatal: true
  roles:
    - vipd
