- name: Compare and apply the document
  vars:
    vipd_options: "{{ ['-f', '-', '--timeout', vipd_timeout | string] + (['--prune'] if vipd_prune | bool else []) }}"
    # The document may name nodes that a check run has not added.
    vipd_lacks_nodes: "{{ ansible_check_mode and vipd_new_hosts | length > 0 }}"
  delegate_to: "{{ vipd_contact }}"
  run_once: true
  block:
    - name: Compare the cluster with the document
      ansible.builtin.command:
        argv: "{{ ['vipctl', 'diff'] + vipd_options }}"
        stdin: "{{ vipd_text }}"
      register: vipd_difference
      changed_when: false
      failed_when: vipd_difference.rc != 0 and not vipd_lacks_nodes
      check_mode: false

    - name: Check whether the document would change anything
      ansible.builtin.command:
        argv: "{{ ['vipctl', 'diff', '-o', 'json'] + vipd_options }}"
        stdin: "{{ vipd_text }}"
      register: vipd_comparison
      changed_when: false
      check_mode: false
      when: vipd_difference.rc == 0

    - name: Show the difference
      ansible.builtin.debug:
        msg: "{{ vipd_difference.stdout_lines + vipd_difference.stderr_lines }}"
      changed_when: ansible_check_mode
      when: vipd_difference.rc == 0 and (vipd_comparison.stdout | from_json).differs

    - name: Apply the document
      ansible.builtin.command:
        argv: "{{ ['vipctl', 'apply', '--undo' if vipd_undo | bool else '--wait'] + vipd_options }}"
        stdin: "{{ vipd_text }}"
      when: not ansible_check_mode and (vipd_comparison.stdout | from_json).differs
