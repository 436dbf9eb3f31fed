"""Builds the images of the checks with the shipped Dockerfiles, without an image registry.

    python3 build_images.py DIRECTORY RELEASED [IMAGE...]

RELEASED is the command of 0.1.3. Each image (diskeyval, released, shop, pause) becomes DIRECTORY/IMAGE.tar.
"""

import os
import sys
from pathlib import Path

from sandbox import REPOSITORY, enter, is_inside, say, sh, start_docker

HOUR = 3600


def download(directory: Path) -> None:
    """Makes the files of the base images: Debian's packages, this machine's Rust, and the crates of Cargo.lock."""
    directory.mkdir(parents=True, exist_ok=True)
    sources = [*Path("/etc/apt").glob("sources.list"), *Path("/etc/apt/sources.list.d").glob("debian.sources")]
    for name, packages in ("base", "libgcc-s1"), ("compiler", "gcc,libc6-dev"):
        if not (directory / f"{name}.tar").exists():
            sh(f"""
                cd {directory}
                mmdebstrap --variant=essential --include={packages} \
                    --setup-hook='cp /etc/apt/apt.conf.d/[0-9]* "$1/etc/apt/apt.conf.d/"' \
                    --customize-hook='rm "$1"/etc/apt/apt.conf.d/[1-9]*' bookworm new.tar {sources[-1]}
                mv new.tar {name}.tar
            """, seconds=HOUR)
    sh(f"""
        cd {REPOSITORY}
        mkdir -p {directory}/crates/.cargo
        cargo vendor --locked --respect-source-config {directory}/crates/vendor
        ln -sfn "$(rustc --print sysroot)" {directory}/rust
    """, seconds=HOUR)
    (directory / "crates/.cargo/config.toml").write_text(
        'source.crates-io.replace-with = "vendor"\nsource.vendor.directory = "/vendor"\n'
    )


def import_bases(directory: Path) -> None:
    jobs = os.environ.get("CARGO_BUILD_JOBS", "default")
    sh(f"""
        docker import --change 'ENV PATH=/usr/bin:/usr/sbin' {directory}/base.tar local-base
        cp {directory}/compiler.tar rust.tar
        tar -rf rust.tar -C {directory} rust/bin rust/lib -C {directory}/crates .cargo vendor
        docker import --change 'ENV PATH=/rust/bin:/usr/bin CARGO_HOME=/.cargo CARGO_BUILD_JOBS={jobs}' rust.tar local-rust
    """, seconds=HOUR)


def main() -> None:
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    directory, released = (Path(argument).resolve() for argument in sys.argv[1:3])
    if not is_inside():
        download(directory)
    enter(directory / "logs/images")
    start_docker()
    import_bases(directory)
    # The classic builder needs no plugin.
    os.environ.update(RUST_IMAGE="local-rust", BASE_IMAGE="local-base", DOCKER_BUILDKIT="0", COMPOSE_BAKE="false")
    recipes = {
        # As at a user's first `up`, Compose has to find out that the image is to be built.
        "diskeyval": f"cd {REPOSITORY}/docs; docker compose up --no-start",
        "released": f"""
            docker load --input {directory}/diskeyval.tar
            install -D {released} released/diskeyval
            printf 'FROM diskeyval\nCOPY diskeyval /usr/bin/' | docker build --tag released --file - released
        """,
        # It holds the namespaces of a pod.
        "pause": """printf 'FROM local-base\nENTRYPOINT ["sleep", "infinity"]' | docker build --tag pause -""",
        "shop": f"""
            docker load --input {directory}/diskeyval.tar
            cd {REPOSITORY}
            docker build --file docs/deploy/shop.Dockerfile --tag shop \
                --build-arg RUST_IMAGE --build-arg BASE_IMAGE --build-arg PROFILE=demo .
        """,
    }
    for name in sys.argv[3:] or recipes:
        sh(f"exec &> logs/{name}.log; {recipes[name]}", seconds=HOUR)
        sh(f"docker save --output {directory}/{name}.tar {name}")
        say(f"built {name}")


if __name__ == "__main__":
    main()
