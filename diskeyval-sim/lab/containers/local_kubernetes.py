"""A real Kubernetes cluster in the sandbox. Each machine is a network namespace with its own
kubelet and containerd.

The sandbox itself routes between the machines, and runs the control plane, CoreDNS, kube-proxy and
the clients.
"""

import json
import os
import secrets
from pathlib import Path
from typing import Any

from sandbox import cgroup, program, say, scratch, sh, start, until

ROUTER = "10.10.0.254"
SERVICES = "10.30.0.0/24"
ZONE = "topology.kubernetes.io/zone"


def get(what: str) -> Any:
    return json.loads(sh(f"kubectl get {what} -o json"))


def create(*objects: dict[str, Any]) -> None:
    sh("kubectl create -f -", json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}))


def start_control_plane() -> None:
    token = secrets.token_hex()
    # The servers would spend much of their time on collecting garbage.
    os.environ["GOGC"] = "400"
    sh(f"""
        ip link add machines address 02:00:00:00:00:01 type bridge
        ip address add {ROUTER}/24 dev machines
        ip link set machines up
        ip route add {SERVICES} dev machines
        sysctl net.ipv4.ip_forward=1
        openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=api -addext subjectAltName=IP:{ROUTER} \
            -keyout key.pem -out api.pem
        echo {token},admin,admin,system:masters > tokens
        kubectl config set-cluster local --server https://{ROUTER}:6443 \
            --certificate-authority api.pem --embed-certs
        kubectl config set-credentials admin --token {token}
        kubectl config set-context local --cluster local --user admin
        kubectl config use-context local
    """)
    start("etcd", "exec etcd --data-dir /run/etcd")
    # The estimate of list costs needs a newer etcd than 3.4.16.
    start(
        "apiserver",
        f"""exec kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address {ROUTER} \
        --tls-cert-file api.pem --tls-private-key-file key.pem --token-auth-file tokens \
        --authorization-mode RBAC --service-account-issuer https://{ROUTER} \
        --service-account-key-file key.pem --service-account-signing-key-file key.pem \
        --service-cluster-ip-range {SERVICES} --kubelet-preferred-address-types InternalIP \
        --feature-gates PodTopologyLabelsAdmission=true,SizeBasedListCostEstimate=false""",
    )
    until("the API server is ready", lambda: sh("kubectl get --raw /readyz"))
    common = "--kubeconfig .kube/config --leader-elect=false --secure-port 0"
    start(
        "controllers",
        f"exec kube-controller-manager {common} --flex-volume-plugin-dir /run/plugins",
    )
    start("scheduler", f"exec kube-scheduler {common}")
    # These limits of conntrack are those of the whole kernel, so they stay as they are.
    start(
        "proxy",
        f"""exec kube-proxy --kubeconfig .kube/config --hostname-override m1 \
        --bind-address {ROUTER} --oom-score-adj 0 --conntrack-max-per-core 0""",
    )
    Path("Corefile").write_text(f""".:53 {{
        bind {ROUTER}
        kubernetes cluster.local {{
            kubeconfig .kube/config local
            ttl 30
        }}
        cache 30
    }}""")
    start("coredns", "exec coredns")
    create(
        {
            "apiVersion": "storage.k8s.io/v1",
            "kind": "StorageClass",
            "metadata": {
                "name": "local",
                "annotations": {"storageclass.kubernetes.io/is-default-class": "true"},
            },
            "provisioner": "kubernetes.io/no-provisioner",
            "volumeBindingMode": "WaitForFirstConsumer",
        }
    )
    until("the controllers run", lambda: get("serviceaccount default"))
    sh("kubectl label namespace default pod-security.kubernetes.io/enforce=restricted")


def configure(home: Path, number: int) -> None:
    (home / "cni").mkdir(parents=True)
    addresses = {
        "type": "host-local",
        "subnet": f"10.20.{number}.0/24",
        "routes": [{"dst": "10.0.0.0/11"}],
    }
    network = {
        "cniVersion": "0.4.0",
        "name": home.name,
        "plugins": [{"type": "ptp", "ipam": addresses}],
    }
    (home / "cni/pods.conflist").write_text(json.dumps(network))
    (home / "containerd.toml").write_text(f"""
        version = 2
        root = "{home}/containerd"
        grpc.address = "{home}/containerd.sock"
        [plugins."io.containerd.grpc.v1.cri"]
        sandbox_image = "pause:1"
        restrict_oom_score_adj = true
        cni.bin_dir = "{program("cnitool").parents[1]}/lib/cni"
        cni.conf_dir = "{home}/cni"
    """)
    (home / "kubelet.json").write_text(
        json.dumps(
            {
                "apiVersion": "kubelet.config.k8s.io/v1beta1",
                "kind": "KubeletConfiguration",
                "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
                "authorization": {"mode": "AlwaysAllow"},
                "containerRuntimeEndpoint": f"unix://{home}/containerd.sock",
                "cgroupRoot": cgroup(home.name),
                "clusterDNS": [ROUTER],
                "clusterDomain": "cluster.local",
                "podLogsDir": f"{(scratch() / 'logs').resolve()}/{home.name}",
                "volumePluginDir": "/run/plugins",
                "failSwapOn": False,
                "oomScoreAdj": 0,
                "evictionHard": {"nodefs.available": "100Mi"},
                "imageGCHighThresholdPercent": 100,
            }
        )
    )


def volume(directory: Path, machine: str) -> dict[str, Any]:
    directory.mkdir()
    here = {"key": "kubernetes.io/hostname", "operator": "In", "values": [machine]}
    return {
        "apiVersion": "v1",
        "kind": "PersistentVolume",
        "metadata": {"name": f"{machine}-{directory.name}"},
        "spec": {
            "storageClassName": "local",
            "capacity": {"storage": "5Gi"},
            "accessModes": ["ReadWriteOnce"],
            "local": {"path": str(directory)},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [here]}]}},
        },
    }


def add_machine(number: int, images: list[Path]) -> None:
    """Starts the machine mNUMBER, without a zone. It has each image NAME.tar as NAME:1."""
    name, address = f"m{number}", f"10.10.0.{number}"
    home = scratch() / name
    configure(home, number)
    sh(f"""
        ip netns add {name}
        ip link add {name} up master machines type veth peer name eth0 netns {name}
        ip -n {name} link set lo up
        ip -n {name} link set eth0 up
        ip -n {name} address add {address}/24 dev eth0
        ip -n {name} route add 10.0.0.0/11 via {ROUTER}
        ip route add 10.20.{number}.0/24 via {address}
    """)
    (home / "boot").write_text(f"""
        mount -t tmpfs run /run
        mount -t tmpfs lib /var/lib
        mount -t tmpfs log /var/log
        # A kubelet changes settings of the whole kernel, so it gets copies of them.
        for settings in /proc/sys/kernel /proc/sys/vm; do
            mount --bind -o ro $settings $settings
        done
        for setting in /proc/sys/vm/{{overcommit_memory,panic_on_oom}} \
            /proc/sys/kernel/{{panic,panic_on_oops,keys/root_max*}}; do
            cat $setting > /run/$(basename $setting)
            mount --bind /run/$(basename $setting) $setting
        done
        mount --make-rshared /
        containerd --config {home}/containerd.toml &> logs/{name}-containerd.log &
        ctr='ctr --address {home}/containerd.sock --namespace k8s.io'
        until $ctr version; do sleep 1; done
        for file in {" ".join(map(str, images))}; do
            $ctr images import $file
            image=$($ctr images list --quiet | grep /$(basename $file .tar):latest)
            $ctr images tag $image ${{image%latest}}1
        done
        exec kubelet --config {home}/kubelet.json --kubeconfig .kube/config \
            --root-dir {home}/kubelet --hostname-override {name} --node-ip {address}
    """)
    start(name, f"exec nsenter --net=/run/netns/{name} unshare --mount bash -e {home}/boot")
    create(*(volume(home / f"volume{index}", name) for index in range(10)))
    until(f"{name} is ready", lambda: sh(f"kubectl wait --for=condition=ready node/{name}"))
    until(f"{name} takes pods", lambda: not get(f"node {name}")["spec"].get("taints"))
    say(f"the machine {name} runs")


def grow_to_three_machines(images: list[Path]) -> None:
    for number in 2, 3:
        add_machine(number, images)


def grow_to_three_zones(images: list[Path]) -> None:
    grow_to_three_machines(images)
    sh(f"for name in m1 m2 m3; do kubectl label node $name {ZONE}=zone-$name; done")
