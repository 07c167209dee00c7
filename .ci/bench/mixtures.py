"""Decides which planted defects share a build, and which of them caused a failure."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field

from poisson import Count

Mixture = tuple[str, ...]
"""The names of the defects in a build. The correct server has none."""

SCREENING_SECONDS = 10
LONGEST_HUNT_SECONDS = 90
SMALL, LARGE = 5, 12
"""The sizes of mixtures. Each member saves the cost of its own hunt, but adds a replay to every failure."""
OTHER_SEEDS = 3
NEW, HARD, FOUND = "new", "hard", "found"


def stage(count: Count) -> str:
    if count.hits:
        return FOUND
    return NEW if count.seconds < SCREENING_SECONDS else HARD


def kind(count: Count) -> tuple[str, int]:
    """Returns the stage of a defect, and the size of its mixture. Only equal kinds are mixed."""
    if count.hits and count.seconds <= count.hits * SCREENING_SECONDS:
        return FOUND, 1
    return stage(count), LARGE if stage(count) == HARD else SMALL


def group(counts: Mapping[str, Count], conflicts: Iterable[Iterable[str]]) -> list[Mixture]:
    """Partitions defects so that no mixture has all members of a conflict. Less exposure comes first."""
    forbidden = [set(conflict) for conflict in conflicts]
    mixtures: list[list[str]] = []
    for name in sorted(counts, key=lambda name: (counts[name].seconds, name)):
        _, size = own = kind(counts[name])
        for members in mixtures:
            joined = {*members, name}
            if kind(counts[members[0]]) == own and len(members) < size and not any(map(joined.issuperset, forbidden)):
                members.append(name)
                break
        else:
            mixtures.append([name])
    return [tuple(members) for members in mixtures]


@dataclass(frozen=True)
class Plan:
    mixture: Mixture
    stage: str
    limit: float
    """The CPU seconds of the hunt."""


def next_hunt(
    mixtures: Sequence[Mixture], counts: Mapping[str, Count], costs: Mapping[str, float], remaining: float
) -> Plan:
    """Screens the new defects first. Then the hard and the found ones get equal `costs`, by least exposure."""
    stages: dict[str, list[Mixture]] = {}
    for mixture in sorted(mixtures, key=lambda members: counts[members[0]].seconds):
        stages.setdefault(stage(counts[mixture[0]]), []).append(mixture)
    if NEW in stages:
        return Plan(stages[NEW][0], NEW, min(remaining, SCREENING_SECONDS))
    chosen = min(stages, key=lambda name: (costs.get(name, 0), name))
    # A new hunt repeats the beginning of its search, so only a long one reaches the later parts.
    share = remaining / len(stages) / len(stages[chosen])
    return Plan(stages[chosen][0], chosen, min(remaining, LONGEST_HUNT_SECONDS, max(SCREENING_SECONDS, share)))


@dataclass(frozen=True)
class Blame:
    """The cause of a failure. Without culprits or a failing control, it is unattributed."""

    culprits: list[str] = field(default_factory=list)
    together: list[str] = field(default_factory=list)
    """Defects that fail only together. They must not all share a build again."""
    control_fails: bool = False


def attribute(mixture: Mixture, fails: Callable[[Mixture, int], bool]) -> Blame:
    """`fails` replays the case in a build, and adds its second argument to the seed."""
    if fails((), 0):
        return Blame(control_fails=True)
    # Each of these would have ended a hunt of its own at this run.
    if culprits := [name for name in mixture if fails((name,), 0)]:
        return Blame(culprits)
    if len(mixture) == 1 or not fails(mixture, 0):
        return Blame()
    needed = mixture
    for name in mixture:
        rest = tuple(other for other in needed if other != name)
        if len(rest) > 1 and fails(rest, 0):
            needed = rest
    # Some of these may only shift the schedule, which another seed does too.
    for offset in range(1, OTHER_SEEDS + 1):
        if culprits := [name for name in needed if fails((name,), offset)]:
            return Blame(control_fails=True) if fails((), offset) else Blame(culprits)
    return Blame(together=list(needed))
