"""Runs the example `scheduler` as real processes through a deploy of itself, and through a rolling
upgrade of its nodes.

Usage: python3 with_a_scheduler.py OLD_COMMAND NEW_COMMAND SCHEDULER

Fails if two workers have a job at once, if a round is skipped, if the jobs stand still, or if a
client ends by itself.
"""

import os
import sys

from launcher import Cluster, Process, find_program, until

JOBS = ("a", "b", "c", "d")


class Trial(Cluster):
    def __init__(self, command: str, scheduler: str) -> None:
        super().__init__(
            command, "--allow-client", "jobs=app/", "--allow-client", "jobs=lock/7/app-", ports=[]
        )
        self.scheduler = scheduler
        # All workers append to one file, so its lines are in the order of their events.
        self.log = os.open(self.directory / "work", os.O_CREAT | os.O_WRONLY | os.O_APPEND)

    def worker(self, address: str) -> Process:
        nodes = ",".join(f"127.0.0.1:{port}" for port in self.peers[:3])
        variables = {
            "DISKEYVAL_CONNECT": nodes,
            "DISKEYVAL_NAME": "jobs",
            "DISKEYVAL_SECRET_FILE": "secret",
        }
        return self.start(
            self.scheduler, address, log="worker", variables=variables, stdout=self.log
        )

    def wait_until_whole(self) -> None:
        until(
            "all nodes are healthy",
            lambda: all(
                "tolerates 1" in self.ctl(node, "health", check=False) for node in range(3)
            ),
        )

    def rounds(self) -> int:
        """Checks the work so far, and returns the number of rounds that all jobs have had."""
        running: set[str] = set()
        finished = dict.fromkeys(JOBS, 0)
        with open(self.directory / "work", encoding="utf-8") as lines:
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

    def play(self, old: str) -> None:
        for number in range(3):
            self.start_node(number, command=[old])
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
            self.stop(number)
            self.start_node(number)
            self.wait_until_whole()
            self.goes_on(f"the upgrade of node {number}")
        if any(worker.poll() is not None for worker in workers):
            sys.exit("a worker has ended by itself")


def main() -> None:
    old, new, scheduler = map(find_program, sys.argv[1:])
    with Trial(new, scheduler) as trial:
        trial.play(old)
    print("no job had two owners, and no client was restarted")


if __name__ == "__main__":
    main()
