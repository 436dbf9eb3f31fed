"""Compiles and runs the programs that the last release shows in its READMEs, manual and examples,
with today's libraries.

    python3 released_programs.py COMMIT      # of the last release

The programs get the steps of the changelog, and no other change. They are linked with the libraries
of `cargo test-all`, so no dependency is compiled again.
"""

import json
import os
import re
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from launcher import Launcher, until

ROOT = Path(__file__).resolve().parents[3]

# The steps that concern the code of these programs: words of the changelog, a file, its old code,
# and the new code.
STEPS: list[tuple[str, str, str, str]] = [
    ("Every node needs a directory", file, code, f"{code}.temporary()")
    for file, code in (
        ("diskeyval-mio/examples/own_mio_loop.rs", "Config::new(name)?"),
        ("diskeyval-sim/examples/tokio_adapter/main.rs", ".secret(SECRET).bootstrap()"),
        ("diskeyval-smol/examples/tokio_host.rs", "Config::new(name)?"),
    )
] + [
    ("`Plan::steps` replaces", "diskeyval-sim/examples/job_queue/main.rs", ".deeds", ".steps"),
]

SOURCES = [
    "README.md",
    "docs/src",
    *(
        f"diskeyval-{crate}/{part}"
        for crate in ("core", "mio", "sim", "smol")
        for part in ("README.md", "examples")
    ),
    # Examples include these.
    "diskeyval-core/tests/cost",
    "diskeyval-sim/tests/tools/generate.rs",
]

# The crates that a program can name in its manifest. The nested crates are not among them.
CRATES = {
    *("diskeyval_core", "diskeyval_mio", "diskeyval_sim", "diskeyval_smol"),
    *(
        "axum",
        "bytes",
        "futures_lite",
        "mio",
        "proptest",
        "rustls",
        "serde",
        "serde_json",
        "smol",
        "stats_alloc",
    ),
    *(
        "tempfile",
        "tokio",
        "tokio_rustls",
        "tower",
        "tracing",
        "tracing_appender",
        "tracing_subscriber",
    ),
}

# The examples that run, with their arguments, and those whose tests run. The others are benchmarks,
# searches or services: they only compile.
RUN: dict[str, list[str]] = {
    name: []
    for name in (
        "three_nodes",
        "events",
        "lock",
        "own_mio_loop",
        "three_async_nodes",
        "tokio_host",
        "tokio_adapter",
    )
}
RUN["engines"] = ["--batch", "16", "--rounds", "1"]
TESTED = {"run_once", "scheduler"}

PATIENCE = 300


class Build:
    """The libraries and the command of the test build."""

    def __init__(self, tree: Path) -> None:
        cargo = ["cargo", "test-all", "--locked", "--no-run", "--message-format", "json"]
        messages = subprocess.run(
            cargo, cwd=ROOT, check=True, stdout=subprocess.PIPE
        ).stdout.splitlines()
        artifacts = [
            message
            for message in map(json.loads, messages)
            if message["reason"] == "compiler-artifact"
        ]
        libraries = {
            artifact["target"]["name"]: file
            for artifact in artifacts
            for file in artifact["filenames"]
            if file.endswith(".rlib") and artifact["target"]["name"] in CRATES
        }
        commands = [
            artifact
            for artifact in artifacts
            if artifact["target"]["name"] == "diskeyval" and artifact["target"]["kind"] == ["bin"]
        ]
        self.command = commands[0]["executable"]
        self.tree = tree
        # Cargo gives each crate a directory of its own.
        directories = {
            Path(file).parent
            for artifact in artifacts
            if not artifact["executable"]
            for file in artifact["filenames"]
        }
        self.options = [
            "--edition=2024",
            *(f"-Ldependency={directory}" for directory in sorted(directories)),
        ]
        self.options += [f"--extern={name}={file}" for name, file in libraries.items()]

    def compile(self, source: Path, *options: str) -> Path:
        program = self.tree / "program"
        crate = self.tree / source.relative_to(self.tree).parts[0]
        rustc = [
            "rustc",
            *self.options,
            "--cap-lints=allow",
            "--crate-name=program",
            *options,
            str(source),
            "-o",
            str(program),
        ]
        subprocess.run(rustc, check=True, env={**os.environ, "CARGO_MANIFEST_DIR": str(crate)})
        return program


def run(*command: str | Path) -> None:
    with tempfile.TemporaryDirectory() as directory:
        result = subprocess.run(
            command,
            cwd=directory,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            timeout=PATIENCE,
            check=False,
        )
    if result.returncode != 0 or b"test result: ok. 0 passed; 0 failed; 0 ignored" in result.stdout:
        sys.exit(
            f"{result.stdout.decode(errors='replace')}\nthis program of the last release fails, "
            "or has run no test"
        )


def run_alone(program: Path, command: str) -> None:
    """Runs a replica as the README says for a laptop, until it has ended or written one of the
    counters of these programs.
    """
    with Launcher() as launcher:
        replica = launcher.start(program, variables={"DISKEYVAL_ALONE": "true"})

        def has_counted() -> bool:
            return any(
                launcher.run(command, "ctl", "--data", "data", "get", key, check=False).startswith(
                    "value "
                )
                for key in ("sent", "starts")
            )

        until(
            "the program ends or counts",
            lambda: replica.poll() is not None or has_counted(),
            PATIENCE,
        )
        replica.terminate()
        if replica.wait() not in (0, -signal.SIGTERM):
            sys.exit(f"this program of the last release has ended with {replica.returncode}")


def take_steps(tree: Path) -> None:
    changelog = (ROOT / "CHANGELOG.md").read_text()
    for words, file, old, new in STEPS:
        code = (tree / file).read_text()
        if words not in changelog or old not in code:
            sys.exit(f"the changelog lacks this step, or {file} does not need it: {words}")
        (tree / file).write_text(code.replace(old, new))


def check_page(build: Build, page: Path) -> None:
    blocks = re.findall(r"^```rust(,\w+)?\n(.*?)^```", page.read_text(), re.MULTILINE | re.DOTALL)
    # The tutorial shows the files of the example `run_once`.
    if not blocks or page.name == "tutorial.md":
        return
    print(page.relative_to(build.tree), flush=True)
    run("rustdoc", "--test", *build.options, page)
    source = page.with_suffix(".rs")
    for kind, code in blocks:
        source.write_text(code)
        if kind == ",no_run" and "Config::from_env()" in code:
            run_alone(build.compile(source), build.command)
        elif kind == ",ignore" and "#[test]" in code:
            run(build.compile(source, "--test"))
        elif kind == ",ignore" and "fn main" in code:
            run(build.compile(source))


def check_example(build: Build, example: Path) -> None:
    print(example.relative_to(build.tree), flush=True)
    source = example / "main.rs" if example.is_dir() else example
    if example.stem in RUN:
        run(build.compile(source), *RUN[example.stem])
    else:
        build.compile(source, "--emit=metadata")
    if example.stem in TESTED:
        run(build.compile(source, "--test"))


def main(commit: str) -> None:
    with tempfile.TemporaryDirectory() as directory:
        tree = Path(directory)
        archive = subprocess.run(
            ["git", "archive", commit, *SOURCES], cwd=ROOT, check=True, stdout=subprocess.PIPE
        ).stdout
        subprocess.run(["tar", "-x", "-C", tree], input=archive, check=True)
        take_steps(tree)
        build = Build(tree)
        for page in sorted(tree.rglob("*.md")):
            check_page(build, page)
        for example in sorted(tree.glob("*/examples/*")):
            check_example(build, example)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
