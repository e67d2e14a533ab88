# Three nodes on one host, to try the API, boot files and what happens when one is stopped. They answer no
# DHCP: machines could reach them through the host's ports only. Three on one host survive the loss of a
# process, not of the host: a site has a host for each (docs/start/install.md).
name: muster-trial

x-node: &node
  image: muster
  pull_policy: never
  restart: unless-stopped
  cap_drop: [ALL]
  # The binary has these, and does not start without them.
  cap_add: [NET_BIND_SERVICE, NET_RAW]
  security_opt: ["no-new-privileges:true"]
  read_only: true
  tmpfs: [/tmp]
  ulimits:
    core: 0
  # SIGTERM hands leadership over and drains for at most 10 s; threads then have 2 s to end.
  stop_grace_period: 30s

x-environment: &environment
  MUSTER_DHCP_INTERFACES: none

x-joining: &joining
  <<: *environment
  MUSTER_JOIN: 172.30.77.11:8093
  MUSTER_JOIN_TOKEN_FILE: /run/trial/join-token

services:
  node1:
    <<: *node
    # Only this service builds the image. Several builds of one tag collide.
    pull_policy: build
    build:
      context: ../../target/package
      dockerfile: ../../deploy/container/Containerfile
    hostname: node1
    environment:
      <<: *environment
      MUSTER_FOUND: "true"
    volumes: ["node1:/var/lib/muster"]
    ports: ["127.0.0.1:8091:8091", "127.0.0.1:8092:8092"]
    networks: {trial: {ipv4_address: 172.30.77.11}}

  # Ends when the others have what they join with.
  token:
    image: muster
    pull_policy: never
    # Podman does not grant this by default.
    cap_add: [NET_RAW]
    depends_on: [node1]
    # Until node1 answers.
    restart: on-failure
    # The volume is root's.
    user: root
    entrypoint: [sh, -c, "muster cluster join-token --ttl 1h >/run/trial/join-token"]
    volumes: ["node1:/var/lib/muster", "token:/run/trial"]
    network_mode: none

  node2:
    <<: *node
    depends_on: [node1]
    hostname: node2
    environment: *joining
    volumes: ["node2:/var/lib/muster", "token:/run/trial:ro"]
    ports: ["127.0.0.1:8191:8091", "127.0.0.1:8192:8092"]
    networks: {trial: {ipv4_address: 172.30.77.12}}

  node3:
    <<: *node
    depends_on: [node1]
    hostname: node3
    environment: *joining
    volumes: ["node3:/var/lib/muster", "token:/run/trial:ro"]
    ports: ["127.0.0.1:8291:8091", "127.0.0.1:8292:8092"]
    networks: {trial: {ipv4_address: 172.30.77.13}}

volumes: {node1: {}, node2: {}, node3: {}, token: {}}

networks:
  trial:
    ipam:
      config: [{subnet: 172.30.77.0/24}]
