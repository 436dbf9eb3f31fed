"""Runs docs/compose.yaml and the image with the commands of the manual, under load.

    python3 in_compose.py DIRECTORY PART

DIRECTORY is that of build_images.py. The parts are restarts, faults, data, loss, upgrades, mixed,
image and swarm.
"""

import json
import os
import socket
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path

from checked_load import Address, RedisLoad, Status, request, voters
from sandbox import (
    Failed,
    enter,
    fails,
    manual,
    released_manual,
    say,
    sh,
    start,
    start_docker,
    task,
    until,
)

PORTS = [("127.0.0.1", port) for port in (6381, 6382, 6383)]
UP = task("Start again")
MIB = 1 << 20


def containers(pattern: str = "node|extra") -> list[str]:
    return sorted(sh("docker ps --format '{{.Names}}'" + f" --filter 'name={pattern}'").split())


def inspect(container: str) -> Status:
    return json.loads(sh(f"docker inspect {container}"))[0]


def status(container: str) -> Status:
    return json.loads(sh(f"docker exec {container} diskeyval ctl --data /data status")) | {
        "container": container
    }


def addresses() -> list[Address]:
    networks = [inspect(container)["NetworkSettings"]["Networks"] for container in containers()]
    return [(network["diskeyval_default"]["IPAddress"], 6379) for network in networks]


def connect(entrances: list[Address]) -> RedisLoad:
    load = RedisLoad(lambda: [status(container) for container in containers()], addresses)
    load.password, load.entrances = (
        sh(f"docker exec {containers()[0]} cat /certs/password"),
        entrances,
    )
    return load


def first_lines(block: Callable[[str], str] = manual) -> RedisLoad:
    sh(block("REDISCLI_AUTH"))
    load = connect(PORTS)
    with load.case("up"):
        assert load.call(PORTS[2], "GET", "greeting") == "hello"
        assert "NOAUTH" in sh("redis-cli -p 6381 get greeting")
        assert request(("127.0.0.1", 9101), "GET", "/")[0] == 200
        assert sh("docker compose exec node1 stat -c %a /certs/secret /certs/password").split() == [
            "600",
            "600",
        ]
    return load


def leader(load: RedisLoad) -> str:
    return next(status["container"] for status in load.settle() if status["role"] == "leader")


def wait_for_lasting_voters() -> None:
    def have_all_votes() -> bool:
        lasting = [status(container) for container in containers("node")]
        ids = {replica["nodeId"] for replica in lasting}
        return all({voter["nodeId"] for voter in voters(replica)} == ids for replica in lasting)

    until("the replicas with named volumes have all votes", have_all_votes, 90)


def scale_to_12(load: RedisLoad) -> None:
    """Scales up, and restarts two named replicas, whose votes go to extra ones and come back."""
    with load.case("scaling to 12", 12):
        sh(task("Scale to 12"))
        load.settle(12)
        load.entrances = PORTS[2:]
        sh(
            "docker stop diskeyval-node1-1 diskeyval-node2-1; "
            "docker start diskeyval-node1-1 diskeyval-node2-1"
        )
        load.settle(12)
        load.entrances = PORTS
        wait_for_lasting_voters()


def restarts() -> None:
    load = first_lines()
    stops = {"stop": task("Stop"), "down": task("Stop", 1)}
    for name, stop in stops.items():
        with load.case(f"{name} and up", outage=True):
            sh(stop)
            assert not containers()
            assert not sh("docker ps --all --quiet --filter exited=137"), (
                "the grace period was too short"
            )
            sh(UP)
    scale_to_12(load)
    with load.case("scaling back to 3"):
        sh(UP)
    for name, stop in stops.items():
        scale_to_12(load)
        with load.case(f"{name} with 12, up with 3", outage=True):
            sh(stop)
            sh(UP)


def faults() -> None:
    load = first_lines()
    with load.case("docker kill of the leader"):
        sh(f"docker kill {leader(load)}")
        load.progress()
        sh(UP)
    with load.case("crash of the leader"):
        victim = leader(load)
        sh(f"kill -KILL {inspect(victim)['State']['Pid']}")
        until("Docker restarts it", lambda: inspect(victim)["RestartCount"] == 1)
    with load.case("kill of all", outage=True):
        sh("docker compose kill")
        sh(UP)
    scale_to_12(load)
    with load.case("kill of 12, and up with 12", 12, outage=True):
        sh("docker compose kill")
        sh(task("Scale to 12"))
    sh(UP)
    with load.case("disconnected leader"):
        victim = leader(load)
        sh(f"docker network disconnect diskeyval_default {victim}")
        until(
            "Docker calls it unhealthy",
            lambda: inspect(victim)["State"]["Health"]["Status"] == "unhealthy",
        )
        load.progress()
        # Another container takes its address.
        sh(
            "docker run --detach --name other --network diskeyval_default "
            "--entrypoint sleep diskeyval infinity"
        )
        sh(f"docker network connect --alias node diskeyval_default {victim}")
    load.audit(PORTS)


def data() -> None:
    load = first_lines()

    def restore() -> None:
        sh("mv backup.dkv whole.dkv; head -c -1 whole.dkv > backup.dkv")
        with load.case("a truncated backup deletes nothing"):
            say(fails(manual("docker volume rm")).splitlines()[-1])
        sh("mv whole.dkv backup.dkv")
        sh(manual("docker volume rm"))

    load.backup_and_restore(lambda: sh(manual("> backup.dkv")), restore)
    with load.case("memory limit", outage=True):
        sh(task("Limit the memory"))
        sh(UP)
        assert {voter["quotaBytes"] for voter in voters(load.settle()[0])} == {64 * MIB}
        refused = 0
        # More than a container has.
        for number in range(600):
            try:
                load.call(PORTS[number % 3], "SET", f"large{number}", "x" * (MIB // 2))
            except (Failed, TimeoutError) as error:
                refused += str(error).startswith("OOM")
        assert refused and load.statuses()[0]["stateBytes"] > 60 * MIB
        say(f"{refused} of 600 writes of 512 KiB were refused as OOM")
        sh("docker compose exec node1 diskeyval ctl --data /data delete --prefix large")
    assert [inspect(container)["RestartCount"] for container in containers()] == [0, 0, 0]


def loss() -> None:
    """All volumes are lost. Nothing serves until the backup is restored."""
    load = first_lines()
    with load.case("init at a running cluster"):
        assert sh("docker compose exec node2 diskeyval ctl --data /data init") == "exists"
    revision = int(load.call(PORTS[0], "REVISION", "greeting"))
    sh(manual("> backup.dkv"))
    sh(task("Delete all data"))
    # Docker gives up after the start period of the health check, which is much longer than a
    # bootstrap takes.
    assert "unhealthy" in fails(UP)
    for container in containers():
        assert status(container)["clusterId"] is None
        refusal = fails(f"docker exec {container} diskeyval ctl --data /data set greeting again")
        health = fails(f"docker exec {container} diskeyval ctl --data /data health")
        for text in refusal, health, sh(f"docker logs {container} 2>&1"):
            assert "init --from FILE" in text, text
    say(f"loss of all volumes: {health.splitlines()[-1]}")
    sh(manual("docker volume rm"))
    load.password = connect(PORTS).password
    with load.case("after the restore"):
        assert load.call(PORTS[0], "SET", "greeting", "again") == "OK"
        assert int(load.call(PORTS[0], "REVISION", "greeting")) > revision


def upgrades() -> None:
    def assert_all_run(image: str) -> None:
        assert {inspect(container)["Image"] for container in containers()} == {inspect(image)["Id"]}

    sh("docker tag diskeyval current; docker tag released diskeyval")
    load = first_lines(released_manual)
    assert_all_run("released")
    with load.case("upgrade of the image of the last release"):
        sh("docker tag current diskeyval")
        sh(manual("--no-deps"))
    assert_all_run("current")
    sh(task("Delete all data"))
    assert not sh("docker volume ls --quiet")


def mixed() -> None:
    """Upgrades the named replicas while extra ones wait for their places, so that they come back as
    observers.
    """
    load = first_lines()
    scale_to_15 = task("Scale to 12").replace("extra=9", "extra=12")
    with load.case("upgrade beside 12 extra replicas", 15):
        sh(scale_to_15)
        load.settle(15)
        sh(
            "printf 'FROM diskeyval\nLABEL release=next' | DOCKER_BUILDKIT=0 docker build "
            "--tag diskeyval -"
        )
        sh(manual("--no-deps"))
        assert {inspect(container)["Image"] for container in containers("node")} == {
            inspect("diskeyval")["Id"]
        }
        wait_for_lasting_voters()
    with load.case("down with 18 MiB and slow links to the named volumes", outage=True):
        large = {f"large{number}": os.urandom(MIB // 8).hex() for number in range(72)}
        for key, value in large.items():
            until("a large write", partial(load.call, PORTS[0], "SET", key, value))
        for container in containers("node"):
            link = socket.if_indextoname(
                int(sh(f"docker exec {container} cat /sys/class/net/eth0/iflink"))
            )
            sh(f"tc qdisc add dev {link} root tbf rate 10mbit burst 64kb latency 100ms")
        sh(task("Stop", 1))
        sh(UP)
        for key, value in large.items():
            assert until("a large read", partial(load.call, PORTS[0], "GET", key)) == value, key
    with load.case("kill of all extra replicas"):
        sh(task("Scale to 12").replace("extra=9", "extra=3"))
        load.settle(6)
        sh(
            "for node in node1 node2 node3; do docker compose up --detach --wait --no-deps "
            "--force-recreate $node; done"
        )
        wait_for_lasting_voters()
        sh("docker compose kill extra")


def image() -> None:
    secret = sh("docker run --rm diskeyval secret")
    assert "ended with 2" in fails("docker run --rm diskeyval")
    assert "'two words'" in fails("docker run --rm diskeyval 'two words'").split("\n", 1)[1]
    file = Path("options.json").resolve()
    discovery = {"names": ["127.0.0.1:8050"], "voters": 1}
    file.write_text(
        json.dumps({"nodeId": "auto", "host": "127.0.0.1", "port": 8050, "discovery": discovery})
    )
    file.chmod(0o644)
    variables = "--env DISKEYVAL_DISCOVER=127.0.0.1:8050 --env DISKEYVAL_VOTERS=1"
    for name, options, directory in (
        ("variables alone", variables, "/data"),
        ("another directory", f"{variables} --env DISKEYVAL_DATA=/data/other", "/data/other"),
        ("a mounted file", f"--volume {file}:/etc/diskeyval.json:ro", "/data"),
    ):
        sh(
            "docker create --name single --read-only --health-interval 1s "
            f"--env DISKEYVAL_SECRET={secret} {options} diskeyval"
        )
        for started, command, answer in (
            ("ok", "set greeting hello", "ok"),
            ("exists", "get greeting", "value hello"),
        ):
            sh("docker start single")
            assert sh(f"docker exec single diskeyval ctl --data {directory} init") == started
            until(
                "Docker calls it healthy",
                lambda: inspect("single")["State"]["Health"]["Status"] == "healthy",
            )
            assert sh(f"docker exec single diskeyval ctl --data {directory} {command}").startswith(
                answer
            )
            sh("docker stop -t 60 single")
            assert inspect("single")["State"]["ExitCode"] == 0, "SIGTERM has not stopped the node"
        sh("docker rm --volumes single")
        say(f"{name}: the node is healthy, stops on SIGTERM, and keeps its data")
    for directory in "/volume", "/volume/n1":
        file.write_text(json.dumps({"discovery": discovery, "persistence": {"dir": directory}}))
        mounts = f"--volume {file}:/etc/diskeyval.json:ro --volume other:/volume"
        refusal = fails(
            f"timeout 60 docker run --rm --env DISKEYVAL_SECRET={secret} {mounts} diskeyval"
        )
        assert "ended with 2" in refusal and "persistence.dir" in refusal, refusal
    say("a file that names another volume is refused")


def swarm() -> None:
    def tasks() -> list[str]:
        return containers("diskeyval")

    def gateway_addresses() -> list[Address]:
        """Returns the addresses of the tasks outside the overlay network, which the sandbox cannot
        reach.
        """
        links = inspect("docker_gwbridge")["Containers"]
        return [(links[inspect(name)["Id"]]["IPv4Address"].split("/")[0], 6379) for name in tasks()]

    sh("docker swarm init --advertise-addr 127.0.0.1 --listen-addr 127.0.0.1")
    # Swarm asks no registry for an image that is given by its id.
    sh(f"IMAGE={inspect('diskeyval')['Id']}\n" + manual("docker service create"))
    load = RedisLoad(lambda: [status(name) for name in tasks()], gateway_addresses)
    former = {replica["nodeId"] for replica in load.settle()}
    load.password, load.entrances = (
        sh(f"docker exec {tasks()[0]} cat /run/secrets/diskeyval-password"),
        gateway_addresses(),
    )
    with load.case("update in Swarm"):
        sh("docker service update --force diskeyval")
        assert {replica["nodeId"] for replica in load.settle()} == former
    health = sh(f"docker exec {tasks()[0]} diskeyval ctl --data /data health")
    assert f"all voters are on the machine {socket.gethostname()}" in health, health


def main() -> None:
    parts = {
        part.__name__: part
        for part in (restarts, faults, data, loss, upgrades, mixed, image, swarm)
    }
    if len(sys.argv) != 3 or sys.argv[2] not in parts:
        sys.exit(__doc__)
    directory = Path(sys.argv[1]).resolve()
    enter(directory / "logs" / sys.argv[2])
    start_docker()
    sh(
        f"docker load --input {directory}/diskeyval.tar; docker load "
        f"--input {directory}/released.tar"
    )
    start(
        "containers",
        """docker events --filter event=start --format '{{.Actor.Attributes.name}} {{.Time}}' |
        while read -r name time; do
            docker logs --follow --since $time $name &>> logs/$name.log &
        done""",
    )
    os.chdir("docs")
    parts[sys.argv[2]]()
    say("all is well")


if __name__ == "__main__":
    main()
