- name: Copy and install the package
  vars:
    vipd_format: "{{ 'rpm' if vipd_package.endswith('.rpm') else 'deb' }}"
    vipd_is_missing: "{{ ansible_check_mode and vipd_copied is changed }}" # A check run has not copied it.
  throttle: 1 # An upgrade restarts vipd, and the other nodes must keep their quorum meanwhile.
  when: vipd_package != ""
  block:
    - name: Copy the package
      ansible.builtin.copy:
        src: "{{ vipd_package }}"
        dest: /var/cache/vipd.{{ vipd_format }}
        mode: "0644"
      register: vipd_copied
      diff: false

    - name: Install the package with apt
      ansible.builtin.apt:
        deb: /var/cache/vipd.deb
      when: vipd_format == "deb" and not vipd_is_missing

    - name: Install the package with dnf
      ansible.builtin.dnf:
        name: /var/cache/vipd.rpm
        disable_gpg_check: true # src/packages/build does not sign the packages.
      when: vipd_format == "rpm" and not vipd_is_missing

- name: Copy the programs of checks and hooks
  ansible.builtin.copy:
    src: "{{ item.source }}/"
    dest: "{{ item.folder }}/"
    owner: root
    group: root
    mode: preserve
    directory_mode: "0755"
  loop:
    - {source: "{{ vipd_checks }}", folder: /etc/vipd/checks.d}
    - {source: "{{ vipd_hooks }}", folder: /etc/vipd/hooks.d}
  diff: false # A hook's configuration may contain a token.
  when: item.source != ""
