# Before ansible-core 2.19, the lookup would turn a document in JSON into a dictionary. Later versions deprecate the option against that.
vipd_text: >-
  {{ lookup('ansible.builtin.template', vipd_document) if ansible_version.full is version('2.19', '>=')
  else lookup('ansible.builtin.template', vipd_document, convert_data=false) }}
