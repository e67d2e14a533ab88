# Where cloud-init's code does what the user means, although its schema says no. Each key points to a place in the
# schema, which gets these fields. Comments name the code.
#
# `unquoted` marks a text that may also be a value without quotes:
#   printed   the code prints it, so it must come out as it was typed
#   mode      the code takes a number as the mode of a file

# util.shellify, cc_mounts.sanitize_mounts_configuration, util.expand_package_list and util.get_cfg_option_str
/$defs/cc_bootcmd/properties/bootcmd/items: &command
  oneOf: [{type: string}, {type: array, items: {type: string, unquoted: printed}}, {type: "null"}]
/$defs/cc_runcmd/properties/runcmd/items: *command
/$defs/cc_mounts/properties/mounts/items/items: {type: [string, "null"], unquoted: printed}
/$defs/package_item_definition/oneOf/0/items: &printed {unquoted: printed}
/$defs/cc_set_passwords/properties/password: *printed
/$defs/cc_set_hostname/properties/hostname: *printed
/$defs/cc_update_etc_hosts/properties/hostname: *printed

# cc_write_files
/$defs/cc_write_files/properties/write_files/items/properties/permissions: {type: [string, "null"], unquoted: mode}
/$defs/cc_write_files/properties/write_files/items/properties/content: &optional {type: [string, "null"]}
/$defs/cc_write_files/properties/write_files/items/properties/owner: *optional

# util.get_cfg_option_bool. Other code takes the text "false" for true.
/$defs/cc_write_files/properties/write_files/items/properties/append: &switch
  type: [boolean, string]
  enum: [true, false, "true", "false", "yes", "no", "on", "off"]
/$defs/cc_write_files/properties/write_files/items/properties/defer: *switch
/$defs/cc_package_update_upgrade_install/properties/package_update: *switch
/$defs/cc_package_update_upgrade_install/properties/package_upgrade: *switch
/$defs/cc_package_update_upgrade_install/properties/package_reboot_if_required: *switch
/$defs/cc_set_hostname/properties/preserve_hostname: *switch
/$defs/cc_update_hostname/properties/preserve_hostname: *switch
/$defs/cc_set_passwords/properties/chpasswd/properties/expire: *switch
/$defs/cc_ssh/properties/disable_root: *switch

# Distro.create_user, cc_users_groups and cc_ssh_import_id
/$defs/users_groups.user/properties/ssh_authorized_keys: &keys {type: [array, string, "null"]}
/$defs/users_groups.user/properties/ssh-authorized-keys: *keys
/$defs/users_groups.user/properties/ssh_import_id: &ids {type: [array, string]}
/$defs/users_groups.user/properties/ssh-import-id: *ids
/$defs/cc_ssh_import_id/properties/ssh_import_id: *ids
/$defs/users_groups.user/properties/groups: {oneOf: [{type: [string, array, object, "null"], items: {type: string}}]}
/$defs/users_groups.user/properties/ssh_redirect_user: {type: [boolean, string], enum: [true, false, default]}

# util.human2bytes
/$defs/cc_mounts/properties/swap/properties/size/oneOf/2: &size {pattern: '^[0-9]*\.?[0-9]+([KMGT]i?)?B?$'}
/$defs/cc_mounts/properties/swap/properties/maxsize/oneOf/1: *size

# cc_rsyslog.load_config
/$defs/cc_rsyslog/properties/rsyslog: {type: [object, array]}

# An image can have modules of its own.
/$defs/modules_definition: {items: {type: [string, array]}}

# The cloud-init of older images still has DSA keys.
/$defs/cc_ssh/properties/ssh_keys/patternProperties: {"^dsa_(public|private|certificate)$": {type: string}}
/$defs/cc_ssh/properties/ssh_genkeytypes/items: {enum: [dsa, ecdsa, ed25519, rsa]}
/$defs/cc_phone_home/properties/phone_home/properties/post/oneOf/1/items:
  enum: [pub_key_dsa, pub_key_rsa, pub_key_ecdsa, pub_key_ed25519, instance_id, hostname, fqdn]

/properties:
  # cc_apt_configure.convert_v2_to_v3_apt_format
  add_apt_repo_match: {}
  apt_custom_sources_list: {}
  apt_ftp_proxy: {}
  apt_http_proxy: {}
  apt_https_proxy: {}
  apt_mirror: {}
  apt_mirror_search: {}
  apt_mirror_search_dns: {}
  apt_preserve_sources_list: {}
  apt_proxy: {}
  apt_sources: {}
  debconf_selections: {}
  # cc_rsyslog.load_config
  rsyslog_dir: {}
  rsyslog_filename: {}
  # stages, modules and warnings
  manual_cache_clean: {}
  unverified_modules: {}
  warnings: {}
