"""Runs the manifests of docs/deploy with the commands of the manual, under load.

    python3 in_kubernetes.py DIRECTORY PART

DIRECTORY is that of build_images.py. The parts are statefulset and backups, and for the model
service deployment, scaling and machines.
"""

import json
import re
import sys
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path

from checked_load import Address, Load, RedisLoad, ShopLoad, Status, request, voters
from local_kubernetes import (
    add_machine,
    get,
    grow_to_three_machines,
    grow_to_three_zones,
    start_control_plane,
)
from sandbox import (
    enter,
    fails,
    manual,
    released_file,
    released_manual,
    say,
    sh,
    start,
    task,
    until,
)

ROLLED_OUT = "kubectl rollout status statefulset diskeyval"


def pods(app: str) -> list[Status]:
    return get(f"pods --selector app={app}")["items"]


def statuses(app: str) -> list[Status]:
    def status(pod: Status) -> Status:
        name = pod["metadata"]["name"]
        # The pods of the release before need the long form.
        long_form = "diskeyval ctl --data /data status"
        line = task("Show the status").replace("diskeyval status", long_form)
        answer = json.loads(sh(line.replace("diskeyval-0", name)))
        return answer | {"pod": name, "machine": pod["spec"]["nodeName"]}

    return [status(pod) for pod in pods(app)]


def addresses(app: str, port: int) -> list[Address]:
    return [(pod["status"]["podIP"], port) for pod in pods(app)]


def service(name: str, port: int) -> Address:
    return get(f"service {name}")["spec"]["clusterIP"], port


def leader(load: Load) -> Status:
    return next(status for status in load.settle() if status["role"] == "leader")


def scale(kind: str, app: str, count: int) -> None:
    sh(f"kubectl scale {kind} {app} --replicas {count}; kubectl rollout status {kind} {app}")
    until(f"{count} pods are left", lambda: len(pods(app)) == count)


def assert_three_zones(load: Load, count: int = 3) -> None:
    replicas = load.settle(count)
    zones = {status["nodeId"]: f"zone-{status['machine']}" for status in replicas}
    chosen = voters(next(status for status in replicas if status["role"] == "leader"))
    assert all(voter.get("zone") == zones[voter["nodeId"]] for voter in chosen), chosen
    assert len({voter["zone"] for voter in chosen}) == 3, chosen


def voting_machines(load: Load, count: int) -> set[str]:
    replicas = load.settle(count)
    chosen = {voter["nodeId"] for voter in voters(replicas[0])}
    return {status["machine"] for status in replicas if status["nodeId"] in chosen}


def health(load: Load) -> str:
    return sh(f"kubectl exec {leader(load)['pod']} -- diskeyval ctl --data /data health")


def assert_one_machine(load: Load) -> None:
    until(
        "health names the machine", lambda: "all voters are on the machine m1" in health(load), 60
    )


def assert_exported_ids(app: str, expected: list[str]) -> None:
    """Asserts that each pod has these cluster ids in its metrics."""
    (port,) = (
        port["targetPort"]
        for port in get(f"service {app}-nodes")["spec"]["ports"]
        if port["name"] == "monitor"
    )
    for address in addresses(app, port):
        _, metrics = until("a pod has metrics", partial(request, address, "GET", "/metrics"))
        exported = re.findall(
            r'^diskeyval_cluster_info\{cluster_id="(.*)"\} 1$', metrics, re.MULTILINE
        )
        assert exported == expected, f"{address} exports {exported}, not {expected}"


def assert_no_restart(app: str) -> None:
    assert {pod["status"]["containerStatuses"][0]["restartCount"] for pod in pods(app)} == {0}


def drain(machine: str) -> str:
    return task("Drain a machine").replace("MACHINE", machine)


def send(signal: str, name: str) -> None:
    pod = get(f"pod {name}")
    container = pod["status"]["containerStatuses"][0]["containerID"].split("/")[-1]
    sh(
        f"ctr --address {pod['spec']['nodeName']}/containerd.sock --namespace k8s.io tasks kill "
        f"--signal {signal} {container}"
    )


def lose(names: list[str]) -> None:
    """Deletes pods without a handover. The shortest grace period is long enough for one, so they
    are frozen first.
    """
    for name in names:
        send("STOP", name)
    sh(f"kubectl delete pods {' '.join(names)} --grace-period 1")


def install(block: Callable[[str], str] = manual) -> RedisLoad:
    sh(block("secret generic diskeyval"))
    load = RedisLoad(lambda: statuses("diskeyval"), lambda: addresses("diskeyval", 6379))
    load.password, load.entrances = sh(task("Print the password")), [service("diskeyval", 6379)]
    say("the StatefulSet is ready")
    return load


def statefulset(images: list[Path]) -> None:
    grow_to_three_zones(images)
    manifest = Path("docs/deploy/kubernetes.yaml")
    current = manifest.read_text()
    manifest.write_text(released_file(str(manifest)).replace("diskeyval:1", "released:1"))
    load = install(released_manual)
    with load.case("rollout from the image and the manifest of the last release"):
        manifest.write_text(current)
        sh(task("Upgrade"))
        sh(ROLLED_OUT)
        assert {pod["spec"]["containers"][0]["image"] for pod in pods("diskeyval")} == {
            "diskeyval:1"
        }
        assert_three_zones(load)
    # The second time, the pods find the volumes of replicas that were removed.
    for volumes in "new", "former":
        with load.case(f"scaling to 5, with {volumes} volumes", 5):
            sh(task("Scale to 5"))
            sh(ROLLED_OUT)
            assert_three_zones(load, 5)
            assert_no_restart("diskeyval")
        with load.case("scaling back to 3"):
            scale("statefulset", "diskeyval", 3)
    with load.case("eviction of the leader, while the budget refuses a second one"):
        first = leader(load)["machine"]
        second = "m2" if first == "m1" else "m1"
        sh(drain(first))
        assert "disruption budget" in fails(drain(second) + " --timeout 8s")
        load.progress()
        sh(f"kubectl uncordon {first} {second}; {ROLLED_OUT}")
    with load.case("lost volume"):
        former = load.settle()[1]["nodeId"]
        sh(task("Replace a lost volume"))
        sh(ROLLED_OUT)
        assert load.settle()[1]["nodeId"] != former
    with load.case("scaling to 0 and back", outage=True):
        scale("statefulset", "diskeyval", 0)
        scale("statefulset", "diskeyval", 3)
    assert_no_restart("diskeyval")


def backups(images: list[Path]) -> None:
    load = install()
    with load.case("one machine without a zone"):
        assert [voter.get("zone") for voter in voters(leader(load))] == [None] * 3
        assert_one_machine(load)
        assert_exported_ids("diskeyval", [leader(load)["clusterId"]])
    grow_to_three_zones(images)

    def back_up() -> None:
        sh(manual("ls /backups"))
        for name, days in ("old", 16), ("recent", 13):
            sh(f"kubectl exec diskeyval-backups -- touch -d '{days} days ago' /backups/{name}.dkv")
        sh(manual("backup-now"))

    def restore() -> None:
        *_, newest, recent = listed = sh(manual("ls /backups")).splitlines()
        assert recent == "recent.dkv" and "old.dkv" not in listed, listed
        sh(
            f"kubectl cp diskeyval-backups:/backups/{newest} copy; "
            f"kubectl cp copy diskeyval-backups:/backups/0-{newest}"
        )
        with load.case("an empty backup deletes nothing"):
            fails(f"BACKUP={recent}\n" + manual("restore.yaml"))
        sh(f"BACKUP=0-{newest}\n" + manual("restore.yaml"))

    # The second time, the pods are in three zones, and the job of the first restore is still there.
    for _ in range(2):
        load.backup_and_restore(back_up, restore)
        assert_three_zones(load)


def install_shop() -> ShopLoad:
    sh(manual("secret generic shop"))
    load = ShopLoad(lambda: statuses("shop"), lambda: addresses("shop", 3000))
    load.log_in(service("shop", 80))
    return load


def deployment(images: list[Path]) -> None:
    load = install_shop()
    with load.case("one machine without a zone"):
        former = {status["nodeId"] for status in load.settle()}
        assert_one_machine(load)
        assert_exported_ids("shop", [leader(load)["clusterId"]])
    grow_to_three_zones(images)
    with load.case("rollout into three zones"):
        sh("kubectl rollout restart deployment shop; kubectl rollout status deployment shop")
        assert not former & {status["nodeId"] for status in load.settle()}
        assert_three_zones(load)
    with load.case("crash of the leader, and a backup"):
        victim = leader(load)
        send("KILL", victim["pod"])
        sh(
            "kubectl wait --timeout 3m --for "
            f"'jsonpath={{.status.containerStatuses[0].restartCount}}=1' pod/{victim['pod']}"
        )
        assert victim["nodeId"] in {status["nodeId"] for status in load.settle()}
        sh("""kubectl exec deployment/shop -- diskeyval ctl --data /data backup - |
            kubectl exec -i deployment/shop -- diskeyval backup verify -""")
        assert "seat/0" in sh(
            "kubectl exec deployment/shop -- diskeyval ctl --data /data export '' --local"
        )
    with load.case("loss of the leader with its disk"):
        lose([leader(load)["pod"]])
        sh("kubectl rollout status deployment shop")
    with load.case("rollback to the revision that has founded the cluster"):
        sh(
            "kubectl rollout undo deployment shop --to-revision 1; "
            "kubectl rollout status deployment shop"
        )
    lose_all_pods(load)


def assert_majority_on_machine_is_reported(load: Load) -> None:
    """Three voters on two machines: each replica has to name the machine that has two of them."""
    machines = [status["machine"] for status in load.settle()]
    assert len(set(machines)) == 2, machines
    report = f"the machine {max(machines, key=machines.count)} has 2 of 3 voters"
    until(
        f"all replicas say that {report}",
        lambda: all(report in status["health"] for status in load.settle()),
    )


def scaling(images: list[Path]) -> None:
    grow_to_three_zones(images)
    load = install_shop()
    with load.case("scaling to 12", 12):
        scale("deployment", "shop", 12)
        assert_three_zones(load, 12)
    # Kubernetes does not look at zones when it scales down, and the drain leaves two machines in
    # two zones.
    load.accepted_problems |= {"majority_in_zone", "majority_on_machine"}
    with load.case("scaling back to 3"):
        for status in load.settle(12):
            if status["standing"]["is"] == "member":
                sh(
                    f"kubectl annotate pod {status['pod']} "
                    "controller.kubernetes.io/pod-deletion-cost=-1"
                )
        scale("deployment", "shop", 3)
        say(
            "the voters went first; the pods are on "
            f"{[pod['spec']['nodeName'] for pod in pods('shop')]}"
        )
    with load.case("eviction of the leader"):
        sh(drain(leader(load)["machine"]))
    assert_majority_on_machine_is_reported(load)
    assert_no_restart("shop")


def machines(images: list[Path]) -> None:
    """Scales without zones, as in a cluster with the default feature gates. The votes begin on one
    machine.
    """
    load = install_shop()
    grow_to_three_machines(images)
    with load.case("scaling to 11 without zones", 11):
        scale("deployment", "shop", 11)
        until("the votes are on three machines", lambda: len(voting_machines(load, 11)) == 3)
    with load.case("scaling back to 3, one pod at a time"):
        sh(manual("--replicas $count"))
        assert voting_machines(load, 3) == {"m1", "m2", "m3"}
        assert "All voters" not in until("the cluster is healthy", lambda: health(load))
    load.accepted_problems.add("majority_on_machine")
    with load.case("loss of the pods on the machine of the leader"):
        machine = leader(load)["machine"]
        sh(f"kubectl cordon {machine}")
        lose(
            [pod["metadata"]["name"] for pod in pods("shop") if pod["spec"]["nodeName"] == machine]
        )
    assert_majority_on_machine_is_reported(load)
    sh("""
        sed -i '/^  replicas:/d' docs/deploy/shop.yaml
        kubectl apply set-last-applied -f docs/deploy/shop.yaml
        kubectl apply -f docs/deploy/shop.yaml
    """)
    assert get("deployment shop")["spec"]["replicas"] == 3
    # There is no metrics server, so this only validates the file.
    sh("kubectl apply -f docs/deploy/shop-autoscaler.yaml")


def lose_all_pods(load: Load) -> None:
    sh(task("Back up the shop"))
    lose([pod["metadata"]["name"] for pod in pods("shop")])
    # Longer than the DNS cache and a bootstrap take.
    assert "timed out" in fails("kubectl rollout status deployment shop --timeout 60s")
    assert [status["clusterId"] for status in statuses("shop")] == [None] * 3
    assert_exported_ids("shop", [])
    say("loss of all pods: the new ones found no empty cluster")
    began = time.monotonic()
    sh(f"kubectl delete pod {pods('shop')[0]['metadata']['name']}")
    assert time.monotonic() - began < 55, "a pod that waits for its cluster has ignored SIGTERM"
    until("three pods run", lambda: len(statuses("shop")) == 3)
    sh(task("Restore the shop"))
    sh("kubectl rollout status deployment shop")
    with load.case("after the restore"):
        pass


def main() -> None:
    parts = {
        "statefulset": (statefulset, ["diskeyval", "released"]),
        "backups": (backups, ["diskeyval"]),
        "deployment": (deployment, ["shop"]),
        "scaling": (scaling, ["shop"]),
        "machines": (machines, ["shop"]),
    }
    if len(sys.argv) != 3 or sys.argv[2] not in parts:
        sys.exit(__doc__)
    directory, (part, names) = Path(sys.argv[1]).resolve(), parts[sys.argv[2]]
    images = [directory / f"{name}.tar" for name in ("pause", *names)]
    enter(directory / "logs" / sys.argv[2])
    start_control_plane()
    start("events", "exec kubectl get events --watch")
    add_machine(1, images)
    part(images)
    say("all is well")


if __name__ == "__main__":
    main()
