# The patterns keep each value one word or one line in every answer file. An error about a value says that it "is not"
# the `description` beside its pattern. The tests try each example with each system.
kind: param
name: install-disk
description: >-
  The disk to erase and install on: a path, or one of path, serial, wwn, model and size. For raid1, a list of two. Without it,
  the machine must have exactly one disk.
schema:
  examples: [/dev/nvme0n1, {serial: S4EVNX0N}, {wwn: "0x5002538e40a1b2c3"}, {size: smallest}, {size: ">=1.5TB"},
    {size: 447.1G}]
  if: {type: array}
  then: {minItems: 2, maxItems: 2, items: {$ref: "#/$defs/disk"}}
  else: {$ref: "#/$defs/disk"}
  $defs:
    disk:
      description: a path below /dev, or a map with one of path, serial, wwn, model and size
      type: [string, object]
      pattern: &path '^/dev/[A-Za-z0-9_.:/+=@-]+$'
      minProperties: 1
      maxProperties: 1
      additionalProperties: false
      properties:
        path: {description: a path below /dev, type: string, pattern: *path}
        serial:
          description: a serial in quotes, in ASCII and without spaces at its ends
          type: [string, integer]
          minimum: 1
          maximum: 18446744073709551615
          pattern: '^[!-~]([ -~]*[!-~])?$'
        wwn:
          description: a WWN of 16 to 32 hexadecimal digits
          type: string
          pattern: '^(0x|naa\.|eui\.)?[0-9A-Fa-f]{16,32}$'
        model: {description: a part of the name of a model, type: string, pattern: '^[*]?[A-Za-z0-9][A-Za-z0-9 _.,()/+-]*[*]?$'}
        size:
          description: a size such as 480GB, 447.1G or >=1TB, nor largest or smallest
          type: string
          pattern: '^(largest|smallest|(>=|<=)? ?[0-9]{1,6}(\.[0-9]{1,3}|,[0-9]{1,2})? ?[MGTmgt](i?B|b)?)$'
---
kind: param
name: install-layout
description: How the disk is divided. The default is plain.
schema: {enum: [plain, lvm, raid1], examples: [lvm, raid1]}
---
kind: param
name: install-storage
description: >-
  The partitions, RAID, LVM and file systems of an install, as a list of groups of disks. `muster machines storage` shows
  the result. An empty list means none.
schema:
  type: [array, string]
  maxLength: 0
  format: storage-layout
  examples:
    - - disks: {serial: S4EVNX0N}
        lvm: true
        volumes: [{mount: /, size: 30G}, {mount: /var, size: 25%, fs: xfs, options: [nodev]}, {fs: swap, size: 8G}, {mount: /srv}]
    - - {disks: {size: 480GB}, count: 2, raid: 1, volumes: [{mount: /}]}
      - {disks: {serial: S4EVNX0N}, keep: true, volumes: [{mount: /data, fs: xfs}]}
  items:
    type: object
    required: [volumes]
    additionalProperties: false
    properties:
      name: {type: string}
      disks:
        if: {type: array}
        then: {items: {$ref: "#/$defs/disk"}}
        else:
          if: {const: remaining}
          else: {$ref: "#/$defs/disk"}
      count: {type: integer, minimum: 1}
      raid: {type: [integer, string]}
      lvm: {type: boolean}
      encrypt: {type: boolean}
      keep: {type: boolean}
      volumes:
        type: array
        items:
          type: object
          additionalProperties: false
          properties:
            mount: {type: string}
            size: {type: string}
            fs: {enum: [ext4, xfs, swap]}
            options: {type: [array, string], items: {type: string}}
  # As in install-disk. A schema cannot refer to that of another param.
  $defs:
    disk:
      description: a path below /dev, or a map with one of path, serial, wwn, model and size
      type: [string, object]
      pattern: &path '^/dev/[A-Za-z0-9_.:/+=@-]+$'
      minProperties: 1
      maxProperties: 1
      additionalProperties: false
      properties:
        path: {description: a path below /dev, type: string, pattern: *path}
        serial:
          description: a serial in quotes, in ASCII and without spaces at its ends
          type: [string, integer]
          minimum: 1
          maximum: 18446744073709551615
          pattern: '^[!-~]([ -~]*[!-~])?$'
        wwn:
          description: a WWN of 16 to 32 hexadecimal digits
          type: string
          pattern: '^(0x|naa\.|eui\.)?[0-9A-Fa-f]{16,32}$'
        model: {description: a part of the name of a model, type: string, pattern: '^[*]?[A-Za-z0-9][A-Za-z0-9 _.,()/+-]*[*]?$'}
        size:
          description: a size such as 480GB, 447.1G or >=1TB, nor largest or smallest
          type: string
          pattern: '^(largest|smallest|(>=|<=)? ?[0-9]{1,6}(\.[0-9]{1,3}|,[0-9]{1,2})? ?[MGTmgt](i?B|b)?)$'
---
kind: param
name: install-passphrase
description: >-
  Encrypts the system with LUKS. Without install-unlock, somebody has to type it at each boot. It has 8 to 256 ASCII
  characters, and no space at either end. An empty text means no encryption.
secure: true
schema: {type: string, pattern: '^([!-~][ -~]{6,254}[!-~])?$', examples: [seven-green-herons]}
---
kind: param
name: install-unlock
description: >-
  Lets an encrypted machine boot without a person. Clevis binds its volumes to Tang servers, of which one must answer, to its
  TPM, or to both. A URL begins with http://. Only the RHEL family and root archives take it.
  An empty map turns it off.
schema:
  type: object
  additionalProperties: false
  properties:
    tang:
      type: array
      maxItems: 8
      items:
        type: object
        additionalProperties: false
        required: [url, thumbprint]
        properties:
          url: {type: string, pattern: '^http://(\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9][A-Za-z0-9._-]*)(:[0-9]{1,5})?(/[A-Za-z0-9._/-]*)?$'}
          thumbprint: {type: string, pattern: '^[A-Za-z0-9_-]{27}([A-Za-z0-9_-]{16})?$'}
    tpm: {type: boolean}
  examples:
    - {tang: [{url: "http://192.0.2.7:7500", thumbprint: x100_1k6GPiDOaMlL3WbpCjHOy9ul1bSfdhI3M08wO0}]}
    - {tpm: true}
---
kind: param
name: root-password-hash
description: The hash of the password of root, as `openssl passwd -6` prints it. Without it, root has no password login.
secure: true
schema:
  type: string
  format: crypt
  pattern: '^\$(5|6|y|2[aby])\$[A-Za-z0-9./=$]+\$[A-Za-z0-9./]{43,86}$'
  examples: ["$5$example$rootrootrootrootrootrootrootrootrootrootroo"]
---
kind: param
name: admin-user
description: A user who may use sudo. This user gets the SSH keys in place of root. It cannot be a system account.
schema:
  type: string
  description: the name of a new user, in lower case; the names of system accounts are taken
  pattern: '^[a-z][a-z0-9_-]{0,31}$'
  not:
    enum: [root, adm, backup, bin, daemon, ftp, games, halt, irc, list, lp, mail, man, news, nobody, operator, proxy,
      shutdown, sshd, sync, sys, uucp, www-data]
  examples: [ops]
---
kind: param
name: admin-password-hash
description: The hash of the password of admin-user. Without it, the user logs in by key and sudo asks for no password.
secure: true
schema:
  type: string
  format: crypt
  pattern: '^\$(5|6|y|2[aby])\$[A-Za-z0-9./=$]+\$[A-Za-z0-9./]{43,86}$'
  examples: ["$5$example$adminadminadminadminadminadminadminadminadm"]
---
kind: param
name: ssh_authorized_keys
description: The public SSH keys of those who may log in, as a list or as a text with one key on each line.
schema:
  type: [array, string]
  examples:
    - [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana]
    - |
      ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana
      ecdsa-sha2-nistp256 AAAAE2VjZHNhLXNoYTItbmlzdHAyNTYAAAAIbmlzdHAyNTYAAABBBAYIW8ccu9UVV610ePqXTZOcioNVJEs0KLAAuDQUyEBH6kgyaS15UjgWUKSdqisNlSsJTHKfuxJaI5iwUfftVR8= ben
---
kind: param
name: timezone
description: The time zone. The default is UTC.
schema:
  description: the name of a time zone, with its capital letters
  type: string
  pattern: '^[A-Z][A-Za-z0-9_+-]*(/[A-Z][A-Za-z0-9_+-]*){0,2}$'
  examples: [Europe/Berlin]
---
kind: param
name: locale
description: The language and formats of the system. The default is en_US.UTF-8.
schema:
  description: a language and a country with UTF-8
  type: string
  pattern: '^([a-z]{2,3}_[A-Z]{2}|C)\.UTF-8$'
  examples: [de_DE.UTF-8]
---
kind: param
name: keyboard
description: The layout of the keyboard, by its XKB name. The default is us.
schema:
  description: the name of a keyboard layout in lower case, without a variant
  type: string
  pattern: '^[a-z]{2,8}$'
  examples: [de]
---
kind: param
name: ntp-servers
description: The time servers. Without it, the system uses those of its distribution.
schema:
  type: array
  items:
    description: a host name or an address
    type: string
    pattern: '^[A-Za-z0-9][A-Za-z0-9.:-]*$'
  examples: [[ntp1.example.org, 192.0.2.123]]
---
kind: param
name: mirror
description: For each system, the URL from which it takes packages. `muster media mirror SYSTEM URL` sets one.
schema:
  type: object
  additionalProperties:
    description: an HTTP or HTTPS URL without a password and a query
    type: string
    pattern: '^https?://[A-Za-z0-9_.:\[\]-]+(/[A-Za-z0-9_.~:/%+=-]*)?$'
  examples: [{SYSTEM: "http://packages.example.org/linux"}]
---
kind: param
name: http-proxy
description: The proxy through which the machine reaches its mirror. Its password goes into proxy-credentials.
schema:
  description: the HTTP or HTTPS URL of a host and its port, without a password
  type: string
  pattern: '^https?://[A-Za-z0-9_.:\[\]-]+/?$'
  examples: ["http://proxy.example.org:3128"]
---
kind: param
name: proxy-credentials
description: The user and the password for http-proxy, in ASCII and without spaces. An empty text means none.
secure: true
schema:
  type: [object, string]
  maxLength: 0
  required: [user, password]
  additionalProperties: false
  properties:
    user: {type: string, pattern: '^[!-9;-~]+$'}
    # apt cannot quote a space.
    password: {type: string, pattern: '^[!-~]+$'}
  examples: [{user: proxy-account, password: nine-grey-otters}]
---
kind: param
name: ca-certificates
description: The certificates of the site's CAs in PEM, as a list or as one text. The installer and the new system trust them.
schema:
  description: one or more certificates in PEM
  type: [array, string]
  format: pem-certificates
  pattern: &pem '^\s*$|-----BEGIN CERTIFICATE-----[A-Za-z0-9+/=\s]+-----END CERTIFICATE-----'
  items: {description: a certificate in PEM, type: string, pattern: *pem}
  examples:
    - - |
        -----BEGIN CERTIFICATE-----
        MIIBOjCB7aADAgECAhRAQRS9nM9pCdMlGXa+nQ3LnQqtizAFBgMrZXAwEjEQMA4G
        A1UEAwwHRXhhbXBsZTAgFw0yNzAxMDIyMDU2MzlaGA8yMTI2MTIwOTIwNTYzOVow
        EjEQMA4GA1UEAwwHRXhhbXBsZTAqMAUGAytlcAMhANUQnLfvJAWUQmKQO/kmc6b8
        QQCSyI9Nno1Co5cvc4jjo1MwUTAdBgNVHQ4EFgQUoNe9sC8VLRG1gjOb1kVaQwVC
        RqowHwYDVR0jBBgwFoAUoNe9sC8VLRG1gjOb1kVaQwVCRqowDwYDVR0TAQH/BAUw
        AwEB/zAFBgMrZXADQQBvly+GHN7ke2KGX2HLpsip6pKCBHFs8k75D9DjsN8MlQrF
        THyYV0yWy/mzJNF9IQhrrBxl1nF20W0crxvniDsI
        -----END CERTIFICATE-----
---
kind: param
name: repositories
description: >-
  More package repositories, each with its signing key. One with a suite is for apt, and one without is for dnf. With
  `systems`, it is only for those, such as debian-13 or ubuntu.
schema:
  type: array
  items:
    type: object
    required: [name, url, key]
    additionalProperties: false
    properties:
      name: &word
        description: a name with letters, digits, dots, underscores and hyphens
        type: string
        pattern: '^[A-Za-z0-9][A-Za-z0-9_.-]{0,63}$'
      url:
        description: an HTTP or HTTPS URL without a password and a query
        type: string
        pattern: '^https?://[A-Za-z0-9_.:\[\]-]+(/[A-Za-z0-9_.~:/%+=${}-]*)?$'
      key:
        description: a public OpenPGP key, as `gpg --export --armor` prints it
        type: string
        pattern: '^[ \r\n]*-----BEGIN PGP PUBLIC KEY BLOCK-----\r?\n([^\r\n]*\r?\n)+-----END PGP PUBLIC KEY BLOCK-----\s*$'
      suite: &part
        description: one word such as stable or main, or a folder such as ./
        type: string
        pattern: '^[A-Za-z0-9_.~/+-]+$'
      components: {type: array, items: *part}
      systems: {type: array, minItems: 1, items: *word}
  examples:
    - - name: tools
        url: https://tools.example.org/deb
        suite: stable
        components: [main]
        key: &key "-----BEGIN PGP PUBLIC KEY BLOCK-----\n\nEXAMPLE\n-----END PGP PUBLIC KEY BLOCK-----\n"
      - {name: tools, url: "https://tools.example.org/rpm/$releasever", key: *key}
---
kind: param
name: packages
description: >-
  Packages to install beside the base system and the SSH server. The RHEL family also takes @GROUP, and -NAME to leave a
  package out.
schema:
  type: array
  items:
    description: the name of one package or group
    type: string
    pattern: '^-?([A-Za-z0-9*][A-Za-z0-9_.:+=~^/*?-]*|@[A-Za-z0-9_.:+=~^/() -]*)$'
  examples: [[tmux, rsync], ["@Development Tools", -iwl*-firmware]]
---
kind: param
name: network
description: >-
  The network of the installed system, as netplan version 2: ethernets, bonds, bridges and vlans. InfiniBand ports are
  among the ethernets. Without it, the system uses DHCP.
schema:
  examples:
    - ethernets:
        lan:
          match: {macaddress: "52:54:00:00:00:01"}
          addresses: [192.0.2.10/24]
          routes: [{to: default, via: 192.0.2.1}]
          nameservers: {addresses: [192.0.2.53], search: [example.org]}
    - ethernets:
        left: {match: {macaddress: "52:54:00:00:00:01"}}
        right: {match: {macaddress: "52:54:00:00:00:02"}}
      bonds:
        bond0: {interfaces: [left, right], parameters: {mode: 802.3ad, lacp-rate: fast}, mtu: 9000, dhcp4: true}
      vlans:
        storage:
          id: 20
          link: bond0
          addresses: [198.51.100.10/24, "2001:db8::10/64"]
          routes: [{to: 203.0.113.0/24, via: 198.51.100.1, metric: 50}, {to: default, via: "2001:db8::1"}]
    - network:
        renderer: networkd
        ethernets:
          eno1: {dhcp4: "no", optional: true}
          eno2: {match: {macaddress: "52:54:00:00:00:02"}}
        bonds:
          bond0: {interfaces: [eno1, eno2], parameters: {mode: active-backup, primary: eno2, lacp-rate: fast, up-delay: 200}}
        bridges:
          br0:
            interfaces: [bond0]
            parameters: {stp: false, forward-delay: 15}
            addresses: [192.0.2.10/32]
            dhcp6: true
            routes: [{to: default, via: 198.51.100.1, on-link: true}, {to: 203.0.113.0/24, scope: link}]
        vlans:
          storage: {id: 20, link: br0, mtu: "9000", addresses: ["2001:db8::10/64"], gateway6: "2001:db8::1"}
    - ethernets:
        lan: {match: {name: "en*"}, dhcp4: true, dhcp4-overrides: {use-dns: false}, accept-ra: false}
    - ethernets:
        eno1: {dhcp4: true}
        ib0: {addresses: [198.51.100.10/24]}
  # Muster checks the settings, and gives them to templates, in one spelling.
  format: netplan
  type: object
  required: [ethernets]
  additionalProperties: false
  properties:
    version: {const: 2, description: "2, or 1 with the list `config` of cloud-init"}
    ethernets:
      type: object
      minProperties: 1
      propertyNames: &name
        description: the name of an interface, with at most 15 letters, digits, dots and hyphens
        type: string
        pattern: '^[A-Za-z][A-Za-z0-9_.-]{0,14}$'
      additionalProperties:
        type: object
        additionalProperties: false
        properties:
          <<: &link
            dhcp4: {type: boolean}
            dhcp6: {type: boolean}
            dhcp-identifier: {enum: [mac, duid]}
            optional: {type: boolean}
            critical: {type: boolean}
            macaddress: {$ref: "#/$defs/mac"}
            mtu: {type: integer, minimum: 576, maximum: 65535}
            addresses: {type: array, items: {$ref: "#/$defs/prefix"}}
            routes: {type: array, items: {$ref: "#/$defs/route"}}
            nameservers: {$ref: "#/$defs/nameservers"}
            routing-policy: {type: array}
            # Only systems with netplan have these, and the others that common/netplan-checks does not list.
            accept-ra: {type: boolean}
            dhcp4-overrides: {$ref: "#/$defs/overrides"}
            dhcp6-overrides: {$ref: "#/$defs/overrides"}
            ignore-carrier: &truth {$ref: "#/$defs/truth"}
            ipv6-address-token: {$ref: "#/$defs/address"}
            ipv6-mtu: &number {$ref: "#/$defs/number"}
            ipv6-privacy: *truth
            link-local: {type: array, items: {enum: [ipv4, ipv6]}}
            optional-addresses: {type: array, items: {enum: [ipv4-ll, ipv6-ra, dhcp4, dhcp6, static]}}
          emit-lldp: *truth
          receive-checksum-offload: *truth
          transmit-checksum-offload: *truth
          tcp-segmentation-offload: *truth
          tcp6-segmentation-offload: *truth
          generic-segmentation-offload: *truth
          generic-receive-offload: *truth
          large-receive-offload: *truth
          virtual-function-count: *number
          embedded-switch-mode: {enum: [switchdev, legacy]}
          delay-virtual-functions-rebind: *truth
          infiniband-mode: {enum: [datagram, connected]}
          set-name: *name
          wakeonlan: {type: boolean}
          match:
            type: object
            minProperties: 1
            additionalProperties: false
            properties:
              macaddress:
                description: a MAC with colons, or the 20 bytes of an InfiniBand port
                type: string
                pattern: '^[0-9A-Fa-f]{2}(:[0-9A-Fa-f]{2}){5}((:[0-9A-Fa-f]{2}){14})?$'
              name: {description: the name of a card, type: string, pattern: '^[A-Za-z*][A-Za-z0-9_.*?\[\]-]*$'}
              driver: {}
    bonds:
      type: object
      propertyNames: *name
      additionalProperties:
        type: object
        required: [interfaces]
        additionalProperties: false
        properties:
          <<: *link
          interfaces: {type: array, minItems: 1, uniqueItems: true, items: *name}
          parameters:
            type: object
            additionalProperties: false
            properties:
              mode: {enum: [balance-rr, active-backup, balance-xor, broadcast, 802.3ad, balance-tlb, balance-alb]}
              lacp-rate: {enum: [slow, fast]}
              mii-monitor-interval: &count {type: integer, minimum: 0}
              transmit-hash-policy: {enum: [layer2, layer2+3, layer3+4, encap2+3, encap3+4]}
              primary: *name
              primary-reselect-policy: {enum: [always, better, failure]}
              fail-over-mac-policy: {enum: [none, active, follow]}
              ad-select: {enum: [stable, bandwidth, count]}
              up-delay: *count
              down-delay: *count
              gratuitous-arp: *count
              min-links: *count
              arp-interval: &time {$ref: "#/$defs/time"}
              arp-ip-targets: {type: array, maxItems: 16, items: {$ref: "#/$defs/address"}}
              arp-validate: {enum: [none, active, backup, all]}
              arp-all-targets: {enum: [any, all]}
              learn-packet-interval: *time
              resend-igmp: *number
    bridges:
      type: object
      propertyNames: *name
      additionalProperties:
        type: object
        required: [interfaces]
        additionalProperties: false
        properties:
          <<: *link
          interfaces: {type: array, uniqueItems: true, items: *name}
          parameters:
            type: object
            additionalProperties: false
            properties:
              stp: {type: boolean}
              forward-delay: {type: integer, minimum: 0, maximum: 30}
              priority: {type: integer, minimum: 0, maximum: 65535}
              ageing-time: *time
              aging-time: *time
              hello-time: *time
              max-age: *time
    vlans:
      type: object
      propertyNames: *name
      additionalProperties:
        type: object
        required: [id, link]
        additionalProperties: false
        properties:
          <<: *link
          id: {type: integer, minimum: 1, maximum: 4094}
          link: *name
  $defs:
    mac: {description: a MAC with colons, type: string, pattern: '^[0-9A-Fa-f]{2}(:[0-9A-Fa-f]{2}){5}$'}
    address:
      description: an IP address
      type: string
      pattern: '^((25[0-5]|(2[0-4]|1[0-9]|[1-9])?[0-9])(\.(25[0-5]|(2[0-4]|1[0-9]|[1-9])?[0-9])){3}|([0-9A-Fa-f]{0,4}:){2,7}[0-9A-Fa-f]{0,4})$'
    prefix:
      description: an IP address with the length of its prefix, such as 192.0.2.10/24
      type: string
      pattern: '^((25[0-5]|(2[0-4]|1[0-9]|[1-9])?[0-9])(\.(25[0-5]|(2[0-4]|1[0-9]|[1-9])?[0-9])){3}/(3[0-2]|[12]?[0-9])|([0-9A-Fa-f]{0,4}:){2,7}[0-9A-Fa-f]{0,4}/(12[0-8]|(1[01]|[1-9])?[0-9]))$'
    route:
      type: object
      required: [to]
      if: {required: [scope]}
      else: {required: [via]}
      additionalProperties: false
      properties:
        to: {if: {const: default}, else: {$ref: "#/$defs/prefix"}}
        via: {$ref: "#/$defs/address"}
        metric: *count
        on-link: {type: boolean}
        scope: {enum: [global, link]}
        from: {type: string}
        mtu: *count
        table: *count
        congestion-window: *number
        advertised-receive-window: *number
    # These reach netplan as they are written. It would refuse the whole file for one wrong word.
    truth:
      description: true or false
      type: [boolean, string]
      pattern: '^([Tt]rue|TRUE|[Ff]alse|FALSE|[Yy](es)?|YES|[Nn]o?|NO|[Oo]n|ON|[Oo]ff|OFF)$'
    number: {description: a whole number, type: [integer, string], minimum: 0, maximum: 4294967295, pattern: '^[0-9]{1,9}$'}
    time: {description: "a time such as 2, 2s or 200ms", type: [integer, string], minimum: 0, pattern: '^[0-9]+(m?s)?$'}
    overrides:
      type: object
      additionalProperties: false
      properties:
        hostname: {description: a host name, type: string, pattern: '^[A-Za-z0-9][A-Za-z0-9_.-]*$'}
        route-metric: *number
        send-hostname: *truth
        use-dns: *truth
        use-domains: {if: {const: route}, else: *truth}
        use-hostname: *truth
        use-mtu: *truth
        use-ntp: *truth
        use-routes: *truth
    nameservers:
      type: object
      additionalProperties: false
      properties:
        addresses: {type: array, items: {$ref: "#/$defs/address"}}
        search: {type: array, items: {description: a domain name, type: string, pattern: '^[A-Za-z0-9][A-Za-z0-9.-]*$'}}
---
kind: param
name: install-interface
description: >-
  The ethernet, bond or VLAN of the param network that the installer uses. Without it, the installer uses DHCP on the NIC
  that the machine booted from.
schema:
  description: the name of an interface in the param network
  type: string
  pattern: '^([A-Za-z][A-Za-z0-9_.-]{0,14})?$'
  examples: [uplink, tagged]
---
kind: param
name: install-kernel-args
description: >-
  Kernel arguments for the installer only, separated by spaces. If one is ip=, they replace Muster's network arguments.
schema:
  description: a line of words with letters, digits and the signs _ . , = / @ + ! % [ ] - and colon
  type: string
  pattern: '^[A-Za-z0-9 _.,:=/@+!%\[\]-]*$'
  examples: [nomodeset, "vlan=eno1.20:eno1 ip=192.0.2.10::192.0.2.1:255.255.255.0::eno1.20:none"]
---
kind: param
name: domain
description: The DNS domain of the machine, unless its name has one.
schema:
  description: a domain name without a dot at either end
  type: string
  pattern: '^[A-Za-z0-9][A-Za-z0-9-]*(\.[A-Za-z0-9][A-Za-z0-9-]*)*$'
  examples: [lab.example.org]
---
kind: param
name: console
description: The console of the installer and of the installed system. Without it, the kernel chooses.
schema:
  description: a console of the kernel, with its speed if it is serial
  type: string
  pattern: '^(tty[A-Za-z]*|hvc)[0-9]+(,[0-9]+([noe][5-8]?r?)?)?$'
  examples: ["ttyS1,115200n8"]
---
kind: param
name: kernel-args
description: More kernel arguments for the installer and the installed system, separated by spaces.
schema:
  description: a line of words with letters, digits, pairs of double quotes and the signs _ . , = / @ + ! % [ ] - and colon
  type: string
  pattern: '^([A-Za-z0-9 _.,:=/@+!%\[\]-]|"[A-Za-z0-9 _.,:=/@+!%()\[\]-]*")*$'
  examples: [intel_iommu=on iommu=pt, 'acpi_osi=! acpi_osi="Windows 2020"']
---
kind: param
name: boot-order
description: What UEFI firmware tries first after the install. The default is network, so that Muster can install it again.
schema: {enum: [network, disk], examples: [disk]}
---
kind: param
name: registration
description: >-
  The organization and the activation key with which the system registers with its vendor, or with the Satellite in `server`.
  An empty text means none.
secure: true
schema:
  type: [object, string]
  maxLength: 0
  required: [organization, key]
  additionalProperties: false
  properties:
    organization: {type: [string, integer], pattern: '^[ -~]+$'}
    key: {type: string, pattern: '^[ -~]+$'}
    server: {type: string, pattern: '^(https?://)?[A-Za-z0-9][A-Za-z0-9.-]*(:[0-9]+)?$'}
  examples:
    - {organization: example-company, key: example-activation-key}
    - {organization: example-company, key: example-activation-key, server: satellite.example.org}
---
kind: param
name: architecture
description: The processor architecture of the machine. Without it, Muster takes what the firmware said when it booted.
schema: {enum: [x86_64, arm64], examples: [arm64]}
---
kind: param
name: secure-boot
description: Whether the machine boots through the signed shim and GRUB of its medium, as Secure Boot needs.
schema: {type: boolean, examples: [true]}
---
kind: param
name: install-medium
description: The name of the medium to boot, if the site has several for a system.
schema: {type: string, minLength: 1, examples: [SYSTEM-previous]}
---
kind: param
name: install-layout-hook
description: The name of a template that replaces the disk layout. It is written in the language of the installer.
schema:
  type: [string, object]
  format: by-os-family
  propertyNames: {enum: [debian, ubuntu, el, ignition, image, talos, proxmox-ve, default]}
  additionalProperties: {type: string}
  examples: [site-layout]
---
kind: param
name: packages-hook
description: The name of a template that adds to the choice of packages. It is written in the language of the installer.
schema:
  type: [string, object]
  format: by-os-family
  propertyNames: {enum: [debian, ubuntu, el, ignition, image, talos, proxmox-ve, default]}
  additionalProperties: {type: string}
  examples: [site-packages]
---
kind: param
name: network-hook
description: The name of a template that replaces the network settings. It is written in the language of the installer.
schema:
  type: [string, object]
  format: by-os-family
  propertyNames: {enum: [debian, ubuntu, el, ignition, image, talos, proxmox-ve, default]}
  additionalProperties: {type: string}
  examples: [site-network]
---
kind: param
name: answers-hook
description: The name of a template with any further answers. It is written in the language of the installer.
schema:
  type: [string, object]
  format: by-os-family
  propertyNames: {enum: [debian, ubuntu, el, ignition, image, talos, proxmox-ve, default]}
  additionalProperties: {type: string}
  examples: [site-answers]
---
kind: param
name: install-early
description: The name of a template with a shell script. It runs as root in the installer, before the disks are chosen.
schema:
  type: [string, object]
  format: by-os-family
  propertyNames: {enum: [debian, ubuntu, el, ignition, image, talos, proxmox-ve, default]}
  additionalProperties: {type: string}
  examples: [site-script]
---
kind: param
name: install-late
description: The name of a template with a shell script. It runs as root in the new system, at the end of the install.
schema:
  type: [string, object]
  format: by-os-family
  propertyNames: {enum: [debian, ubuntu, el, ignition, image, talos, proxmox-ve, default]}
  additionalProperties: {type: string}
  examples: [site-script]
---
kind: param
name: install-agent
description: Whether the new system gets the agent, which runs tasks as root. It enrolls at the first boot.
schema: {type: boolean, examples: [true]}
