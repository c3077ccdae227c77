# Three Strata members on one machine, for development: docs/kubernetes.md.
# There is no TLS, so the client ports are published on loopback only.
name: strata

x-member: &member
  # No image is published: build one with `make image`, and load it.
  image: ${STRATA_IMAGE:-localhost/strata:1.4.0}
  restart: unless-stopped
  user: "65532:65532"
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  environment:
    ETCD_DATA_DIR: /var/lib/strata/data
    ETCD_AUTO_REJOIN: "true"
    ETCD_INITIAL_CLUSTER: strata-1=http://strata-1:2380,strata-2=http://strata-2:2380,strata-3=http://strata-3:2380
    ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
    ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
  healthcheck:
    test: [CMD, stratactl, endpoint, health]
    interval: 5s
    timeout: 10s
    start_period: 60s

services:
  strata-1:
    <<: *member
    command:
      - stratad
      - --name=strata-1
      - --advertise-client-urls=http://strata-1:2379
      - --initial-advertise-peer-urls=http://strata-1:2380
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["data-1:/var/lib/strata"]

  strata-2:
    <<: *member
    command:
      - stratad
      - --name=strata-2
      - --advertise-client-urls=http://strata-2:2379
      - --initial-advertise-peer-urls=http://strata-2:2380
    ports: ["127.0.0.1:22379:2379"]
    volumes: ["data-2:/var/lib/strata"]

  strata-3:
    <<: *member
    command:
      - stratad
      - --name=strata-3
      - --advertise-client-urls=http://strata-3:2379
      - --initial-advertise-peer-urls=http://strata-3:2380
    ports: ["127.0.0.1:32379:2379"]
    volumes: ["data-3:/var/lib/strata"]

volumes:
  data-1:
  data-2:
  data-3:
