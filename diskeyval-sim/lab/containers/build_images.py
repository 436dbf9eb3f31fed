"""Builds the images of the checks with the shipped Dockerfiles, without an image registry.

    python3 build_images.py DIRECTORY RELEASED [IMAGE[=PROGRAM]...]

RELEASED is the command of the last release. Each image (diskeyval, released, shop, pause) becomes
DIRECTORY/IMAGE.tar. With PROGRAM, the image diskeyval or shop gets that file, and nothing is
compiled for it.
"""

import os
import sys
from pathlib import Path

from sandbox import REPOSITORY, enter, is_inside, say, sh, start_docker

HOUR = 3600


def download_base(directory: Path, name: str, packages: str) -> None:
    """Makes the files of a base image from Debian's packages, once."""
    directory.mkdir(parents=True, exist_ok=True)
    sources = [
        *Path("/etc/apt").glob("sources.list"),
        *Path("/etc/apt/sources.list.d").glob("debian.sources"),
    ]
    if not (directory / f"{name}.tar").exists():
        sh(
            f"""
            cd {directory}
            mmdebstrap --variant=essential --include={packages} \
                --setup-hook='cp /etc/apt/apt.conf.d/[0-9]* "$1/etc/apt/apt.conf.d/"' \
                --customize-hook='rm "$1"/etc/apt/apt.conf.d/[1-9]*' bookworm new.tar {sources[-1]}
            mv new.tar {name}.tar
        """,
            seconds=HOUR,
        )


def download_crates(directory: Path) -> None:
    """Collects this machine's Rust, and the crates of Cargo.lock."""
    sh(
        f"""
        cd {REPOSITORY}
        mkdir -p {directory}/crates/.cargo
        cargo vendor --locked --respect-source-config {directory}/crates/vendor
        ln -sfn "$(rustc --print sysroot)" {directory}/rust
    """,
        seconds=HOUR,
    )
    (directory / "crates/.cargo/config.toml").write_text(
        'source.crates-io.replace-with = "vendor"\nsource.vendor.directory = "/vendor"\n'
    )


def import_compiler(directory: Path) -> None:
    jobs = os.environ.get("CARGO_BUILD_JOBS", "default")
    sh(
        f"""
        cp {directory}/compiler.tar rust.tar
        tar -rf rust.tar -C {directory} rust/bin rust/lib -C {directory}/crates .cargo vendor
        docker import \
            --change 'ENV PATH=/rust/bin:/usr/bin CARGO_HOME=/.cargo CARGO_BUILD_JOBS={jobs}' \
            rust.tar local-rust
    """,
        seconds=HOUR,
    )


def skip_compiler(program: Path) -> str:
    """Returns the name of an image in which `program` is installed already, and `cargo` does
    nothing.
    """
    sh(f"""
        for name in diskeyval axum_service; do
            install -D {program} prebuilt/installed/bin/$name
        done
        printf 'FROM local-base\nCOPY installed /installed\nRUN ln -s true /usr/bin/cargo' |
            docker build --tag prebuilt --file - prebuilt
    """)
    return "prebuilt"


def main() -> None:
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    directory, released = (Path(argument).resolve() for argument in sys.argv[1:3])
    wanted = [
        argument.partition("=")
        for argument in sys.argv[3:] or ("diskeyval", "released", "pause", "shop")
    ]
    programs = {name: Path(path).resolve() if path else None for name, _, path in wanted}
    compiles = any(
        name in ("diskeyval", "shop") and not program for name, program in programs.items()
    )
    if not is_inside():
        download_base(directory, "base", "libgcc-s1")
        download_base(directory, "compiler", "gcc,libc6-dev")
        if compiles:
            download_crates(directory)
    enter(directory / "logs/images")
    start_docker()
    sh(f"docker import --change 'ENV PATH=/usr/bin:/usr/sbin' {directory}/base.tar local-base")
    if compiles:
        import_compiler(directory)
    # The classic builder needs no plugin.
    os.environ.update(BASE_IMAGE="local-base", DOCKER_BUILDKIT="0", COMPOSE_BAKE="false")
    recipes = {
        # As at a user's first `up`, Compose has to find out that the image is to be built.
        "diskeyval": f"cd {REPOSITORY}/docs; docker compose up --no-start",
        "released": f"""
            docker load --input {directory}/diskeyval.tar
            install -D {released} released/diskeyval
            printf 'FROM diskeyval\nCOPY diskeyval /usr/bin/' |
                docker build --tag released --file - released
        """,
        # It holds the namespaces of a pod.
        "pause": """
            printf 'FROM local-base\nENTRYPOINT ["sleep", "infinity"]' | docker build --tag pause -
        """,
        "shop": f"""
            docker load --input {directory}/diskeyval.tar
            cd {REPOSITORY}
            docker build --file docs/deploy/shop.Dockerfile --tag shop \
                --build-arg RUST_IMAGE --build-arg BASE_IMAGE --build-arg PROFILE=demo .
        """,
    }
    for name, program in programs.items():
        os.environ["RUST_IMAGE"] = skip_compiler(program) if program else "local-rust"
        sh(f"exec &> logs/{name}.log; {recipes[name]}", seconds=HOUR)
        sh(f"docker save --output {directory}/{name}.tar {name}")
        say(f"built {name}")


if __name__ == "__main__":
    main()
