"""Runs docs/compose.yaml with the commands of the manual, under load.

    python3 in_compose.py DIRECTORY PART

DIRECTORY is that of build_images.py. The parts are restarts, faults, data and upgrades.
"""

import json
import os
import sys
from pathlib import Path

from checked_load import Address, RedisLoad, Status, request, voters
from sandbox import (
    Failed,
    enter,
    fails,
    manual,
    released_file,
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
    return json.loads(sh(f"docker exec {container} diskeyval ctl --data /data status")) | {"container": container}


def addresses() -> list[Address]:
    networks = [inspect(container)["NetworkSettings"]["Networks"] for container in containers()]
    return [(network["diskeyval_default"]["IPAddress"], 6379) for network in networks]


def connect(entrances: list[Address]) -> RedisLoad:
    load = RedisLoad(lambda: [status(container) for container in containers()], addresses)
    load.password, load.entrances = sh(f"docker exec {containers()[0]} cat /certs/password"), entrances
    return load


def first_lines() -> RedisLoad:
    sh(manual("REDISCLI_AUTH"))
    load = connect(PORTS)
    with load.case("up"):
        assert load.call(PORTS[2], "GET", "greeting") == "hello"
        assert "NOAUTH" in sh("redis-cli -p 6381 get greeting")
        assert request(("127.0.0.1", 9101), "GET", "/")[0] == 200
        assert sh("docker compose exec node1 stat -c %a /certs/secret /certs/password").split() == ["600", "600"]
    return load


def leader(load: RedisLoad) -> str:
    return next(status["container"] for status in load.settle() if status["role"] == "leader")


def scale_to_12(load: RedisLoad) -> None:
    """Scales up, and restarts two named replicas, so that the extra ones have a majority of the votes."""
    with load.case("scaling to 12", 12):
        sh(task("Scale to 12"))
        load.settle(12)
        load.entrances = PORTS[2:]
        sh("docker stop diskeyval-node1-1 diskeyval-node2-1; docker start diskeyval-node1-1 diskeyval-node2-1")
        statuses = load.settle(12)
        load.entrances = PORTS
        extra = {status["nodeId"] for status in statuses if "extra" in status["container"]}
        assert sum(voter["nodeId"] in extra for voter in voters(statuses[0])) >= 2


def restarts() -> None:
    load = first_lines()
    stops = {"stop": task("Stop"), "down": task("Stop", 1)}
    for name, stop in stops.items():
        with load.case(f"{name} and up", outage=True):
            sh(stop)
            assert not containers()
            assert not sh("docker ps --all --quiet --filter exited=137"), "the grace period was too short"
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
        until("Docker calls it unhealthy", lambda: inspect(victim)["State"]["Health"]["Status"] == "unhealthy")
        load.progress()
        # Another container takes its address.
        sh("docker run --detach --name other --network diskeyval_default --entrypoint sleep diskeyval infinity")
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


def upgrades() -> None:
    def assert_all_run(image: str) -> None:
        assert {inspect(container)["Image"] for container in containers()} == {inspect(image)["Id"]}

    sh("docker tag diskeyval current; docker tag released diskeyval")
    load = first_lines()
    assert_all_run("released")
    with load.case("upgrade of the image of 0.1.3"):
        sh("docker tag current diskeyval")
        sh(manual("--no-deps"))
    assert_all_run("current")
    sh(task("Delete all data"))
    assert not sh("docker volume ls --quiet")

    Path("released.yaml").write_text(released_file("docs/compose.yaml"))
    sh("docker tag released diskeyval-node; docker tag released diskeyval-secrets")
    sh("docker compose --file released.yaml up --detach --wait")
    load = connect(addresses())
    with load.case("upgrade of the compose file of 0.1.3"):
        join, take_over = manual("--remove-orphans").split("&&", 1)
        sh(join)
        load.entrances = PORTS
        sh(take_over)
    assert_all_run("current")


def main() -> None:
    parts = {part.__name__: part for part in (restarts, faults, data, upgrades)}
    if len(sys.argv) != 3 or sys.argv[2] not in parts:
        sys.exit(__doc__)
    directory = Path(sys.argv[1]).resolve()
    enter(directory / "logs" / sys.argv[2])
    start_docker()
    sh(f"docker load --input {directory}/diskeyval.tar; docker load --input {directory}/released.tar")
    start("containers", """docker events --filter event=start --format '{{.Actor.Attributes.name}} {{.Time}}' |
        while read -r name time; do docker logs --follow --since $time $name &>> logs/$name.log & done""")
    os.chdir("docs")
    parts[sys.argv[2]]()
    say("all is well")


if __name__ == "__main__":
    main()
