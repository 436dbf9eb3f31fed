"""Light loads that remember what was acknowledged, and the checks that end each case."""

import http.client
import itertools
import socket
import threading
import time
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from typing import Any, BinaryIO

from sandbox import Failed, say, until

Address = tuple[str, int]
Status = dict[str, Any]

# While a majority runs, clients may wait this many seconds, even on a busy machine.
LONGEST_PAUSE = 15


def voters(status: Status) -> list[Status]:
    return [member for member in status["members"] if member["part"] == "voter"]


def settled(statuses: list[Status], count: int, accepted: set[str]) -> list[Status]:
    """Returns the statuses if these replicas, and no others, are one cluster of three voters with
    only `accepted` problems.
    """
    if (
        len(statuses) != count
        or len({(status["clusterId"], status["leader"]) for status in statuses}) != 1
    ):
        raise Failed(
            [(status["clusterId"], status["leader"], status["standing"]) for status in statuses]
        )
    running = {status["nodeId"] for status in statuses}
    for status in statuses:
        members = {member["nodeId"] for member in status["members"] if member["part"] != "stranger"}
        is_whole = (
            len(voters(status)) == 3 and len(members) == min(count, 10) and members <= running
        )
        problems = [
            problem for problem in status.get("problems", []) if problem["kind"] not in accepted
        ]
        if problems or not is_whole or not status["leader"]:
            raise Failed(status)
    return statuses


class Load(ABC):
    """Makes numbered writes while a case runs."""

    INTERVAL = 0.1

    def __init__(
        self, statuses: Callable[[], list[Status]], replicas: Callable[[], list[Address]]
    ) -> None:
        self.statuses, self.replicas = statuses, replicas
        self.numbers = itertools.count()
        self.acknowledged: list[int] = []
        # On a busy machine, some member lags at most moments. The audit shows that each one catches
        # up.
        self.accepted_problems = {"member_lags"}

    @abstractmethod
    def write(self, number: int) -> None:
        """Makes one write, and adds it to `acknowledged`."""

    @abstractmethod
    def audit(self, replicas: list[Address]) -> bool:
        """Asserts that these replicas have all acknowledged writes. Returns `True`, or raises
        `Failed` to be repeated.
        """

    def settle(self, count: int = 3) -> list[Status]:
        return until(
            f"{count} replicas are one healthy cluster",
            lambda: settled(self.statuses(), count, self.accepted_problems),
        )

    def progress(self) -> None:
        goal = len(self.acknowledged) + 5
        until("writes are acknowledged", lambda: len(self.acknowledged) >= goal)

    @contextmanager
    def case(self, name: str, count: int = 3, outage: bool = False) -> Iterator[None]:
        """Runs the body under load. Then `count` replicas must be healthy, and have all writes."""
        over = threading.Event()
        times: list[float] = []
        errors: Counter[str] = Counter()

        def work() -> None:
            while not over.wait(self.INTERVAL):
                try:
                    self.write(next(self.numbers))
                    times.append(time.monotonic())
                except (Failed, OSError) as error:
                    errors[str(error)[:60]] += 1
            ended_well.set()

        ended_well = threading.Event()
        worker = threading.Thread(target=work, daemon=True)
        worker.start()
        self.progress()
        yield
        self.settle(count)
        self.progress()
        over.set()
        worker.join()
        assert ended_well.is_set(), "the load has seen a wrong answer"
        replicas = self.replicas()
        assert len(replicas) == count, replicas
        until("the audit ends", lambda: self.audit(replicas))
        pause = max(later - earlier for earlier, later in itertools.pairwise(times))
        say(
            f"{name}: {len(times)} writes, none lost; longest pause {pause:.1f} s; errors: "
            f"{dict(errors) or 'none'}"
        )
        assert outage or pause < LONGEST_PAUSE, "the cluster should have kept serving"


def reply(stream: BinaryIO) -> Any:
    line = stream.readline().decode()
    kind, rest = line[:1], line[1:-2]
    if kind == "-" or not line.endswith("\r\n"):
        raise Failed(rest or "the connection was closed")
    if kind == "*":
        return [reply(stream) for _ in range(int(rest))]
    if kind == "$":
        return None if rest == "-1" else stream.read(int(rest) + 2)[:-2].decode()
    return rest


class RedisLoad(Load):
    """Writes at one of the `entrances`, and reads the value at the next one."""

    password: str
    entrances: list[Address]

    def call(self, address: Address, *command: str) -> Any:
        with socket.create_connection(address, timeout=2) as link, link.makefile("rb") as stream:
            for words in ("AUTH", self.password), command:
                link.sendall(
                    (
                        f"*{len(words)}\r\n"
                        + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)
                    ).encode()
                )
                answer = reply(stream)
            return answer

    def write(self, number: int) -> None:
        entrances = self.entrances
        first, second = (entrances[(number + step) % len(entrances)] for step in (0, 1))
        assert self.call(first, "SET", f"k{number}", str(number)) == "OK"
        self.acknowledged.append(number)
        assert self.call(second, "GET", f"k{number}") == str(number), f"{second} lacks k{number}"

    def lacking(self, replica: Address, numbers: list[int]) -> list[int]:
        values = []
        for at in range(0, len(numbers), 100):
            values += self.call(
                replica, "MGET", *(f"k{number}" for number in numbers[at : at + 100])
            )
        return [
            number for number, value in zip(numbers, values, strict=True) if value != str(number)
        ]

    def audit(self, replicas: list[Address]) -> bool:
        for replica in replicas:
            lost = self.lacking(replica, self.acknowledged)
            assert not lost, f"{replica} has lost {len(lost)} of {len(self.acknowledged)} writes"
        return True

    def backup_and_restore(
        self, back_up: Callable[[], object], restore: Callable[[], object]
    ) -> None:
        """Checks that a restore has the writes before its backup, and none of those after it."""
        with self.case("backup"):
            before = self.acknowledged.copy()
            back_up()
            # One write may be under way.
            first_later = len(self.acknowledged) + 1
        restore()
        later, self.acknowledged = self.acknowledged[first_later:], before
        with self.case("after the restore"):
            assert (
                until("a replica answers", lambda: self.lacking(self.entrances[0], later)) == later
            )


def request(
    address: Address, method: str, path: str, body: str = "", session: str = ""
) -> tuple[int, str]:
    with closing(http.client.HTTPConnection(*address, timeout=3)) as link:
        link.request(method, path, body, {"authorization": f"Bearer {session}"})
        answer = link.getresponse()
        text = answer.read().decode()
    if answer.status >= 500:
        raise Failed(text)
    return answer.status, text


class ShopLoad(Load):
    """Buys one seat after another, and repeats a purchase after an error."""

    INTERVAL = 0.3
    PRICE = 50

    def log_in(self, entrance: Address) -> None:
        self.entrance = entrance
        self.buyer = until("a login", lambda: request(entrance, "POST", "/login", "ada"))[1]
        self.rival = until("a login", lambda: request(entrance, "POST", "/login", "bob"))[1]

    def write(self, number: int) -> None:
        seat = len(self.acknowledged)
        answer = request(self.entrance, "POST", f"/seats/{seat}", session=self.buyer)
        assert answer == (200, f"seat {seat} is yours"), answer
        self.acknowledged.append(seat)

    def audit(self, replicas: list[Address]) -> bool:
        """Each seat is booked exactly once, and a sample of them cannot be bought again."""
        due = self.PRICE * len(self.acknowledged)
        for replica in replicas:
            revenue = int(request(replica, "GET", "/revenue")[1])
            if revenue != due:
                raise Failed(f"the revenue at {replica} is {revenue}, not {due}")
            for seat in self.acknowledged[::-25]:
                answer = request(replica, "POST", f"/seats/{seat}", session=self.rival)
                assert answer == (409, "the seat is sold"), answer
        return True
