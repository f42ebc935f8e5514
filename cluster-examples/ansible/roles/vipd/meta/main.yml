galaxy_info:
  description: Installs vipd, makes one cluster of a group of hosts, and applies the cluster's document
  min_ansible_version: "2.14"
dependencies: []
