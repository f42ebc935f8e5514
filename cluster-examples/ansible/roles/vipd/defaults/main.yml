# The inventory group that contains all hosts of the cluster.
vipd_group: vipd

# The cluster's name.
vipd_cluster: prod

# The .deb or the .rpm, on the machine that runs Ansible. With "", vipd must be installed already.
vipd_package: "{{ playbook_dir }}/vipd.deb"

# The cluster configuration, which is a Jinja template. With "", the role leaves the configuration as it is.
vipd_document: "{{ playbook_dir }}/cluster.yaml"

# With true, the document deletes the objects and resets the settings that it omits. Otherwise a deletion fails the play.
vipd_prune: false

# With true, the cluster rolls the document back if something that was served no longer is.
vipd_undo: true

# Directories with the programs of checks and hooks, which are copied to /etc/vipd/checks.d and /etc/vipd/hooks.d.
vipd_checks: ""
vipd_hooks: ""

# The systemd units that vipd may start and stop. A name without a type means a service.
vipd_units: []

# If this is false, the role fails when it finds no cluster. Set it to false in production once the cluster exists.
vipd_bootstrap: true

# How long a command waits for the cluster.
vipd_timeout: 2m

# These variables are set per host, and take effect when the host joins:
#   vipd_node_name   the node's name (default: the first label of the host's name)
#   vipd_address     the address that the other nodes connect to, if the host has several
#   vipd_witness     true for a host that only votes
