"""Installs the Debian package and the archive of `.ci/package`, each in a new container without
Rust and without a network.

    python3 install_package.py DIRECTORY DIST

DIRECTORY keeps the base image. DIST has the package and the archive.
"""

import re
import shlex
import sys
from pathlib import Path

from build_images import download_base
from sandbox import enter, is_inside, say, sh, start_docker

INSTALLATIONS = {
    "package": """
        dpkg --field /dist/*.deb Depends | grep 'libc6 (>= '
        dpkg --install /dist/*.deb
        source /usr/share/bash-completion/completions/diskeyval
        test -s /usr/share/zsh/vendor-completions/_diskeyval \
            -a -s /usr/share/fish/vendor_completions.d/diskeyval.fish
    """,
    "archive": """
        tar -xzf /dist/*.tar.gz
        install diskeyval-*/bin/diskeyval /usr/local/bin/
        cp diskeyval-*/systemd/* /etc/systemd/system/
        useradd --system diskeyval
        mkdir /etc/diskeyval
        source diskeyval-*/completions/bash/diskeyval
    """,
}

CONFIG = (
    '{"nodeId": "n1", "host": "127.0.0.1", "port": 8050, '
    '"secret": {"file": "/etc/diskeyval/secret"}}'
)


def check(container: str, dist: Path) -> None:
    def inside(script: str, options: str = "") -> str:
        return sh(f"docker exec {options} {container} bash -e -o pipefail -c {shlex.quote(script)}")

    def run_unit(unit: str, key: str, options: str = "") -> None:
        """Runs commands of a unit as its user. systemd itself would need a privileged container."""
        text = inside(f"cat $(find /etc/systemd /lib/systemd -name {unit}@.service)")
        text = text.replace("\\\n", " ").replace("%i", "n1").replace("%%", "%").replace("$$", "$")
        (user,), (state,), commands = (
            re.findall(f"(?m)^{one}=(.*)", text) for one in ("User", "StateDirectory", key)
        )
        assert commands, f"{unit} has no {key}"
        inside(f"install -d -o {user} -m 700 /var/lib/{state}")
        for command in commands:
            inside(command, f"--user {user} {options}")

    sh(
        f"docker run --detach --name {container} --network none "
        f"--volume {dist}:/dist:ro base sleep infinity"
    )
    inside(
        f"(cd /dist; sha256sum --check SHA256SUMS){INSTALLATIONS[container]}complete -p diskeyval"
    )
    say(inside("diskeyval demo", "--user nobody"))

    inside(f"""
        systemd-analyze verify diskeyval@n1.service diskeyval-backup@n1.service \
            diskeyval-backup@n1.timer
        systemctl enable diskeyval@n1 diskeyval-backup@n1.timer
        diskeyval secret | install -o diskeyval -m 400 /dev/stdin /etc/diskeyval/secret
        echo '{CONFIG}' > /etc/diskeyval/n1.json
    """)
    run_unit("diskeyval", "ExecStart", "--detach")
    inside("diskeyval ctl --data /var/lib/diskeyval/n1 init")
    inside("diskeyval ctl --data /var/lib/diskeyval/n1 set greeting hello")
    run_unit("diskeyval", "ExecReload")
    run_unit("diskeyval-backup", "ExecStart")
    inside("diskeyval backup verify /var/lib/diskeyval-backups/n1-*.dkv")
    if container == "package":
        inside("""
            dpkg --install /dist/*.deb
            diskeyval ctl --data /var/lib/diskeyval/n1 get greeting | grep hello
            dpkg --purge diskeyval
            test ! -e /usr/bin/diskeyval -a -s /etc/diskeyval/secret -a -d /var/lib/diskeyval/n1
        """)
    sh(f"docker rm --force {container}")
    say(f"the {container} has passed")


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    directory, dist = (Path(argument).resolve() for argument in sys.argv[1:])
    if not is_inside():
        download_base(directory, "systemd", "systemd,passwd")
    enter(directory / "logs/package")
    start_docker()
    sh(
        "docker import --change 'ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin' "
        f"{directory}/systemd.tar base"
    )
    for container in INSTALLATIONS:
        check(container, dist)


if __name__ == "__main__":
    main()
