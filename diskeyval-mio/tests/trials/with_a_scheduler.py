"""Runs the example `scheduler` as real processes through a deploy of itself, and through a rolling upgrade of its nodes.

Usage: python3 with_a_scheduler.py OLD_COMMAND NEW_COMMAND SCHEDULER
Fails if two workers have a job at once, if a round is skipped, if the jobs stand still, or if a client ends by itself.
"""

import os
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable

JOBS = ("a", "b", "c", "d")


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return int(listener.getsockname()[1])


def until(what: str, holds: Callable[[], bool]) -> None:
    end = time.monotonic() + 60
    while not holds():
        if time.monotonic() > end:
            sys.exit(f"in vain: {what}")
        time.sleep(0.1)


class Trial:
    def __init__(self, place: str, command: str, scheduler: str) -> None:
        self.place, self.command, self.scheduler = place, command, scheduler
        self.addresses = [f"127.0.0.1:{free_port()}" for _ in range(3)]
        self.processes: list[subprocess.Popen[str]] = []
        # All workers append to one file, so its lines are in the order of their events.
        self.log = os.open(f"{place}/work", os.O_CREAT | os.O_WRONLY | os.O_APPEND)
        subprocess.run([command, "secret", f"{place}/secret"], check=True, stdout=subprocess.DEVNULL)

    def node(self, program: str, number: int) -> subprocess.Popen[str]:
        words = [program, "node", "--discover", ",".join(self.addresses), "--listen", self.addresses[number]]
        words += ["--secret-file", f"{self.place}/secret", "--data", f"{self.place}/{number}"]
        words += ["--allow-client", "jobs=app/", "--allow-client", "jobs=lock/7/app-"]
        nothing = subprocess.DEVNULL
        self.processes.append(subprocess.Popen(words, stdin=nothing, stdout=nothing, stderr=nothing, text=True))
        return self.processes[-1]

    def worker(self, address: str) -> subprocess.Popen[str]:
        variables = {"CONNECT": ",".join(self.addresses), "NAME": "jobs", "SECRET_FILE": f"{self.place}/secret"}
        environment = {f"DISKEYVAL_{name}": value for name, value in variables.items()}
        self.processes.append(subprocess.Popen([self.scheduler, address], env=environment, stdout=self.log, text=True))
        return self.processes[-1]

    def ctl(self, number: int, *words: str) -> str:
        words = (self.command, "ctl", "--data", f"{self.place}/{number}", *words)
        return subprocess.run(words, capture_output=True, text=True, check=False).stdout

    def wait_until_whole(self) -> None:
        until("all nodes are healthy", lambda: all("tolerates 1" in self.ctl(number, "health") for number in range(3)))

    def rounds(self) -> int:
        """Checks the work so far, and returns the number of rounds that all jobs have had."""
        running: set[str] = set()
        finished = dict.fromkeys(JOBS, 0)
        with open(f"{self.place}/work", encoding="utf-8") as lines:
            for event, job, number in map(str.split, lines):
                if event == "ends":
                    running.remove(job)
                    finished[job] = int(number) + 1
                elif job in running or len(running) == 2 or int(number) > min(finished.values()):
                    sys.exit(f"round {number} of {job} begins beside {running}, after {finished}")
                else:
                    running.add(job)
        return min(finished.values())

    def goes_on(self, after: str) -> None:
        wanted = self.rounds() + 2
        until(f"the jobs go on after {after}", lambda: self.rounds() >= wanted)
        print(f"{wanted} rounds after {after}", flush=True)

    def run(self, old: str) -> None:
        nodes = [self.node(old, number) for number in range(3)]
        # Nodes of 0.1.7 refuse this, and bootstrap by themselves.
        self.ctl(0, "init")
        self.wait_until_whole()
        for key, value in [("rounds", "100000"), *((f"jobs/{job}", "0") for job in JOBS)]:
            self.ctl(0, "set", f"app/{key}", value)
        workers = [self.worker(f"old-{number}") for number in range(3)]
        self.goes_on("the start")
        for number in range(3):
            former, workers[number] = workers[number], self.worker(f"new-{number}")
            former.terminate()
            if former.wait(10) != 0:
                sys.exit(f"a worker has ended with {former.returncode} at SIGTERM")
            self.goes_on(f"the deploy of worker {number}")
        for number in range(3):
            nodes[number].terminate()
            nodes[number].wait(60)
            nodes[number] = self.node(self.command, number)
            self.wait_until_whole()
            self.goes_on(f"the upgrade of node {number}")
        if any(worker.poll() is not None for worker in workers):
            sys.exit("a worker has ended by itself")


def main() -> None:
    old, new, scheduler = sys.argv[1:]
    with tempfile.TemporaryDirectory() as place:
        trial = Trial(place, new, scheduler)
        try:
            trial.run(old)
        finally:
            for process in trial.processes:
                process.kill()
                process.wait()
    print("no job had two owners, and no client was restarted")


if __name__ == "__main__":
    main()
