# Three identical replicas on one machine. Each has a named volume, so their data survives `docker compose down`.
name: diskeyval

x-build: &build
  context: ..
  dockerfile: docs/Dockerfile

x-replica: &replica
  build: *build
  depends_on:
    secrets:
      condition: service_completed_successfully
  command: >-
    node --discover nodes:8050 --secret-file /certs/secret --data /data
    --monitor 0.0.0.0:9100 --redis 0.0.0.0:6379 --redis-password-file /certs/password
  # This name lists all containers that have it.
  networks:
    default:
      aliases: [nodes]
  restart: unless-stopped
  # A replica takes up to 10 s to hand its role over, and 5 s to stop.
  stop_grace_period: 20s
  ports: ["127.0.0.1::6379", "127.0.0.1::9100"]

services:
  # Makes the secret of the cluster and the password of Redis clients, once.
  secrets:
    build: *build
    volumes: ["secrets:/certs"]
    entrypoint: [sh, -ec]
    command:
      - for name in secret password; do [ -s /certs/$$name ] || diskeyval secret > /certs/$$name; done
  node1:
    <<: *replica
    volumes: ["secrets:/certs:ro", "data1:/data"]
  node2:
    <<: *replica
    volumes: ["secrets:/certs:ro", "data2:/data"]
  node3:
    <<: *replica
    volumes: ["secrets:/certs:ro", "data3:/data"]

volumes:
  secrets:
  data1:
  data2:
  data3:
