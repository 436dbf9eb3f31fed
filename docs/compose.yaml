# Three replicas on one machine. Start them, and then the cluster, once:
#   docker compose up --detach
#   docker compose exec node1 diskeyval init --data /data
# Redis clients connect to 127.0.0.1:6381, 6382 or 6383. Their password:
#   docker compose exec node1 cat /certs/password
name: diskeyval

x-replica: &replica
  # The service `secrets` builds it.
  image: diskeyval
  pull_policy: never
  depends_on:
    secrets:
      condition: service_completed_successfully
  command: >-
    node --discover node:8050 --secret-file /certs/secret --data /data
    --monitor 0.0.0.0:9100 --redis 0.0.0.0:6379 --redis-password-file /certs/password
  # This name lists all running containers that have it.
  networks:
    default:
      aliases: [node]
  restart: unless-stopped
  # A replica waits for a successor, and longer while that one copies the state.
  stop_grace_period: 1m
  environment: &environment
    DISKEYVAL_STOP_GRACE_MS: "60000"
    # The data of a named volume stays, so `down` and `restart` need not wait for long.
    DISKEYVAL_HANDOVER_MS: "3000"
  # The quota is a quarter of this. 0 is no limit.
  mem_limit: ${REPLICA_MEMORY:-0}

services:
  # Makes the secret of the cluster and the password of Redis clients, once.
  secrets:
    image: diskeyval
    pull_policy: never
    build:
      context: ..
      dockerfile: docs/Dockerfile
      args: [RUST_IMAGE, BASE_IMAGE]
    volumes: ["secrets:/certs"]
    # Otherwise each container would leave an empty volume behind.
    tmpfs: [/data]
    entrypoint: [sh, -ec]
    command:
      - |
        umask 077
        for name in secret password; do
          [ -s /certs/$$name ] || diskeyval secret > /certs/$$name
        done
  # Each has a named volume, so the data survives `docker compose down`.
  node1:
    <<: *replica
    ports: ["127.0.0.1:6381:6379", "127.0.0.1:9101:9100"]
    volumes: ["secrets:/certs:ro", "data1:/data"]
  node2:
    <<: *replica
    ports: ["127.0.0.1:6382:6379", "127.0.0.1:9102:9100"]
    volumes: ["secrets:/certs:ro", "data2:/data"]
  node3:
    <<: *replica
    ports: ["127.0.0.1:6383:6379", "127.0.0.1:9103:9100"]
    volumes: ["secrets:/certs:ro", "data3:/data"]
  # Further replicas, whose directories go with them:
  # docker compose up --detach --wait --scale extra=9
  extra:
    <<: *replica
    scale: 0
    # Compose stops these replicas first, so any vote that they have returns to a named volume.
    depends_on: [node1, node2, node3]
    environment:
      <<: *environment
      DISKEYVAL_TEMPORARY: "true"
      DISKEYVAL_HANDOVER_MS: "10000"
    volumes: ["secrets:/certs:ro"]

volumes:
  secrets:
  data1:
  data2:
  data3:
