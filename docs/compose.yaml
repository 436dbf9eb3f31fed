# Three nodes on one machine, for trying it: they share a volume with all keys.
name: diskeyval

x-build: &build
  context: ..
  dockerfile: docs/Dockerfile

x-node: &node
  build: *build
  depends_on:
    certs:
      condition: service_completed_successfully
  entrypoint: >-
    diskeyval node --listen 0.0.0.0:8050 --data /data --certs /certs --monitor 0.0.0.0:9100
    --redis 0.0.0.0:6379 --redis-password-file /certs/password

services:
  certs:
    build: *build
    volumes: ["certs:/certs"]
    entrypoint: [sh, -ec]
    command:
      - |
        [ -e /certs/n3.pem ] || diskeyval certs --dir /certs n1 n2 n3
        [ -s /certs/password ] || head -c 18 /dev/urandom | base64 | tr +/ xy > /certs/password
  n1:
    <<: *node
    command: --id n1 --advertise n1:8050 --peer n2=n2:8050 n3=n3:8050 --redis-advertise 127.0.0.1:6381
    ports: ["127.0.0.1:6381:6379", "127.0.0.1:9101:9100"]
    volumes: ["n1:/data", "certs:/certs:ro"]
  n2:
    <<: *node
    command: --id n2 --advertise n2:8050 --peer n1=n1:8050 n3=n3:8050 --redis-advertise 127.0.0.1:6382
    ports: ["127.0.0.1:6382:6379", "127.0.0.1:9102:9100"]
    volumes: ["n2:/data", "certs:/certs:ro"]
  n3:
    <<: *node
    command: --id n3 --advertise n3:8050 --peer n1=n1:8050 n2=n2:8050 --redis-advertise 127.0.0.1:6383
    ports: ["127.0.0.1:6383:6379", "127.0.0.1:9103:9100"]
    volumes: ["n3:/data", "certs:/certs:ro"]

volumes:
  certs:
  n1:
  n2:
  n3:
