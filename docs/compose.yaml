# Identical replicas on one machine: docker compose up --detach --scale node=5
name: diskeyval

x-build: &build
  context: ..
  dockerfile: docs/Dockerfile

services:
  # Makes the secret of the cluster and the password of Redis clients, once.
  secrets:
    build: *build
    volumes: ["secrets:/certs"]
    entrypoint: [sh, -ec]
    command:
      - for name in secret password; do [ -s /certs/$$name ] || diskeyval secret > /certs/$$name; done
  # The name of the service lists all its containers. Each has a volume of its own for /data, from the image.
  node:
    build: *build
    depends_on:
      secrets:
        condition: service_completed_successfully
    command: >-
      node --discover node:8050 --secret-file /certs/secret --data /data
      --monitor 0.0.0.0:9100 --redis 0.0.0.0:6379 --redis-password-file /certs/password
    deploy:
      replicas: 3
    # A replica takes up to 10 s to hand its role over.
    stop_grace_period: 20s
    ports: ["127.0.0.1::6379", "127.0.0.1::9100"]
    volumes: ["secrets:/certs:ro"]

volumes:
  secrets:
